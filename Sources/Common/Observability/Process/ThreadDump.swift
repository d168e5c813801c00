import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// A thread of this process, as the kernel lists it.
package struct ProcessThread {
  package let id: Int32

  package static var all: [ProcessThread] {
    fileNames(inDirectory: "/proc/self/task").compactMap { Int32($0).map(ProcessThread.init) }
  }

  package var name: String {
    String(utf8: contentsOfSystemFile("/proc/self/task/\(id)/comm").prefix { $0 != 0x0A })
  }

  /// The state (`S`, `R`, ...) and the CPU time in seconds: fields 3, 14 and 15 of proc(5).
  package var state: (letter: String, seconds: Double) {
    let text = String(utf8: contentsOfSystemFile("/proc/self/task/\(id)/stat"))
    let fields = text.split(separator: ")").last?.split(separator: " ") ?? []
    guard fields.count > 12 else { return ("?", 0) }
    let ticks = (Double(fields[11]) ?? 0) + (Double(fields[12]) ?? 0)
    return (String(fields[0]), ticks / Double(max(1, sysconf(Int32(_SC_CLK_TCK)))))
  }
}

/// The stacks of all threads. Sends each thread a signal and gives it a few milliseconds to record its stack.
package final class ThreadDump {
  private let threads = Array(ProcessThread.all.prefix(Limits.Page.dumpedThreads))
  private var timer: Timer?

  package init(_ loop: EventLoop, _ done: @escaping (String) -> Void) {
    for (slot, thread) in threads.enumerated() { _ = cshim_stack_ask(Int32(slot), thread.id) }
    timer = Timer(loop, after: Limits.Page.dumpTime) { [self] in done(text) }
  }

  private var text: String {
    timer = nil
    var text = "\(threads.count) threads\n"
    for (slot, thread) in threads.enumerated() {
      let state = thread.state
      text +=
        "\nthread \(thread.id) \(goQuoted(thread.name)) [\(state.letter)], \(state.seconds) s of processor time:\n"
      text += frames(slot)
    }
    return text
  }

  private func frames(_ slot: Int) -> String {
    var stack = cshim_stack()
    guard cshim_stack_take(Int32(slot), &stack) == 1 else { return "\tin the kernel, it does not answer\n" }
    return withUnsafeBytes(of: &stack.frames) { memory in
      memory.bindMemory(to: UInt64.self).prefix(Int(stack.depth)).map { address in
        "\t0x\(String(address, radix: 16)) \(CodePlace(address)?.text ?? "")\n"
      }.joined()
    }
  }
}
