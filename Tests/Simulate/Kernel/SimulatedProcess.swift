import EtcdBase
import EtcdDisk
import EtcdEvent
import EtcdPlatform
import EtcdStoreFiles
import EtcdTLS

/// A process on a simulated machine, and the operating system as that process sees it.
final class SimulatedProcess: OperatingSystem, @unchecked Sendable {
  /// Releasing the objects of a dead process would run their deinitializers, which a kill does not.
  private static var all: [SimulatedProcess] = []
  /// By secret. Deriving them in every process would take most of a run's real time.
  private static var authorities: [Bytes: SecretAuthorities] = [:]

  let machine: Machine
  let values: ProcessValues = ProcessValues()
  let network: SimulatedNetwork
  let disk: SimulatedDisk
  private(set) var isAlive: Bool = true
  private(set) var isPaused: Bool = false
  /// It pauses as soon as one of its loops reads a second socket in one turn.
  var pausesInTurn: Bool = false
  /// Called if the process exits by itself, with the reason.
  var onExit: (String) -> Void = { _ in }
  /// What a command-line tool has written to its standard output and error.
  var output: Bytes = []
  /// They are killed with this process.
  var children: [SimulatedProcess] = []
  private var threads: [SimulatedThread] = []
  private var wokenInPause: [SimulatedThread] = []
  private var waiters: [ObjectIdentifier: [SimulatedThread]] = [:]

  init(on machine: Machine, variables: [String: String] = [:]) {
    self.machine = machine
    network = SimulatedNetwork(machine)
    disk = SimulatedDisk(machine.drive)
    Self.all.append(self)
    let caller = System.replacement
    enter()
    ProcessEnvironment.replacement.value = variables
    localNetwork.value = network
    localDisk.value = disk
    localStoreEngine.value = SimulatedEngine()
    secureRandomSource.value = { count in (0..<count).map { _ in UInt8(chance.below(256)) } }
    secretAuthorities.value = { secret in
      let derived = Self.authorities[secret] ?? SecretAuthorities(secret: secret)
      Self.authorities[secret] = derived
      return derived
    }
    System.replacement = caller
  }

  func enter() { System.replacement = self }

  @discardableResult
  func spawn(_ body: @escaping () -> Void) -> SimulatedThread {
    let thread = SimulatedThread(in: self, body)
    threads.append(thread)
    return thread
  }

  func forget(_ thread: SimulatedThread) { threads.removeAll { $0 === thread } }

  // MARK: Signals

  /// Ends all threads wherever they are. The kernel closes the sockets, unless the machine has lost its power.
  func kill(losesPower: Bool = false) {
    guard isAlive else { return }
    isAlive = false
    for child in children { child.kill(losesPower: losesPower) }
    for thread in threads { thread.discard() }
    network.closeAll(silently: losesPower)
    disk.close()
  }

  /// Only a thread of this process may call it.
  func exit(because reason: String) -> Never {
    kill()
    onExit(reason)
    SimulatedThread.current.block()
    broken("a thread of a dead process has continued")
  }

  func pause() { isPaused = true }

  func resume() {
    isPaused = false
    pausesInTurn = false
    for thread in exchange(&wokenInPause, with: []) {
      scheduler.after(chance.span(upTo: .microseconds(200)), thread.wakeAtOnce)
    }
  }

  func wakeAfterPause(_ thread: SimulatedThread) {
    if !wokenInPause.contains(where: { $0 === thread }) { wokenInPause.append(thread) }
  }

  // MARK: OperatingSystem

  /// Reading a clock is what takes time, so that work with a deadline is interrupted at seeded points.
  var monotonicClock: Instant {
    scheduler.spend(chance.oneIn(machine.readsPerStall) ? .milliseconds(3) : TimeSpan(nanoseconds: 200))
    return machine.clock
  }

  var bootClock: Instant { monotonicClock }
  var wallNanoseconds: Int64 { machine.wallNanoseconds }
  var processorCount: Int { machine.processorCount }
  var threadUsage: ThreadUsage { ThreadUsage(processorTime: .zero, diskBytes: 0) }

  var threadPointer: UnsafeMutableRawPointer? {
    get { SimulatedThread.current.pointer }
    set { SimulatedThread.current.pointer = newValue }
  }

  func startThread(name: String, givesWay: Bool, _ run: @escaping @Sendable () -> Void) -> () -> Void {
    spawn(run).join
  }

  func sleep(for span: TimeSpan) { EtcdSimulator.sleep(machine.trueSpan(of: span)) }

  func wait(for condition: Condition) {
    waiters[ObjectIdentifier(condition), default: []].append(.current)
    condition.unlock()
    SimulatedThread.current.block()
    condition.lock()
  }

  func wake(_ condition: Condition) {
    for thread in waiters.removeValue(forKey: ObjectIdentifier(condition)) ?? [] { thread.wake() }
  }

  var hostName: String { machine.name }
  func randomNumber() -> UInt64 { chance.next() }

  func read(file path: String, limit: Int) -> (bytes: Bytes, failure: String?) {
    machine.files[path].map { ($0.bytes, nil) } ?? ([], "open \(path): no such file or directory")
  }

  func releaseMemory() {}
}
