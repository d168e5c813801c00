import EtcdBase
import EtcdDiagnosis

// A restore or a recovery stops the old cluster before it starts the new one. That is a two-phase commit over the replies of the survey.
//
// 1. The coordinator, which will begin the new timeline, leaves Raft and announces a `Takeover`.
// 2. Each process that the takeover names leaves Raft too, stores the takeover as a pledge, and then reports that pledge.
// 3. When the pledges leave no old quorum (`Fence`), the coordinator stores the ticket and switches. Otherwise it withdraws the takeover.
// 4. A process keeps its pledge until the coordinator reports the new timeline or the withdrawal (`PledgeCheck`).
//
// The announcement is not stored, so a crash before step 3 is a withdrawal. No step needs the `--join` name.
//
// Example: A restores, B pledges, and C is cut off. A and B are a majority, so A switches. If B restarts before it has seen the new
// timeline, its pledge keeps it from forming a quorum with C.

/// The announcement of a process that it is about to replace the running timelines.
package struct Takeover: Equatable, Sendable, JSONRecord {
  /// A random number.
  package var ticket: UInt64 = 0
  package var coordinator: Seat = Seat()
  /// Of the coordinator before the switch; nil if it has no data.
  package var cluster: ClusterKey?
  /// The `Presence.process` of each process that must stop.
  package var processes: [UInt64] = []
  package var isRestore: Bool = false

  package init() {}

  /// A restore replaces all data that the operator has seen, and a recovery only that of the coordinator's history.
  package init(_ roll: RollCall, ticket: UInt64, isRestore: Bool) {
    self.ticket = ticket
    self.isRestore = isRestore
    coordinator = Seat(roll.own)
    cluster = roll.own.stage == .empty ? nil : roll.own.cluster
    processes = roll.participants(isRestore: isRestore).map(\.process)
  }

  /// A machine keeps its name when it loses its volume, and its ID when it is renamed.
  func isCoordinator(_ process: Presence) -> Bool {
    process.name == coordinator.name
      || process.stage != .empty && cluster != nil && process.id == coordinator.id
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("ticket", \.ticket), JSONField("coordinator", \.coordinator), JSONField("cluster", \.cluster),
      JSONField("processes", \.processes), JSONField("isRestore", \.isRestore),
    ]
  }
}

extension Survey {
  /// A takeover to which this process must pledge. It names the process by a random number, so it cannot come from another cluster.
  package func takeover(naming own: Presence, now: Instant) -> Takeover? {
    guard own.canPledge, own.pledges.count < Limits.Join.pledges else { return nil }
    return repliers(now: now).compactMap(\.presence.takeover).filter {
      $0.processes.contains(own.process) && !own.pledges.contains($0)
    }.min { $0.ticket < $1.ticket }
  }
}
