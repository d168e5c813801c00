/// Why a member is not fit to lead. Each member determines this for itself, and reports it in its status and its
/// heartbeat responses. The raw values appear in JSON and in metrics.
package enum Impairment: String, CaseIterable, Sendable {
  /// A write to the WAL has not completed for an election timeout.
  case walHangs = "wal_hangs"
  /// A commit of the store takes far longer than its size explains.
  case storeHangs = "store_hangs"
  /// A test write was refused, as after a remount as read-only, or the store or the WAL is no longer at its path.
  case diskFails = "disk_fails"
  /// The disk takes no further entries.
  case diskFull = "disk_full"
  /// Only the reserve is left. The member still replicates and serves, but as leader it would have to stop all writes.
  case lowSpace = "low_space"
  /// The member follows a leader, but is connected to too few voters to win an election.
  case fewPeers = "few_peers"

  /// Clients should use another member.
  package var preventsServing: Bool { self != .lowSpace && self != .fewPeers }

  /// A clause about the member.
  package var text: String {
    switch self {
    case .walHangs: "its disk does not complete writes to the WAL"
    case .storeHangs: "its disk does not complete writes to the store"
    case .diskFails: "its disk refuses writes, or its files have disappeared"
    case .diskFull: "its disk is full"
    case .lowSpace: "its disk is almost full"
    case .fewPeers: "it is not connected to a quorum"
    }
  }

  /// The `reason` of `/health`.
  package var healthReason: String { rawValue.split(separator: "_").joined(separator: " ").uppercased() }
}
