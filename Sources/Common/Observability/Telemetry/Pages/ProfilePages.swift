import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPlatform

/// The pages below `/debug/pprof/`, which developers' tools read. Enabled by `--enable-pprof`, and on members also by `--debug`.
///
/// As Go: net/http/pprof. The CPU profile has pprof's older format, which `pprof`, `google-pprof` and `go tool pprof` read. Pages
/// that need Go's runtime reply with an explanation.
package final class ProfilePages {
  private let loop: EventLoop
  private var profile: CPUProfile?
  private var dump: ThreadDump?

  package init(_ loop: EventLoop) { self.loop = loop }

  package func install(in table: inout PageTable) {
    table["/debug/pprof/"] = .any { [self] in index($0) }
    table["/debug/pprof/cmdline"] = .any {
      PlainText.reply($0.exchange, 200, SecretFlags.redacted(ProcessArguments.texts).joined(separator: "\0"))
    }
    table["/debug/pprof/profile"] = .any { [self] in processor($0) }
    table["/debug/pprof/heap"] = .any { [self] in heap($0) }
    table["/debug/pprof/goroutine"] = .any { [self] in threads($0) }
    table["/debug/pprof/symbol"] = Route(
      method: nil, answer: .form(limit: Limits.Page.bodyBytes) { Self.symbols($0, $1) })
    for (name, reason) in Self.absent {
      table["/debug/pprof/\(name)"] = .any { PlainText.reply($0.exchange, 404, "\(name): \(reason)\n") }
    }
  }

  private static let absent = [
    ("allocs", "allocations are not sampled; /debug/pprof/heap has the allocator's figures"),
    ("block", "waiting for locks is not sampled: the loop takes none"),
    ("mutex", "waiting for locks is not sampled: the loop takes none"),
    (
      "threadcreate",
      "threads are made at start, and a short one for a hash; /debug/pprof/goroutine lists those there are"
    ),
    ("trace", "there is no execution trace as in Go; use `perf trace -p` with the process id"),
  ]

  // MARK: Pages

  private func index(_ request: PageRequest) {
    guard request.path == "/debug/pprof/" else {
      return PlainText.reply(request.exchange, 404, "Unknown profile\n")
    }
    PlainText.reply(
      request.exchange, 200,
      """
      /debug/pprof/

      cmdline     the command line, its parts divided by zero bytes
      goroutine   what each thread does now
      heap        figures of the C allocator
      profile     what takes the processor's time, in ?seconds=30; for pprof
      symbol      names for addresses, as far as the program was not stripped

      """)
  }

  /// Replies with an error if the threads cannot be listed. An empty profile would look like that of an idle process.
  private func requireThreads(_ request: PageRequest) -> Bool {
    guard ProcessThread.all.isEmpty else { return true }
    PlainText.reply(request.exchange, 500, "cannot list the threads of this process; is /proc mounted?\n")
    return false
  }

  private func processor(_ request: PageRequest) {
    guard requireThreads(request) else { return }
    let seconds = request.query["seconds"].flatMap { Int($0) } ?? 30
    guard (1...Limits.Page.profileSeconds).contains(seconds) else {
      return PlainText.reply(
        request.exchange, 400, "seconds must be between 1 and \(Limits.Page.profileSeconds)\n")
    }
    let begun = CPUProfile(loop, seconds: seconds) { [self] profile in
      self.profile = nil
      request.exchange.respond(
        200,
        [
          "content-type": "application/octet-stream", "content-disposition": "attachment; filename=\"profile\"",
          "x-content-type-options": "nosniff",
        ], body: profile)
    }
    // Go's error text.
    guard let begun else {
      return PlainText.reply(
        request.exchange, 500, "Could not enable CPU profiling: cpu profiling already in use\n")
    }
    profile = begun
  }

  /// The first line has the format that pprof reads. Single allocations are not sampled, so none are listed.
  private func heap(_ request: PageRequest) {
    let heap = ProcessFacts.heap
    PlainText.reply(
      request.exchange, 200,
      """
      heap profile: 0: \(heap.used) [0: \(heap.used)] @ heapprofile

      # The C allocator (mallinfo2), in bytes:
      # in use = \(heap.used)
      # free, kept for later = \(heap.free)
      # from the system, arenas = \(heap.arenas)
      # from the system, single mappings = \(heap.mapped)
      # resident = \(ProcessFacts.memory.resident)

      """)
  }

  private func threads(_ request: PageRequest) {
    guard requireThreads(request) else { return }
    guard dump == nil else {
      return PlainText.reply(request.exchange, 503, "another dump of the threads is under way\n")
    }
    dump = ThreadDump(loop) { [self] text in
      dump = nil
      PlainText.reply(request.exchange, 200, text)
    }
  }

  /// As pprof expects: GET reports if there are symbols, POST looks up addresses joined by plus signs.
  private static func symbols(_ request: PageRequest, _ body: Bytes) {
    let addresses = request.exchange.method == .post ? String(utf8: body) : request.exchange.query ?? ""
    var text = "num_symbols: 1\n"
    for part in addresses.split(separator: "+") {
      guard let address = UInt64(part.hasPrefix("0x") ? part.dropFirst(2) : part, radix: 16) else { continue }
      if let name = CodePlace(address)?.symbol { text += "0x\(String(address, radix: 16)) \(name)\n" }
    }
    PlainText.reply(request.exchange, 200, text)
  }
}
