import EtcdBase
import EtcdCLI
import EtcdV3Support
import EtcdWire

/// The result of `space`.
struct SpaceReport {
  struct Member {
    var place: ClusterPlaces.Place
    var alarms: [String]
    /// Nil: unknown.
    var quotaBytes: Int64?
  }
  struct Keys {
    var revision: Int64
    /// 0: no compaction yet.
    var compacted: Int64
    var total: Int64
    var counted: Int64
    var measured: Int64
    var liveBytes: Int64
    var prefixes: [(prefix: Bytes, keys: Int64, bytes: Int64)]
    var rest: (keys: Int64, bytes: Int64)
    var historyBytes: Int64

    var historyRevisions: Int64 { max(0, revision - compacted) }
    /// Says which part of the keys and values was read, and that the rest is estimated.
    var method: String {
      if counted < total { return "the first \(counted) of \(total) keys, the rest reckoned from them" }
      if measured < total { return "all keys, \(measured) values, the rest reckoned from them" }
      return "all keys and values"
    }
  }

  var members: [Member]
  /// Nil: not counted, for the reason in `keysProblem`.
  var keys: Keys?
  var keysProblem = ""

  // MARK: Forms

  var text: String {
    func lines(_ rows: [[String]]) -> String { rows.map { $0.joined(separator: ", ") + "\n" }.joined() }
    let start: String = lines([Self.memberHeader] + memberRows()) + "\n" + summary
    return keys == nil ? start : start + "\n" + lines([Self.prefixHeader] + prefixRows())
  }

  var table: String {
    Table.text(Self.memberHeader, memberRows()) + summary
      + (keys == nil ? "" : Table.text(Self.prefixHeader, prefixRows()))
  }

  private static let memberHeader = [
    "endpoint", "ID", "name", "db size", "in use", "quota", "db size of quota", "alarms",
  ]

  private func memberRows() -> [[String]] {
    members.map { member in
      let start: [String] = [member.place.endpoint, hexText(member.place.member.id), member.place.member.name]
      guard let status = member.place.response?.status else {
        return start + ["", "", "", "", member.place.problem]
      }
      let usedPercent: Int64? = member.quotaBytes.flatMap { $0 > 0 ? status.dbSize &* 100 / $0 : nil }
      return start + [
        sizeText(status.dbSize), sizeText(status.dbSizeInUse),
        member.quotaBytes.map { $0 > 0 ? sizeText($0) : "none" } ?? "unknown",
        usedPercent.map { "\($0)%" } ?? "unknown", member.alarms.joined(separator: " "),
      ]
    }
  }

  private static let prefixHeader = ["prefix", "keys", "bytes", "share"]

  private func prefixRows() -> [[String]] {
    guard let keys else { return [] }
    let share = { (bytes: Int64) in keys.liveBytes > 0 ? "\(bytes * 100 / keys.liveBytes)%" : "0%" }
    var rows = keys.prefixes.map {
      [goQuoted($0.prefix), "\($0.keys)", sizeText($0.bytes), share($0.bytes)]
    }
    if keys.rest.keys > 0 {
      rows.append(["others", "\(keys.rest.keys)", sizeText(keys.rest.bytes), share(keys.rest.bytes)])
    }
    return rows
  }

  private var summary: String {
    guard let keys else { return "keys were not counted: \(keysProblem)\n" }
    return "live: \(keys.total) keys, \(sizeText(keys.liveBytes)) (\(keys.method))\n"
      + "history: \(keys.historyRevisions) revisions (\(keys.compacted) to \(keys.revision)), about "
      + "\(sizeText(keys.historyBytes)) that compaction frees\n"
  }

  var json: JSONValue {
    let list: JSONValue = .array(members.map(Self.json(of:)))
    guard let keys else { return JSONValue(["members": list]) }
    let prefixes: [JSONValue] = keys.prefixes.map {
      JSONValue([
        "prefix": .string(Base64.encode($0.prefix)), "keys": .integer($0.keys), "bytes": .integer($0.bytes),
      ])
    }
    let others: JSONValue = JSONValue(["keys": .integer(keys.rest.keys), "bytes": .integer(keys.rest.bytes)])
    return JSONValue([
      "members": list, "revision": .integer(keys.revision), "compactRevision": .integer(keys.compacted),
      "keys": .integer(keys.total), "keysCounted": .integer(keys.counted),
      "valuesMeasured": .integer(keys.measured),
      "liveBytes": .integer(keys.liveBytes), "historyBytes": .integer(keys.historyBytes),
      "prefixes": .array(prefixes),
      "others": others,
    ])
  }

  private static func json(of member: Member) -> JSONValue {
    let place: ClusterPlaces.Place = member.place
    let (endpoint, id, name): (JSONValue, JSONValue, JSONValue) = (
      .string(place.endpoint), .integer(place.member.id), .string(place.member.name)
    )
    guard let status = place.response?.status else {
      return JSONValue(["endpoint": endpoint, "id": id, "name": name, "error": .string(place.problem)])
    }
    return JSONValue([
      "endpoint": endpoint, "id": id, "name": name, "dbSize": .integer(status.dbSize),
      "dbSizeInUse": .integer(status.dbSizeInUse), "quota": member.quotaBytes.map { .integer($0) },
      "alarms": JSONValue(strings: member.alarms),
    ])
  }
}
