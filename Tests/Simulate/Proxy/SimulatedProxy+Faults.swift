import EtcdBase
import EtcdMirror
import EtcdStateMachine
import EtcdWire

// What befalls a proxy now and then.

extension SimulatedProxy {
  private static let millisecond: Int64 = 1_000_000

  func misfortune() {
    if world.isHealing { return }
    inProcess(after: Int64(500 + below(8_000)) * Self.millisecond) { $0.misfortune() }
    switch below(7) {
    case 0: kill()
    case 1: cut(for: Int64(below(12_000)) * Self.millisecond)
    case 2: upstream?.fail()
    case 3: host = someMember()
    case 4 where world.hasOneHistory: delayReplies()
    case 5 where world.hasOneHistory: loseHistory()
    default: break
    }
  }

  private func cut(for span: Int64) {
    world.count(.proxyCut)
    isCut = true
    inProcess(after: span) { $0.isCut = false }
  }

  /// Members' messages come late. So does the reply to a confirmation that the mirror has given up, while reads wait for the next
  /// one: that reply does not know the changes that they must see.
  private func delayReplies() {
    world.count(.proxyDelayed)
    world.say("\(name) hears of members late")
    delay = Int64(1_500 + below(1_500)) * Self.millisecond
    inProcess(after: 6_000 * Self.millisecond) { $0.delay = 0 }
    for step in 0..<40 {
      inProcess(after: Int64(step) * 150 * Self.millisecond) { $0.write() }
      inProcess(after: Int64(step) * 150 * Self.millisecond + 50 * Self.millisecond) { $0.read() }
    }
  }

  /// The cluster compacts changes that the proxy has missed, so it must load a new copy. The member that it asks for that is behind
  /// what the proxy has shown.
  private func loseHistory() {
    guard mirror.state == .following, let leader = world.leader,
      let late = world.pick(world.dataHosts.filter { $0.isRunning && $0 !== leader })
    else { return }
    world.count(.historyLost)
    world.say("\(name) loses its history, \(late.name) is behind")
    world.nemesis.isolate(late)
    unwatched = late.place
    upstream?.fail()
    let steps: [(at: Int64, work: (SimulatedProxy) -> Void)] = [
      (200, { $0.write() }),
      (400, { $0.read(isSerializable: true) }),
      (410, { $0.isCut = true }),
      (420, { $0.write() }),
      (450, { $0.write() }),
      (500, { $0.ask(.compact($0.world.truth.model.revision)) }),
      (
        550,
        {
          ($0.isCut, $0.host) = (false, late.place)
          $0.upstream?.fail()
        }
      ),
      (5_000, { $0.unwatched = nil }),
    ]
    for step in steps { inProcess(after: step.at * Self.millisecond, step.work) }
    for time in stride(from: Int64(600), to: 1_500, by: 50) {
      inProcess(after: time * Self.millisecond) { $0.read(isSerializable: true) }
    }
  }

  /// Any member, also one that is down or removed. When all is to be well again, the proxy is connected to the members that run, as a
  /// real one is.
  func someMember() -> Int {
    let running = world.isHealing ? world.dataHosts.filter(\.isUp).map(\.place) : []
    return world.pick(running) ?? world.dataHosts[below(world.dataHosts.count)].place
  }

  /// The member for a new watch stream.
  func watchedMember() -> Int {
    let place = someMember()
    guard place == unwatched else { return place }
    return world.dataHosts.first { $0.place > place }?.place ?? 0
  }

  // MARK: Requests of the scenes, whose replies nobody waits for

  private func ask(_ request: Request) {
    guard !world.isHealing, let leader = world.leader else { return }
    _ = world.ask(request, client: 0, host: leader.place)
  }

  private func write() { ask(.put(PutRequest(key: key, value: "\(name) at \(world.now)".bytes))) }

  private func read(isSerializable: Bool = false) {
    if world.isHealing { return }
    let range = RangeRequest(key: key, serializable: isSerializable)
    _ = world.ask(.range(range), client: 0, host: host, proxy: number)
  }

  /// One that the mirror holds.
  private var key: Bytes { options.coverage.isEverything ? "k0".bytes : options.coverage.ranges[0].key }
}
