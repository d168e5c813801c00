import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdServices
import EtcdWire

/// Finds the leaders of elections as deferred work. All callers that ask for one name share a search, as its observers do when a leader resigns.
///
/// A search finds the key that is the oldest at its end. So it also answers a caller that arrives after it has begun.
final class LeaderSearches {
  typealias Caller = (KeyValue?, ResponseHeader) -> Void

  private struct Reply {
    let leader: KeyValue?
    let header: ResponseHeader
    var callers: ArraySlice<Caller>
  }

  private let store: Store
  private unowned let status: any ReplicaStatus
  private let loop: EventLoop
  /// By the name of a search that has not ended.
  private var callers: [Key: [Caller]] = [:]
  /// The searches that do not wait for the disk, in rotation.
  private(set) var ready: ArraySlice<OldestKeySearch> = []
  private var replies: ArraySlice<Reply> = []
  private lazy var work: DeferredWork = DeferredWork(loop) { [unowned self] in step() }

  init(_ store: Store, _ status: any ReplicaStatus, _ loop: EventLoop) {
    self.store = store
    self.status = status
    self.loop = loop
  }

  func find(_ name: Bytes, then caller: @escaping Caller) {
    let key: Key = Key(name)
    if callers[key] == nil {
      resume(
        OldestKeySearch(store, name) { [unowned self] leader in
          let waiting: [Caller] = callers.removeValue(forKey: key) ?? []
          replies.append(Reply(leader: leader, header: status.header(), callers: waiting[...]))
        })
    }
    callers[key, default: []].append(caller)
  }

  private func resume(_ search: OldestKeySearch) {
    ready.append(search)
    work.wake()
  }

  private func step() -> Bool {
    if replies.isEmpty, let search: OldestKeySearch = ready.popFirst(), !search.step() {
      if search.wait.isPending {
        search.wait.whenOver { [weak self] in self?.resume(search) }
      } else {
        ready.append(search)
      }
    }
    if let reply: Reply = replies.first {
      let some: ArraySlice<Caller> = reply.callers.prefix(Limits.Lock.callersPerStep)
      replies[replies.startIndex].callers = reply.callers.dropFirst(some.count)
      if some.count == reply.callers.count { replies = replies.count > 1 ? replies.dropFirst() : [] }
      for caller in some { caller(reply.leader, reply.header) }
    }
    if ready.isEmpty { ready = [] }
    return !ready.isEmpty || !replies.isEmpty
  }
}
