import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire

extension StateMachine {
  /// True if applying the entry now would not wait for the disk. Otherwise its rows are being fetched for `wait`.
  package func hasRows(of entry: Entry, needsReply: (UInt64) -> Bool, _ wait: DiskWait) -> Bool {
    guard entry.type == .normal, entry.index > backend.consistentIndex,
      let request: InternalRaftRequest = try? InternalRaftRequest(decoding: entry.data ?? []),
      let body = request.body
    else { return true }
    return store.hasRows(
      of: body, needsReply: needsReply(request.id != 0 ? request.id : request.header?.id ?? 0), wait)
  }
}
