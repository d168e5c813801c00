import EtcdBase
import EtcdDiagnosis

/// Decides whether the processes that stop for a takeover leave any quorum that could accept writes beside the new timeline.
///
/// It requires a majority of the voters. Half of them would block the present membership, but not one that differs by a change which
/// these voters have not applied yet.
package struct Fence: Equatable, Sendable, JSONRecord {
  /// The latest membership of each history.
  package private(set) var memberships: [KnownMembership] = []
  /// The addresses under the name at which no process with `--join` replies.
  var silent: [String] = []
  /// The name does not resolve, so there may be further addresses.
  var isIncomplete: Bool = false
  /// False for a machine that cannot be told from the first one of a new cluster.
  var knowsOthers: Bool = false
  var size: Int64 = 0

  package init() {}

  mutating func learn(from processes: [Presence]) {
    // An earlier takeover has stopped the clusters that it has replaced, or was forced.
    let ended = processes.flatMap { process in
      process.cluster?.history.map { own in process.superseded.filter { $0 != own } } ?? []
    }
    .filter { history in !processes.contains { $0.provesQuorum && $0.cluster?.history == history } }
    for known in processes.flatMap(\.memberships) where !ended.contains(known.history) {
      if !memberships.contains(where: { $0.history == known.history }) { memberships.append(known) }
    }
    update(from: processes)
    size = max(size, processes.compactMap(\.size).max()?.voters ?? 0)
  }

  /// The members may have applied further changes before they stopped.
  mutating func update(from processes: [Presence]) {
    for known in processes.flatMap(\.memberships) {
      memberships = memberships.map { $0.history == known.history && $0.index < known.index ? known : $0 }
    }
  }

  /// The names or addresses of those who could form a quorum; empty if nobody could.
  func missing(stopped: [Presence], running: [Presence]) -> [String] {
    var missing = Self.absentCoordinators(of: stopped)
    var isExact = !memberships.isEmpty
    for voters in memberships.map(\.voters) {
      let others = voters.filter { seat in !stopped.contains { $0.id == seat.id } }
      let left = others.filter { !hasLostVolume($0, stopped: stopped, running: running) }
      if left.count * 2 >= voters.count { missing += left.map(\.title) }
      isExact = isExact && others.count * 2 < voters.count
    }
    // A lost volume may have been the only one here that knew of later members, or of a witness.
    if missing.isEmpty, !isExact { missing = otherMachines(stopped: stopped, running: running) }
    if missing.isEmpty, memberships.isEmpty, isIncomplete { missing = ["the machines under the --join name"] }
    return Set(missing).sorted()
  }

  /// The machines that do not stop, if they are at least half of the cluster size. The name may list only some of them.
  ///
  /// A process that replies without pledging is one of them, even if it has no data. It may be the coordinator of another takeover.
  private func otherMachines(stopped: [Presence], running: [Presence]) -> [String] {
    let rest = knowsOthers ? max(0, size - Int64(stopped.count + silent.count)) : 0
    guard (Int64(silent.count) + rest) * 2 >= size else { return [] }
    guard rest > 0 else { return silent }
    return silent + running.map(\.name) + (rest > running.count ? ["the cluster's other machines"] : [])
  }

  /// The unresponsive addresses, if no membership is known. The machines that reply may then be new ones, and these may run the old cluster.
  package var unidentified: [String] { memberships.isEmpty ? silent : [] }

  /// A coordinator may have switched already, and is then a quorum by itself.
  static func absentCoordinators(of stopped: [Presence]) -> [String] {
    stopped.flatMap(\.pledges).filter { !stopped.contains(where: $0.isCoordinator) }.map(\.coordinator.name)
      .withoutDuplicates
  }

  /// The voter's machine now runs with other data, or none.
  private func hasLostVolume(_ seat: Seat, stopped: [Presence], running: [Presence]) -> Bool {
    stopped.contains { $0.name == seat.name } && !running.contains { $0.id == seat.id }
      && !seat.peerURLs.contains(where: silent.contains)
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("memberships", \.memberships), JSONField("silent", \.silent),
      JSONField("isIncomplete", \.isIncomplete), JSONField("knowsOthers", \.knowsOthers),
      JSONField("size", \.size),
    ]
  }
}

extension Presence {
  fileprivate var memberships: [KnownMembership] { [known, KnownMembership(of: self)].compactMap(\.self) }
}
