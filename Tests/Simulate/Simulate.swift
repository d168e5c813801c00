import CEtcdFibers
import EtcdBase
import Glibc

// The simulator: unchanged members and proxies on a simulated operating system, under faults that follow from a seed. See
// docs/internals/simulation.md.
@main enum Simulate {
  static func main() {
    restartWithFixedEnvironment()
    let arguments = Arguments()
    _ = Certificate.files
    var total = Report()
    var seedCount = 0
    let began = realSeconds()
    for seed in arguments.seeds where arguments.seconds.map({ realSeconds() - began < $0 }) ?? true {
      guard let report = run(seed, arguments) else { continue }
      if arguments.runsTwice, run(seed, arguments)?.trace != report.trace {
        print("two runs of the same seed have different traces")
        fail(seed, arguments)
      }
      total.add(report)
      seedCount += 1
    }
    summarize(total, seedCount: seedCount, seconds: realSeconds() - began, arguments)
    exit(failureCount == 0 ? 0 : 1)
  }

  private static var failureCount: Int = 0

  /// Dictionaries must have the same order in every run, and servers must not see this machine's variables.
  private static func restartWithFixedEnvironment() {
    guard getenv("SIMULATOR_STARTED") == nil else { return }
    let kept = ["MUTANT", "LLVM_PROFILE_FILE", "PATH"].compactMap { (name: String) in
      getenv(name).map { "\(name)=\(String(cString: $0))" }
    }
    let environment = kept + ["SIMULATOR_STARTED=1", "SWIFT_DETERMINISTIC_HASHING=1", "TZ=UTC"]
    execve("/proc/self/exe", CommandLine.unsafeArgv, environment.map { strdup($0) } + [nil])
    broken("the simulator cannot execute itself")
  }

  /// Runs a seed in a child process, so that it finds no state of earlier seeds and its crash can be reported. Nil after a finding.
  private static func run(_ seed: UInt64, _ arguments: Arguments) -> Report? {
    var ends: [Int32] = [0, 0]
    invariant(pipe(&ends) == 0, "no pipe for a seed")
    fflush(nil)
    let child = fork_process()
    invariant(child >= 0, "no process for a seed")
    if child == 0 {
      // Ends a thread that never blocks.
      alarm(UInt32(300 + arguments.minutes * 60))
      let text = World.run(seed: seed, arguments).text
      _ = write(ends[1], text, text.utf8.count)
      exit(0)
    }
    close(ends[1])
    defer { close(ends[0]) }
    var status: Int32 = 0
    waitpid(child, &status, 0)
    guard status == 0 else {
      if status & 0x7F != 0 {
        print("the run has ended with the signal \(String(cString: strsignal(status & 0x7F)))")
      }
      fail(seed, arguments)
      return nil
    }
    var bytes = Bytes(repeating: 0, count: 1 << 16)
    let count = read(ends[0], &bytes, bytes.count)
    return Report(text: String(utf8: bytes.prefix(max(0, count))))
  }

  private static func fail(_ seed: UInt64, _ arguments: Arguments) {
    print(
      "FINDING: seed \(seed); replay it with: \(CommandLine.arguments[0]) --seed \(seed) \(arguments.replayOptions) --loud"
    )
    failureCount += 1
    if !arguments.keepsGoing { exit(1) }
  }

  private static func summarize(_ total: Report, seedCount: Int, seconds: Double, _ arguments: Arguments) {
    print(total.counts.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }.joined(separator: ", "))
    let simulated = Double(total.counts[Report.simulatedSeconds] ?? 0)
    print(
      "\(seedCount) seeds from \(arguments.seeds.lowerBound) passed in \(Int(seconds)) s, at \(Int(simulated / seconds)) times real time, on commit \(arguments.commit)"
    )
    print(failureCount == 0 ? "no findings" : "\(failureCount) findings")
  }

  private static func realSeconds() -> Double {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
  }
}
