import EtcdBackend
import EtcdBase

/// What a mirror with `--stale` keeps beside its copy, so that clients can start during an outage.
///
/// Each part is a row that is committed together with the copy's age, and its times are relative to that age. So no crash, and no jump of
/// the wall clock, makes a part look newer than it is compared with the keys.
package final class OutageState {
  /// Nil unless the proxy saves its users.
  package var logins: OfflineLogins?
  /// Nil without `--stale`.
  package var answers: SavedAnswers?
  /// When the copy's age was last written; nil if that is due.
  var storedAt: Instant?
  /// A part has changed since its row was written.
  var isChanged: Bool = false
  /// The content of the row with the copy's age, and the time that it stands for. Each part repeats it, because a proxy
  /// without `--stale` updates only that row.
  var stamp: (row: Bytes, time: Instant)? { didSet { isChanged = true } }

  private static let usersRow: Bytes = "mirrorUsers".bytes
  private static let answersRow: Bytes = "mirrorAnswers".bytes

  func storeChanges(in backend: any Backend) {
    guard let stamp, exchange(&isChanged, with: false) else { return }
    func store(_ value: JSONValue?, at row: Bytes) {
      guard let value else { return }
      backend.put(
        .meta, row, JSONValue(["stamp": .string(String(utf8: stamp.row)), "value": value]).serialized())
    }
    store(logins?.users.json(asOf: stamp.time), at: Self.usersRow)
    store(answers?.json(asOf: stamp.time), at: Self.answersRow)
  }

  func load(from backend: any Backend) {
    if logins == nil, backend.get(.meta, Self.usersRow) != nil { backend.delete(.meta, Self.usersRow) }
    guard let stamp else { return }
    func value(at row: Bytes) -> JSONValue? {
      let json: JSONValue? = backend.get(.meta, row).flatMap { try? JSONValue(parsing: $0) }
      return json?["stamp"]?.string?.bytes == stamp.row ? json?["value"] : nil
    }
    isChanged = false
    if let json = value(at: Self.usersRow) { logins?.users.load(json, asOf: stamp.time) }
    if let json = value(at: Self.answersRow) { answers?.load(json, asOf: stamp.time) }
  }

  func tick() {
    logins?.tick()
    answers?.tick()
  }

  /// The cluster has another history.
  func removeAll() {
    logins?.users.removeAll()
    answers?.removeAll()
  }
}

extension JSONValue {
  /// A time that a part has stored as its distance from the copy's confirmation.
  func instant(before time: Instant) -> Instant? { int64.map { time - TimeSpan(nanoseconds: $0) } }
  var base64Bytes: Bytes? { string.flatMap { try? Base64.decode($0) } }
}
