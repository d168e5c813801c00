import EtcdBase
import EtcdReplica

/// Injects faults, several at a time, and ends each of them after a while.
final class Nemesis {
  private var pending: [Int: () -> Void] = [:]
  private var lastNumber: Int = 0
  /// While the faults are held steady: what has become due.
  private var postponed: [Int]?
  private(set) var isHealed: Bool = false

  /// No fault is in effect.
  var isIdle: Bool { pending.isEmpty }

  /// The faults do not change until a liveness check has ended.
  var isSteady: Bool { postponed != nil }

  func strike(until end: Instant) {
    // Other faults mostly keep the liveness check from deciding, so the runs with the fewest faults begin with a partial fault alone.
    var isOpening =
      world.plan.faultPause >= .seconds(8) && !world.plan.faults.isEmpty && !world.hasManyHistories
    while true {
      sleep(min(chance.span(upTo: world.plan.faultPause * 2), end - now))
      guard now < end else { return }
      if FailoverDrill.isPossible, chance.oneIn(2) { FailoverDrill().run() }
      if chance.oneIn(2) {
        poll(atMost: .milliseconds(300), every: .milliseconds(1)) {
          world.leader?.replica?.hasWaitingCallers ?? true
        }
      }
      let isAlone = exchange(&isOpening, with: false)
      guard let fault = chance.pick(isAlone ? Fault.allCases.filter(\.isPartial) : world.plan.faults),
        begin(fault)
      else { continue }
      say("fault: \(fault)")
      counts.add("\(fault)")
      world.noteDisturbance()
      if isAlone || chance.oneIn(fault.isPartial ? 2 : 12), !world.hasManyHistories,
        SteadyFaults.isDecidable
      {
        holdSteady()
      }
    }
  }

  private func holdSteady() {
    say("the faults are held steady")
    postponed = []
    sleep(SteadyFaults.adaptationTime)
    SteadyFaults().run()
    for number in postponed.take() ?? [] { run(number) }
  }

  /// Schedules the end or the next step of a fault.
  func later(_ delay: TimeSpan, _ step: @escaping () -> Void) {
    lastNumber += 1
    pending[lastNumber] = step
    scheduler.after(isHealed ? min(delay, .seconds(1)) : delay) { [number = lastNumber] in self.run(number) }
  }

  func later(within longest: TimeSpan, _ step: @escaping () -> Void) {
    later(.milliseconds(50) + chance.span(upTo: longest), step)
  }

  private func run(_ number: Int) {
    guard postponed == nil else { return postponed?.append(number) ?? () }
    guard let step = pending.removeValue(forKey: number) else { return }
    world.noteDisturbance()
    step()
  }

  func heal() {
    isHealed = true
    endFaults()
  }

  /// Unlike `heal`, it lets the operators continue, and further faults can follow.
  func endFaults() {
    while let number = pending.keys.min() { run(number) }
    fabric.heal()
    for host in world.servers { host.machine.drive.heal() }
  }

  /// Returns false if the fault is not possible now.
  private func begin(_ fault: Fault) -> Bool {
    let running = world.servers.filter(\.isRunning)
    guard let host = chance.pick(running), let member = chance.pick(world.members.filter(\.isRunning)) else {
      return false
    }
    return beginInNetwork(fault, at: host, member) ?? beginAtServer(fault, at: host, member)
  }
}
