import EtcdBase
import EtcdDiagnosis

/// The members of a cluster, as a process has last seen them. It tells a takeover who must stop, even if no member is running.
package struct KnownMembership: Equatable, Sendable, JSONRecord {
  package var history: String = ""
  /// A log index at which the cluster had these members.
  package var index: UInt64 = 0
  package var seats: [Seat] = []

  package init() {}

  /// Nil unless the process is a member that has learned its history.
  package init?(of member: Presence) {
    guard member.stage == .member, let history = member.cluster?.history, !member.seats.isEmpty else {
      return nil
    }
    self.history = history
    index = member.appliedIndex
    seats = member.seats
    for place in seats.indices { seats[place].holder = nil }
  }

  var voters: [Seat] { seats.filter { !$0.isLearner } }

  /// A member that replays its log passes through the memberships of the past, which must not replace a later one.
  func isOutdated(by other: KnownMembership) -> Bool { history != other.history || index < other.index }

  package static var fields: [JSONField<Self>] {
    [JSONField("history", \.history), JSONField("index", \.index), JSONField("members", \.seats)]
  }
}
