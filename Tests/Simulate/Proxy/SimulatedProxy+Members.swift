import EtcdBase
import EtcdMirror
import EtcdStateMachine
import EtcdWire

// What the proxy sends to members: pages, confirmations and its watch stream.

extension SimulatedProxy {
  private func isCut(from place: Int) -> Bool { isCut || world.network.isCutFromClients(place) }

  func call(_ range: RangeRequest, _ number: UInt64) {
    calls.insert(number)
    inProcess(after: 3_000_000_000) { $0.done(number, .failure(.timeout)) }
    if below(20) == 0 { host = someMember() }
    let place = host
    if isCut(from: place) { return }
    let process = process
    world.send(to: place) { [unowned self] member in
      if self.process != process { return }
      guard admits(member, at: place), let member else {
        return world.later(after: world.clientLatency()) { [unowned self] in
          if self.process == process { done(number, .failure(.noLeader)) }
        }
      }
      member.read(range) { [unowned self] result in
        if isCut(from: place) { return }
        world.later(after: delay + world.clientLatency()) { [unowned self] in
          if self.process == process { done(number, result) }
        }
      }
    }
  }

  private func done(_ number: UInt64, _ result: Result<RangeResponse, RPCStatus>) {
    guard calls.remove(number) != nil else { return }
    switch result {
    case .success(let reply): mirror.receive(reply, for: number, now: now)
    case .failure(let status):
      host = someMember()
      mirror.callFailed(status, number: number, now: now)
    }
    turn()
  }
}

/// The mirror's watch stream at a member.
final class UpstreamStream: WatchClient {
  let getsGoHeaders: Bool = true
  /// As the mirror knows it.
  let number: UInt64
  private unowned let proxy: SimulatedProxy
  /// As the member knows it.
  private let name: Int
  private let place: Int
  private weak var server: WatchStreams?
  private var isOver = false
  private var underway = 0
  private var lastArrival: Int64 = 0
  private static let fullLine = 12

  init(_ proxy: SimulatedProxy, _ number: UInt64, _ requests: [WatchCreateRequest]) {
    self.proxy = proxy
    self.number = number
    let world = proxy.world
    world.nextStream += 1
    name = world.nextStream
    place = proxy.watchedMember()
    world.send(to: place) { [self] member in
      if isCut { return fail() }
      guard !isOver else { return }
      guard proxy.admits(member, at: place), let member else { return fail() }
      server = member.watches
      member.watches.open(requests, for: self, name, now: member.now)
    }
  }

  private var world: World { proxy.world }
  private var isCut: Bool { proxy.isCut || world.network.isCutFromClients(place) }
  var isFull: Bool { underway >= Self.fullLine }

  func post(_ message: Bytes, stream: Int) {
    underway += 1
    lastArrival = max(lastArrival + 1, world.now + proxy.delay + world.clientLatency())
    world.later(after: lastArrival - world.now) { [self] in arrive(message) }
  }

  private func arrive(_ message: Bytes) {
    if isOver { return }
    // The connection stands still until somebody notices.
    if isCut { return fail(after: Int64(proxy.below(5_000_000_000))) }
    underway -= 1
    if underway == Self.fullLine / 2 { server?.setPaused(name, false) }
    guard let reply = try? WatchResponse(decoding: message) else { finding("a watch response cannot be read") }
    proxy.mirror.receive(reply, from: number, now: proxy.now)
    proxy.turn()
  }

  func requestProgress() {
    if isOver || isCut { return }
    world.send(to: place) { [self] _ in if !isOver { server?.requestProgress(name) } }
  }

  func broke(_ stream: Int) { fail() }

  /// The mirror hears of the end a little later. Nothing arrives after it.
  func fail(after span: Int64 = 1_000_000) {
    if isOver { return }
    close()
    let number = number
    proxy.inProcess(after: span) {
      $0.mirror.watchEnded(stream: number, now: $0.now)
      $0.turn()
    }
  }

  func close() {
    if isOver { return }
    isOver = true
    server?.close(name)
  }
}
