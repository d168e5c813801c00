import EtcdBase
import EtcdJoin
import Glibc

/// The machines, the network and DNS of one run.
final class World {
  /// The conditions under which docs/join.md excludes a second cluster. Each run keeps one, and is free to break the others.
  enum Assumption: CaseIterable { case fewNewVolumes, completeDNS, manualBootstrap, backups }

  let seed: UInt64
  let minutes: Int64
  let isLoud: Bool
  let assumption: Assumption
  let size: Int
  let replaceAfter = TimeSpan.seconds(30)
  var random: SeededRandom
  var now = Instant(nanoseconds: 0)
  var machines: [Machine] = []
  var clusters: [Cluster] = []
  /// The candidates that have ever stored each membership.
  var pledges: [UInt64: Set<MemberID>] = [:]
  var counts: [String: Int] = [:]
  var isHealed = false
  private var deliveries: [(at: Instant, run: () -> Void)] = []
  private var serial = 0

  init(seed: UInt64, minutes: Int64, isLoud: Bool) {
    self.seed = seed
    self.minutes = minutes
    self.isLoud = isLoud
    random = SeededRandom(seed: seed)
    assumption = Assumption.allCases[random.below(4)]
    size = [2, 3, 3, 3, 3, 5][random.below(6)]
  }

  func run() {
    note("\(assumption), size \(size)")
    // Backups exist only once a cluster does, so they cannot prevent two first starts at the same time.
    let extra = random.below(assumption == .fewNewVolumes || assumption == .backups ? size : size + 2)
    for _ in 0..<size + extra { addMachine().startsAt = now + span(upTo: 4) }
    if chance(50) { partition() }
    if chance(60) { disturbDNS() }
    while now < Instant(nanoseconds: 0) + .seconds(60 * minutes) {
      if chance(served == nil ? 5 : 4) { strike() }
      tick()
    }
    heal()
    let deadline = now + replaceAfter * 10
    while !isSettled {
      expect(
        now < deadline,
        "the cluster has not healed: \(machines.map(\.state)), \(served?.seats.map(\.title) ?? [])")
      tick()
    }
    // These refer back to the world.
    for machine in machines { machine.volume = Volume() }
    (machines, clusters, deliveries) = ([], [], [])
  }

  private func tick() {
    // The races of a bootstrap need short steps.
    now = now + .milliseconds(Int64(served == nil ? 50 + random.below(200) : 300 + random.below(600)))
    if assumption == .manualBootstrap, clusters.isEmpty { machines[0].allow() }
    for machine in machines.shuffled(using: &random) {
      machine.step()
      while let place = deliveries.firstIndex(where: { $0.at <= now }) { deliveries.remove(at: place).run() }
    }
    for cluster in clusters { cluster.step() }
  }

  /// The cluster that has had a leader, and so may have acknowledged writes.
  var served: Cluster? { clusters.first { $0.term > 0 } }

  private var isSettled: Bool {
    guard let cluster = served ?? clusters.last else { return false }
    let voters = cluster.seats.filter(\.isDataVoter)
    // A lost majority stays lost.
    guard
      voters.count(where: { seat in machines.contains { $0.volume.data?.id == seat.id } }) > voters.count / 2
    else { return true }
    let running = machines.filter { $0.view != nil }.compactMap(\.volume.data?.id)
    return voters.count == cluster.leader?.volume.record.size.map { Int($0.voters) }
      && Set(running).count == running.count
      && cluster.seats.allSatisfy { seat in cluster.follower(seat).map { [$0.address] == seat.peerURLs } == true
      }
      && machines.allSatisfy { $0.volume.data.map { !cluster.removed.contains($0.id) } ?? true }
  }

  func newAddress() -> String {
    serial += 1
    return "a\(serial)"
  }

  @discardableResult
  func addMachine() -> Machine {
    let address = newAddress()
    machines.append(Machine(self, name: "m\(serial)", address: address))
    return machines[machines.count - 1]
  }

  func chance(_ percent: Int) -> Bool { random.below(100) < percent }
  func span(upTo seconds: Int) -> TimeSpan { .milliseconds(Int64(random.below(seconds * 1_000))) }

  /// A request and its reply, either of which may be late or lost.
  func ask(_ address: String, from asker: Machine, as id: MemberID) {
    let (process, origin, timeout) = (asker.process, asker.address, now + Limits.Join.replyTimeout)
    func answer(_ reply: Survey.Reply, at time: Instant) {
      deliveries.append((time, { [unowned self] in process?.survey.received(reply, from: address, now: now) }))
    }
    deliveries.append(
      (
        now + delay(),
        { [unowned self] in
          guard let target = machines.first(where: { $0.address == address }), target.side == asker.side,
            isHealed || !chance(1),
            let presence = target.reply(to: id, at: origin)
          else { return answer(.silent("timeout"), at: timeout) }
          answer(.present(presence), at: now + delay())
        }
      ))
  }

  private func delay() -> TimeSpan { !isHealed && chance(served == nil ? 30 : 3) ? span(upTo: 1) : .zero }

  func note(_ text: @autoclosure () -> String, counting kind: String? = nil) {
    if let kind { counts[kind, default: 0] += 1 }
    if isLoud { print("\(now.nanoseconds / 1_000_000) ms: \(text())") }
  }

  func expect(_ holds: Bool, _ what: @autoclosure () -> String) {
    if holds { return }
    print(
      "invariant broken: \(what())\nFINDING: seed \(seed); again with: simulate-join --seeds \(seed) --minutes \(minutes) --loud"
    )
    exit(1)
  }
}
