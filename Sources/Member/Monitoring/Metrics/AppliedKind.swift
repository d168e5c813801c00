import EtcdStateMachine

/// The kind of an applied entry, for the labels of the histogram.
enum AppliedKind: Int, CaseIterable {
  case put, deleteRange, txn, compaction, leaseGrant, leaseRevoke, alarm, other, failed, v2

  init(_ result: ApplyResult) {
    switch result {
    case .put: self = .put
    case .deleteRange: self = .deleteRange
    case .txn: self = .txn
    case .compaction: self = .compaction
    case .leaseGrant: self = .leaseGrant
    case .leaseRevoke: self = .leaseRevoke
    case .alarm: self = .alarm
    case .v2: self = .v2
    case .failed: self = .failed
    default: self = .other
    }
  }

  /// The words of etcd 3.5: etcdserver/apply.go, Apply. All failed requests have the same label.
  var labels: String {
    let operation: String =
      switch self {
      case .put: "Put"
      case .deleteRange: "DeleteRange"
      case .txn: "Txn"
      case .compaction: "Compaction"
      case .leaseGrant: "LeaseGrant"
      case .leaseRevoke: "LeaseRevoke"
      case .alarm: "Alarm"
      case .other, .failed, .v2: "unknown"
      }
    return "op=\"\(operation)\",success=\"\(self != .failed)\",version=\"\(self == .v2 ? "v2" : "v3")\""
  }
}
