import EtcdBase
import EtcdDiagnosis
import EtcdJoin

/// A confirmed restore or recovery, on its way to the lobby, which stops the other members first.
struct OrderedTakeover: Sendable, JSONRecord {
  var takeover: Takeover = Takeover()
  var fence: Fence = Fence()
  /// It goes ahead even if an old quorum may be left.
  var isForced: Bool = false
  /// The lobby keeps this `Presence.process`, because `etcdctl` takes a new one for the end of the command.
  var process: UInt64 = 0
  /// The peer URLs of the others, which the name may not list.
  var addresses: [String] = []
  /// See `JoinRecord.dropped`.
  var dropped: [Seat] = []

  init() {}

  init(_ roll: RollCall, ticket: UInt64, isRestore: Bool, isForced: Bool) {
    takeover = Takeover(roll, ticket: ticket, isRestore: isRestore)
    fence = roll.fence
    self.isForced = isForced
    process = roll.own.process
    addresses = roll.others.flatMap(\.peerURLs)
    dropped = roll.dropped
  }

  static var fields: [JSONField<Self>] {
    [
      JSONField("takeover", \.takeover), JSONField("fence", \.fence), JSONField("isForced", \.isForced),
      JSONField("process", \.process), JSONField("addresses", \.addresses), JSONField("dropped", \.dropped),
    ]
  }
}
