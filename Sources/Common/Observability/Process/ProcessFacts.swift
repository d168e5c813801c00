import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// Facts about this process, from the kernel.
package enum ProcessFacts {
  /// The servers of the simulator share one process, whose usage differs from run to run. They report zeros instead.
  private static var isSimulated: Bool { System.replacement != nil }

  /// The limit of open descriptors; 0 if the kernel gives none.
  package static var descriptorLimit: UInt64 { softLimit(of: RLIMIT_NOFILE) ?? 0 }
  package static var addressSpaceLimit: UInt64 { softLimit(of: RLIMIT_AS) ?? 0 }

  /// Since Linux 6.2 the directory's size is the number of descriptors. On older kernels its entries are counted.
  package static var openDescriptors: Int {
    if isSimulated { return 0 }
    var facts = stat()
    if stat("/proc/self/fd", &facts) == 0, facts.st_size > 0 { return Int(facts.st_size) }
    guard let directory = opendir("/proc/self/fd") else { return probeOpenDescriptors().count }
    defer { closedir(directory) }
    var count = 0
    while readdir(directory) != nil { count += 1 }
    return max(count - 3, 0)  // itself, `.` and `..`
  }

  package static var cpuSeconds: Double {
    if isSimulated { return 0 }
    var usage = rusage()
    getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage)
    return Double(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec)
      + Double(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6
  }

  /// Memory of the C allocator.
  package static var heap: cshim_heap {
    isSimulated ? cshim_heap(used: 0, free: 0, arenas: 0, mapped: 0) : cshim_heap()
  }

  package struct Memory {
    package var resident = 0
    package var virtual = 0
    package var threads = 0
  }

  /// From `/proc/self/stat`: threads, address space and resident pages are the fields 20, 23 and 24 of proc(5).
  package static var memory: Memory { withStart(of: "/proc/self/stat", byteCount: 1024, memory(in:)) }

  /// Calls `body` with what one read of a file returns; empty after an error.
  private static func withStart<Value>(
    of path: String, byteCount: Int, _ body: (ByteSpan) -> Value
  ) -> Value {
    let descriptor: Int32 = isSimulated ? -1 : cshim_open(path, O_RDONLY, 0)
    defer { if descriptor >= 0 { close(descriptor) } }
    return withUnsafeTemporaryAllocation(byteCount: byteCount, alignment: 1) { buffer in
      let count: Int = max(0, read(descriptor, buffer.baseAddress, buffer.count))
      return body(UnsafeRawBufferPointer(rebasing: buffer[..<count]).span)
    }
  }

  /// Counts the fields after the name in parentheses, because the name may contain spaces.
  package static func memory(in text: ByteSpan) -> Memory {
    guard let close = text.lastIndex(of: UInt8(ascii: ")")) else { return Memory() }
    var field = 2
    var number = 0
    var found = Memory()
    for index in close + 1..<text.count {
      let byte: UInt8 = text[index]
      if byte == 0x20 {
        switch field {
        case 20: found.threads = number
        case 23: found.virtual = number
        case 24: found.resident = number * Int(sysconf(Int32(_SC_PAGESIZE)))
        default: break
        }
        field += 1
        number = 0
      } else if byte &- 0x30 < 10 {
        number = number &* 10 &+ Int(byte - 0x30)
      }
    }
    return found
  }

  /// Bytes that the kernel has received and sent over IP, in the network namespace of this process.
  /// As client_golang 1.20: prometheus/process_collector_linux.go.
  package static var networkBytes: (received: UInt64, sent: UInt64) {
    withStart(of: "/proc/self/net/netstat", byteCount: 16 << 10) { networkBytes(in: String(utf8: $0)) }
  }

  /// A line `IpExt:` has the names, the next one the values.
  package static func networkBytes(in text: String) -> (received: UInt64, sent: UInt64) {
    let lines = text.split(separator: "\n").filter { $0.hasPrefix("IpExt: ") }.map { $0.split(separator: " ") }
    guard lines.count == 2, lines[0].count == lines[1].count else { return (0, 0) }
    func value(_ name: String) -> UInt64 {
      lines[0].firstIndex { $0 == name }.flatMap { UInt64(lines[1][$0]) } ?? 0
    }
    return (value("InOctets"), value("OutOctets"))
  }
}
