import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMirror
import EtcdServices
import EtcdTelemetry
import EtcdUpstream
import EtcdV2Tree
import EtcdWire

/// Answers reads and watches of `/v2/keys` from the mirror, with the code of a member. The next part gets everything else.
final class MirroredV2Keys: ProxyPart, V2KeyServer {
  var metrics = V2Metrics()
  let host: V2MirrorHost
  private let members: UpstreamMembers
  private let access: AccessControl
  private let hostCheck: MemberHostCheck
  private let log: Log
  /// Counts the reads that either mirror answers.
  private unowned let v3Host: MirrorHost
  private lazy var watches = V2Watches(self)

  init(_ v3Host: MirrorHost, _ forwarder: Forwarder, log: Log) {
    self.v3Host = v3Host
    self.log = log
    host = V2MirrorHost(v3Host.mirror.options, forwarder.members, log: log)
    members = forwarder.members
    access = forwarder.access
    hostCheck = forwarder.hostCheck
    super.init()
    next = forwarder
  }

  /// Call it at the end of each turn of the loop.
  func endTurn() { watches.deliver() }

  /// The proxy stops: clients watch again elsewhere.
  func endWatches() {
    tree.breakHistory()
    watches.deliver()
  }

  // MARK: Requests

  override func requestBegan(_ exchange: Exchange) {
    guard let target = mirroredTarget(of: exchange) else { return super.requestBegan(exchange) }
    guard access.admits(exchange, log) else { return }
    hostCheck.pass(exchange, to: self) { [unowned self] in begin(exchange, target) }
  }

  private func begin(_ exchange: Exchange, _ target: RequestTarget) {
    exchange.userData = MirroredV2Call(
      V2Call(exchange, target, path: target.text), V2Keys(self, watches))
  }

  /// Nil for requests that members must answer.
  private func mirroredTarget(of exchange: Exchange) -> RequestTarget? {
    guard exchange.method == .get || exchange.method == .head, exchange.didReceiveAll, host.mirror.isLoaded,
      exchange.target.starts(with: Self.path), !members.via.isIn(exchange.headers),
      let target = RequestTarget(exchange.target)
    else { return nil }
    // Members redirect paths such as `/v2/keys//a`.
    let path = target.text
    let clean = path.cleanPath
    guard clean == path || clean + "/" == path else { return nil }
    return clean == V2Keys.prefix || clean.hasPrefix(V2Keys.prefix + "/") ? target : nil
  }
  private static let path = V2Keys.prefix.bytes

  private func passOn(_ call: V2Call) {
    call.exchange.userData = nil
    next?.requestBegan(call.exchange)
  }

  // MARK: Interfaces of the services

  var loop: EventLoop { members.loop }
  var tree: V2Store { host.mirror.tree }
  var clusterID: ClusterID { host.mirror.head.clusterID }
  var raftPosition: (index: UInt64, term: UInt64) { (host.mirror.head.raftIndex, host.mirror.head.raftTerm) }

  /// Waits until the mirror may answer. Everybody may read: otherwise the mirror would have no keys.
  func admit(_ request: V2Request, toKey key: String, _ call: V2Call, _ done: @escaping (Bool) -> Void) {
    let serve: (Bool) -> Void = { [self] isOld in
      if isOld { call.exchange.replyFields.add("etcd-stale-seconds", "\(host.staleSeconds)") }
      v3Host.answered += 1
      done(true)
    }
    switch host.mirror.access(to: request, now: host.now) {
    case .passOn: passOn(call)
    case .now(let isOld): serve(isOld)
    case .afterConfirmation:
      host.confirm { [self] outcome in
        if call.isOver { return }
        switch outcome {
        case .current: serve(false)
        case .old: serve(true)
        case .passOn:
          // The members may have gone meanwhile.
          if case .now(let isOld) = host.mirror.access(to: request, now: host.now) { return serve(isOld) }
          passOn(call)
        }
      }
    }
  }

  func execute(
    _ request: V2Request, isLarge: (() -> Void)?, _ done: @escaping (Result<V2Event, V2Error>) -> Void
  ) { read(request, isLarge: isLarge, done) }

  func readLarge(_ request: V2Request, _ call: V2Call, began: Instant) { passOn(call) }
}

private final class MirroredV2Call: PendingRequest {
  private let call: V2Call
  private let keys: V2Keys

  init(_ call: V2Call, _ keys: V2Keys) {
    self.call = call
    self.keys = keys
    super.init(call.exchange)
  }

  override var awaitsBody: Bool { false }
  override func requestEnded() { keys.handle(call) }
  override func clientDrained() { call.whenDrained?() }
  override func cancel() { call.cancelled() }
}
