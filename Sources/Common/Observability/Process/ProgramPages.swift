import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform

/// Memory pages of the program's own code and tables.
package enum ProgramPages {
  /// Releases memory that only the start needed: relocation tables, flag parsing, the first election. Call it once the program
  /// serves requests. These pages are most of an idle member's memory. Code that is needed again is mapped at its next use (about
  /// 0.5 µs for 64 KiB).
  package static func releaseAfterStart(_ loop: EventLoop) {
    release()
    // The first connections to members need much of the program, and an idle one does not need it again.
    var timer: Timer?
    timer = Timer(loop, after: .milliseconds(500)) {
      release()
      loop.post { _ = timer.take() }
    }
  }

  /// Limits the code that one page fault makes resident. By default, Linux maps 64 KiB around the fault, or a whole large folio of the
  /// page cache, so a little scattered code keeps half of the program mapped.
  package static func limitFaultAround(toBytes bytes: Int) { cshim_limit_fault_around(bytes) }

  /// Releases the program's pages and the free heap now.
  package static func release() { System.current.releaseMemory() }
}
