import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// Records a CPU profile for some seconds.
///
/// A signal interrupts each thread after a fixed amount of its CPU time and records its stack. The format is that of gperftools
/// (cpuprofile-fileformat): native words, then the process's memory mappings as text.
package final class CPUProfile {
  private static let samplesPerSecond = 100
  private var timer: Timer?
  private var ticks: Int
  private let done: (Bytes) -> Void

  /// Nil while another profile is being recorded.
  package init?(_ loop: EventLoop, seconds: Int, _ done: @escaping (Bytes) -> Void) {
    let words = min(seconds * Self.samplesPerSecond * 32 * 2, Limits.Page.profileWords)
    guard cshim_profile_begin(words, Int32(Self.samplesPerSecond)) == 0 else { return nil }
    self.done = done
    ticks = seconds
    timer = Timer(loop, every: .seconds(1)) { [unowned self] in second() }
    attach()
  }

  /// Starts sampling the threads that are new.
  private func attach() { for thread in ProcessThread.all { cshim_profile_attach(thread.id) } }

  private func second() {
    ticks -= 1
    guard ticks <= 0 else { return attach() }
    timer?.cancel()
    done(finish())
  }

  private func finish() -> Bytes {
    var count = 0
    let words = cshim_profile_end(&count)
    defer { free(words) }
    var out = Bytes()
    out.reserveCapacity(count * 8 + 64 * 1024)
    func append(_ words: [UInt64]) { words.withUnsafeBytes { out.append(contentsOf: $0) } }
    append([0, 3, 0, UInt64(1_000_000 / Self.samplesPerSecond), 0])
    if let words { out.append(contentsOf: UnsafeRawBufferPointer(start: words, count: count * 8)) }
    append([0, 1, 0])
    out += contentsOfSystemFile("/proc/self/maps", limit: Limits.Page.processFileBytes)
    return out
  }

  deinit {
    if ticks > 0 {
      var count = 0
      free(cshim_profile_end(&count))
    }
  }
}
