import EtcdStateMachine
import EtcdWire

@testable import EtcdReplica

/// Remembers what the replica's owner told it.
final class RecordingCaller: ReplicaCaller {
  private(set) var results: [ApplyResult] = []
  private(set) var reads = 0
  private(set) var failures: [RPCStatus] = []
  /// Called instead of counting a read.
  var onRead: () -> Void = {}

  func applied(_ result: ApplyResult) { results.append(result) }
  func canRead() {
    reads += 1
    onRead()
  }
  func failed(_ status: RPCStatus) { failures.append(status) }
}
