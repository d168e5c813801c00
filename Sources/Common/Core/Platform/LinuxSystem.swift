import CEtcdShim
import EtcdBase
import Glibc

/// The real operating system.
struct LinuxSystem: OperatingSystem {
  private static let ownValues: ProcessValues = ProcessValues()
  private static let usableProcessors: Int = max(
    1, min(Int(cshim_processor_count()), ProcessorLimit.current ?? Int.max))
  private static let threadKey: pthread_key_t = {
    var key = pthread_key_t()
    pthread_key_create(&key, nil)
    return key
  }()

  var values: ProcessValues { Self.ownValues }

  // MARK: Clocks

  var monotonicClock: Instant { Instant(nanoseconds: cshim_monotonic_now()) }
  var bootClock: Instant { Instant(nanoseconds: nanoseconds(of: CLOCK_BOOTTIME)) }
  var wallNanoseconds: Int64 { cshim_realtime_now() }

  private func nanoseconds(of clock: clockid_t) -> Int64 {
    var time = timespec()
    clock_gettime(clock, &time)
    return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
  }

  // MARK: Threads

  var processorCount: Int { Self.usableProcessors }

  func startThread(name: String, givesWay: Bool, _ run: @escaping @Sendable () -> Void) -> () -> Void {
    PosixThread(name: name, givesWay: givesWay, run).join
  }

  func sleep(for span: TimeSpan) {
    guard span > .zero else { return }
    var rest = timespec(
      tv_sec: Int(span.nanoseconds / 1_000_000_000), tv_nsec: Int(span.nanoseconds % 1_000_000_000))
    var wanted = rest
    while nanosleep(&wanted, &rest) != 0, errno == EINTR { wanted = rest }
  }

  func wait(for condition: Condition) { pthread_cond_wait(condition.variable, condition.mutex) }
  func wake(_ condition: Condition) { pthread_cond_broadcast(condition.variable) }

  var threadPointer: UnsafeMutableRawPointer? {
    get { pthread_getspecific(Self.threadKey) }
    nonmutating set { pthread_setspecific(Self.threadKey, newValue) }
  }

  var threadUsage: ThreadUsage {
    ThreadUsage(
      processorTime: TimeSpan(nanoseconds: nanoseconds(of: CLOCK_THREAD_CPUTIME_ID)),
      diskBytes: rusage.ofCallingThread.ru_inblock * 512)
  }

  // MARK: The rest

  var hostName: String {
    var name = [CChar](repeating: 0, count: 256)
    guard gethostname(&name, name.count - 1) == 0 else { return "" }
    return String(utf8: name.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) })
  }

  func randomNumber() -> UInt64 {
    var source = SystemRandomNumberGenerator()
    return source.next()
  }

  func read(file path: String, limit: Int) -> (bytes: Bytes, failure: String?) {
    BlockingIO.read(file: path, limit: limit)
  }

  func releaseMemory() {
    cshim_trim_heap()
    cshim_release_program_pages()
  }
}

extension rusage {
  package static var ofCallingThread: rusage {
    // RUSAGE_THREAD, which Glibc does not import.
    let callingThread: Int32 = 1
    var usage = rusage()
    getrusage(callingThread, &usage)
    return usage
  }
}
