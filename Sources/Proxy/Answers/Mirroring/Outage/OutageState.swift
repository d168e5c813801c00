import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMirror
import EtcdUpstream

/// What a mirror keeps beside its copy, so that clients can start during an outage.
///
/// Each part is a row that is committed together with the copy's age, and its times are relative to that age. So no crash, and no jump of
/// the wall clock, makes a part look newer than it is compared with the keys.
package final class OutageState {
  let clients: KnownClients
  let review: ClientReview
  package let logins: OfflineLogins
  /// Nil without `--stale`.
  package let answers: SavedAnswers?
  /// When the copy's age was last written; nil if that is due.
  var storedAt: Instant?
  /// A part has changed since its row was written.
  var isChanged: Bool = false
  /// The content of the row with the copy's age, and the time that it stands for. Each part repeats it, because a proxy
  /// of release 0.6.0 without `--stale` updates only that row.
  var stamp: (row: Bytes, time: Instant)?
  private var written: (stamp: Bytes, at: Instant, permitted: Int64?)?

  private static let usersRow: Bytes = "mirrorUsers".bytes
  private static let answersRow: Bytes = "mirrorAnswers".bytes
  /// It holds for all clients in `usersRow`, so it is not written while that row is outdated.
  private static let permittedRow: Bytes = "mirrorPermitted".bytes

  init(_ host: MirrorHost, _ members: UpstreamMembers) {
    clients = KnownClients(host)
    review = ClientReview(host.unownedSelf, clients)
    logins = OfflineLogins(host, members)
    answers = host.mirror.options.outageStaleness > .zero ? SavedAnswers(host, members) : nil
  }

  func storeChanges(_ mirror: Mirror, isLast: Bool, now: Instant) {
    guard let stamp, mirror.store.isCopy else { return }
    func store(_ value: JSONValue?, at row: Bytes) {
      guard let value else { return }
      mirror.store.backend.put(
        .meta, row, JSONValue(["stamp": .string(String(utf8: stamp.row)), "value": value]).serialized())
    }
    let isDue: Bool = isLast || written.map { now - $0.at >= Limits.Mirror.commitInterval } == true
    if written?.stamp != stamp.row || isChanged && isDue {
      store(clients.json(asOf: stamp.time), at: Self.usersRow)
      store(answers?.json(asOf: stamp.time), at: Self.answersRow)
      written = (stamp.row, now, nil)
      isChanged = false
    }
    guard !isChanged, let permitted = mirror.permitted, written?.permitted != permitted.revision else { return }
    let age: JSONValue? = permitted.freshSince.map { .integer((stamp.time - $0).nanoseconds) }
    store(JSONValue(["revision": .integer(permitted.revision), "age": age]), at: Self.permittedRow)
    written?.permitted = permitted.revision
  }

  func load(_ mirror: Mirror, isOpen: Bool, now: Instant) {
    func value(at row: Bytes) -> JSONValue? {
      let json: JSONValue? = mirror.store.backend.get(.meta, row).flatMap { try? JSONValue(parsing: $0) }
      return json?["stamp"]?.string?.bytes == stamp?.row ? json?["value"] : nil
    }
    let time: Instant = stamp?.time ?? now
    let row: JSONValue? = value(at: Self.permittedRow)
    let permitted = Permitted(
      revision: row?["revision"]?.int64 ?? mirror.store.currentRevision,
      freshSince: row == nil ? stamp?.time : row?["age"]?.instant(before: time))
    clients.load(value(at: Self.usersRow), isOpen: isOpen, permitted, at: time)
    if let json = value(at: Self.answersRow) { answers?.load(json, asOf: time) }
  }
}

extension JSONValue {
  /// A time that a part has stored as its distance from the copy's confirmation.
  func instant(before time: Instant) -> Instant? { int64.map { time - TimeSpan(nanoseconds: $0) } }
  var base64Bytes: Bytes? { string.flatMap { try? Base64.decode($0) } }
}
