import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMirror
import EtcdTLS
import EtcdUpstream
import EtcdV2Tree

/// Runs a proxy's `V2Mirror`: calls the members for it, and gives it the time.
final class V2MirrorHost {
  let mirror: V2Mirror
  private let members: UpstreamMembers
  private let log: Log
  /// Calls by their number in the mirror.
  private var calls: [UInt64: MemberFetch] = [:]
  private var ticker: Timer?
  private var confirmationTimer: Timer?
  /// Nobody has this name. So members refuse the calls while authentication guards the v2 keys, whatever the guest may read.
  private let credentials: HeaderList

  init(_ options: Mirror.Options, _ members: UpstreamMembers, log: Log) {
    mirror = V2Mirror(options)
    self.members = members
    self.log = log
    let name = "etcd-proxy-mirror-" + hex(secureRandomBytes(8))
    credentials = ["authorization": "Basic " + Base64.encode((name + ":").bytes)]
  }

  func start() {
    ticker = Timer(members.loop, every: Limits.Mirror.tickInterval) { [unowned self] in tick() }
    confirmationTimer = Timer(members.loop) { [unowned self] in tick() }
    tick()
  }

  func close() {
    (ticker, confirmationTimer) = (nil, nil)
    for call in calls.values { call.cancel() }
    calls = [:]
  }

  var now: Instant { members.now }

  var isOutage: Bool { members.outage.isOn }

  func dropState() {
    mirror.discardState(now: now)
    performEffects()
  }

  private func tick() {
    mirror.tick(now: now)
    performEffects()
  }

  /// Calls `done` when a read may be answered that needs the newest state.
  func confirm(_ done: @escaping (MirrorOutcome) -> Void) {
    mirror.wait(ConfirmationCallback(done), now: now)
    performEffects()
  }

  /// The age, rounded up, for replies while the cluster cannot be reached.
  var staleSeconds: UInt64 { UInt64(max(0, mirror.age(now: now).nanoseconds / 1_000_000_000)) + 1 }

  // MARK: Effects

  private func performEffects() {
    for effect in mirror.removeEffects() {
      switch effect {
      case .openWatch(let number): openWatch(number)
      case .closeWatch(let number): calls.removeValue(forKey: number)?.cancel()
      case .load(let number): load(number)
      case .confirm(let number): confirm(number)
      }
    }
    if let due = mirror.confirmationDue { confirmationTimer?.once(after: max(.zero, due - now)) }
  }

  private func get(
    _ path: String, _ number: UInt64, timeout: TimeSpan?, _ done: @escaping (MemberFetch) -> Void
  ) {
    calls[number] = members.page(path, credentials)
    calls[number]?.bodyLimit = Limits.Mirror.treeBytes + 1
    calls[number]?.start(timeout: timeout) { [weak self] reply in
      guard let self else { return }
      calls[number] = nil
      done(reply)
      performEffects()
    }
  }

  private func openWatch(_ number: UInt64) {
    var failure: V2MirrorFailure?
    var line = Bytes()
    get("/v2/keys/?wait=true&recursive=true&stream=true", number, timeout: nil) { [unowned self] _ in
      mirror.watchEnded(failure ?? .unreachable, stream: number, now: now)
    }
    calls[number]?.onProgress = { [weak self] reply in
      guard let self else { return }
      defer { performEffects() }
      if failure == nil {
        failure = .unreachable
        switch Self.head(reply.status, reply.headers) {
        case .success(let head) where reply.status == 200: mirror.watchBegan(head, stream: number, now: now)
        case .success: failure = .refused
        case .failure(let reason): failure = reason
        }
      }
      for byte in exchange(&reply.body, with: []) where calls[number] != nil {
        line.append(byte)
        guard byte == UInt8(ascii: "\n") || line.count > Limits.Mirror.treeBytes else { continue }
        guard let event = V2Event(clientLine: line) else {
          // No member sends this.
          calls.removeValue(forKey: number)?.cancel()
          return mirror.watchEnded(.refused, stream: number, now: now)
        }
        mirror.receive(event, stream: number, now: now)
        line.removeAll(keepingCapacity: true)
      }
    }
  }

  /// Calls `done` with the reply, or tells the mirror of the failure.
  private func fetch(
    _ path: String, _ number: UInt64, timeout: TimeSpan, _ done: @escaping (V2ReplyHead, Bytes) -> Void
  ) {
    get(path, number, timeout: timeout) { [unowned self] reply in
      // A stale reply comes from another mirror, which has lost the cluster.
      let isCurrent = reply.failure == nil && !reply.headers.contains("etcd-stale-seconds")
      switch isCurrent ? Self.head(reply.status, reply.headers) : .failure(.unreachable) {
      case .success(let head): done(head, reply.body)
      case .failure(let reason): mirror.callFailed(reason, number: number, now: now)
      }
    }
  }

  private func load(_ number: UInt64) {
    fetch("/v2/keys/?recursive=true&quorum=true", number, timeout: Limits.Mirror.pageTimeout) {
      [unowned self] head, body in
      guard body.count <= Limits.Mirror.treeBytes, let reply = V2Event(clientLine: body, index: head.index)
      else {
        log(.info, "the mirror leaves the v2 API to the members: its keys need \(body.count) bytes or more")
        return mirror.callFailed(.refused, number: number, now: now)
      }
      mirror.loaded(reply, head, number: number, now: now)
    }
  }

  private func confirm(_ number: UInt64) {
    // Any key has the index in its reply. This one does not exist, so the reply is short.
    let path = "/v2/keys/_etcd/mirror?quorum=true"
    fetch(path, number, timeout: Limits.Mirror.confirmationTimeout) {
      [unowned self] head, _ in
      mirror.confirmed(head, number: number, now: now)
    }
  }

  // MARK: Replies

  /// A missing key has an index too.
  private static func head(_ status: Int, _ headers: HeaderList) -> Result<V2ReplyHead, V2MirrorFailure> {
    // 508 comes from a proxy that stands in place of a member.
    guard status < 500, status != 408 else { return .failure(.unreachable) }
    guard status == 200 || status == 404, let index = headers["x-etcd-index"].flatMap({ UInt64($0) }),
      index <= Limits.Raft.index,
      let cluster = headers["x-etcd-cluster-id"].flatMap({ UInt64($0, radix: 16) })
    else { return .failure(.refused) }
    return .success(
      V2ReplyHead(
        clusterID: ClusterID(cluster), index: index,
        raftIndex: headers["x-raft-index"].flatMap { UInt64($0) } ?? 0,
        raftTerm: headers["x-raft-term"].flatMap { UInt64($0) } ?? 0))
  }
}
