// Competes for a lock and an election, and follows a view, for Tests/Conformance/clients/swift_partitions.py.
//
//   worker TTL ENDPOINT[,ENDPOINT...] [CERTIFICATES]
//
// Each line of input is a `Mode`. Each line of output is an event, after its time on the monotonic clock that all processes share.
import EtcdClient
import Foundation
import Synchronization

@main final class Worker: Sendable {
  enum Mode: String {
    /// Holders release after a moment.
    case compete
    /// Holders continue until they are cancelled.
    case keep
    /// Like `keep`, while every thread of the cooperative pool is blocked.
    case block
  }

  private let mode: Mutex<Mode> = Mutex(.compete)
  private let session: Mutex<Etcd.Session?> = Mutex(nil)
  private var currentMode: Mode { mode.withLock { $0 } }
  private var now: Double { Double(DispatchTime.now().uptimeNanoseconds) / 1e9 }

  static func main() async throws {
    let arguments = CommandLine.arguments
    guard arguments.count >= 3, let ttl = Int(arguments[1]) else {
      print("usage: worker TTL ENDPOINT[,ENDPOINT...] [CERTIFICATES]")
      exit(2)
    }
    let tls = arguments.dropFirst(3).first.map {
      Etcd.TLS(caFile: "\($0)/ca.pem", certificateFile: "\($0)/pair.pem", keyFile: "\($0)/pair.pem")
    }
    let etcd = try Etcd(
      endpoints: .urls(arguments[2].components(separatedBy: ",")), tls: tls,
      credentials: tls.map { _ in .init(user: "root", password: "secret") })
    try await Worker().run(etcd, ttl: .seconds(ttl))
  }

  private func run(_ etcd: Etcd, ttl: Duration) async throws {
    Thread.detachNewThread { self.readModes() }
    repeatedly { try await self.shareSession(etcd, ttl: ttl) }
    repeatedly { try await self.sharedSession?.withLock("lock") { try await self.hold("lock", $0) } }
    repeatedly {
      try await self.sharedSession?.withLeadership(of: "election", value: "worker") {
        try await self.hold("election", $0.lock)
      }
    }
    try await etcd.withView(prefix: "counter") { view in
      Thread.detachNewThread { self.sample(view) }
      try await self.reportStarvation()
    }
  }

  /// The tasks are unrelated, so the end of the session reaches its holders only if the library sees to that.
  private func repeatedly(_ work: @escaping @Sendable () async throws -> Void) {
    Task.detached {
      while true {
        do { try await work() } catch { self.record("error \(error)") }
        try await Task.sleep(for: .milliseconds(100))
      }
    }
  }

  private var sharedSession: Etcd.Session? { session.withLock { $0 } }

  private func shareSession(_ etcd: Etcd, ttl: Duration) async throws {
    do {
      try await etcd.withSession(ttl: ttl) { session in
        self.session.withLock { $0 = session }
        defer { self.session.withLock { $0 = nil } }
        try await Task.sleep(for: .seconds(86_400))
      }
    } catch let error as EtcdError where error.code == .sessionExpired {
      record("expired \(error)")
    }
  }

  private func hold(_ name: String, _ lock: Etcd.Lock) async throws {
    let holder = "\(name) \(lock.revision)"
    try await withTaskCancellationHandler {
      // A body that gets its thread late may be cancelled already. With the time taken first, it was not cancelled at that time.
      let start = now
      try Task.checkCancellation()
      record("began \(holder)", at: start)
      defer { record("finished \(holder)") }
      if currentMode == .compete { try await Task.sleep(for: .milliseconds(250)) }
      if currentMode != .compete { record("keeps \(holder)") }
      while currentMode != .compete {
        blockThread()
        try await Task.sleep(for: .milliseconds(20))
      }
    } onCancel: {
      record("cancelled \(holder)")
    }
  }

  private func readModes() {
    while let line = readLine() {
      guard let next = Mode(rawValue: line) else { fatalError("\(line) is not a mode") }
      mode.withLock { $0 = next }
      if next == .block { blockPool() }
      record("mode \(next)")
    }
    exit(0)
  }

  /// Each priority has its own threads. The surplus tasks occupy any threads that Dispatch adds when it finds the others asleep.
  private func blockPool() {
    for priority: TaskPriority in [.high, .medium, .low, .background] {
      for _ in 0..<ProcessInfo.processInfo.activeProcessorCount + 64 {
        Task.detached(priority: priority) { self.blockThread() }
      }
    }
  }

  private func blockThread() {
    while currentMode == .block, !Task.isCancelled { usleep(50_000) }
  }

  /// Shows that blocking the pool really keeps other tasks from running.
  private func reportStarvation() async throws {
    while true {
      let start = now
      try await Task.detached { try await Task.sleep(for: .milliseconds(100)) }.value
      if now - start > 1 { record("starved \(now - start)") }
    }
  }

  /// In this order, a delay between the steps can only make the view look more current than it was.
  private func sample(_ view: Etcd.View) {
    while true {
      let time = now
      let isConnected = view.isConnected
      record("view \(isConnected) \(view.snapshot["counter"]?.modRevision ?? 0)", at: time)
      usleep(50_000)
    }
  }

  private func record(_ event: String, at time: Double? = nil) {
    FileHandle.standardOutput.write(Data("\(time ?? now) \(event)\n".utf8))
  }
}
