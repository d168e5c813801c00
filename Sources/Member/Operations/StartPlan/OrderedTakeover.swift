import EtcdBase
import EtcdDiagnosis
import EtcdJoin

/// A confirmed restore or recovery, on its way to the lobby, which stops the other members first.
package struct OrderedTakeover: Equatable, Sendable, JSONRecord {
  package var takeover: Takeover = Takeover()
  package var fence: Fence = Fence()
  /// It goes ahead even if an old quorum may be left.
  package var isForced: Bool = false
  /// The lobby keeps this `Presence.process`, because `etcdctl` takes a new one for the end of the command.
  package var process: UInt64 = 0
  /// The peer URLs of the others, which the name may not list.
  package var addresses: [String] = []
  /// See `JoinRecord.dropped`.
  package var dropped: [Seat] = []
  /// Nil for a restore.
  package var recovery: OrderedRecovery?

  package init() {}

  package init(_ roll: RollCall, ticket: UInt64, recovery: OrderedRecovery?, isForced: Bool) {
    takeover = Takeover(roll, ticket: ticket, isRestore: recovery == nil)
    fence = roll.fence
    self.isForced = isForced
    process = roll.own.process
    addresses = roll.others.flatMap(\.peerURLs)
    dropped = roll.dropped
    self.recovery = recovery
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("takeover", \.takeover), JSONField("fence", \.fence), JSONField("isForced", \.isForced),
      JSONField("process", \.process), JSONField("addresses", \.addresses), JSONField("dropped", \.dropped),
      JSONField("recovery", \.recovery),
    ]
  }
}

/// A confirmed `etcdctl cluster recover`.
package struct OrderedRecovery: Equatable, Sendable, JSONRecord {
  package var bump: Int64 = 0
  /// If this revision is above that of the store, the recovery continues there instead of adding `bump`.
  package var revision: Int64 = 0
  /// See `JoinRecord.receipt`.
  package var receipt: String?

  package init() {}

  package static var fields: [JSONField<Self>] {
    [JSONField("bump", \.bump), JSONField("revision", \.revision), JSONField("receipt", \.receipt)]
  }
}
