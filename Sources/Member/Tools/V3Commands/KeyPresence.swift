import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdWire

/// Watches for the deletion of the key of a lock or an election.
final class KeyPresence {
  private(set) var isDeleted: Bool = false
  private let client: Client
  private let key: Bytes
  private let createRevision: Int64
  private lazy var stream: WatchStream = WatchStream(client) { [unowned self] in received($1) }
  private lazy var retryTimer: Timer = Timer(client.loop) { [unowned self] in read() }

  /// - Parameter revision: a revision at which the key existed.
  init(_ client: Client, _ key: Bytes, createRevision: Int64, seenAt revision: Int64) {
    self.client = client
    self.key = key
    self.createRevision = createRevision
    watch(after: revision)
  }

  private func watch(after revision: Int64) {
    _ = stream.watch(WatchCreateRequest(key: key, startRevision: revision &+ 1))
  }

  private func received(_ update: WatchStream.Update) {
    switch update {
    case .reply(let reply): if reply.events.contains(where: { $0.type == .delete }) { isDeleted = true }
    // A watch that resumes after a compaction ends, which says nothing about the key.
    case .ended: retryTimer.once(after: Limits.Etcdctl.keyCheckInterval)
    }
  }

  private func read() {
    client.call(EtcdRPC.range, RangeRequest(key: key), deadline: nil) { [weak self] result in
      guard let self else { return }
      guard case .success(let reply) = result, reply.header?.staleSeconds ?? 0 == 0 else {
        return retryTimer.once(after: Limits.Etcdctl.keyCheckInterval)
      }
      if reply.kvs.first?.createRevision == createRevision {
        watch(after: reply.header?.revision ?? createRevision)
      } else {
        isDeleted = true
      }
    }
  }
}
