import EtcdBackend
import EtcdBase
import EtcdInterfaces
import EtcdPlatform
import EtcdStateMachine
import EtcdTLS
import EtcdWire
import Glibc

/// Threads for work that takes too long for the event loop: checking and hashing passwords, signing tokens.
///
/// The threads start with the first task. Anybody may cause tasks, so clients that cause many wait behind those that cause few
/// (`PasswordQueue`).
package final class PasswordPool {
  package enum Work: Sendable {
    case check(password: String, hash: Bytes)
    /// With a given salt, as in `Passwords.hash`, the result is always the same and can serve to derive a key.
    case hash(password: String, cost: Int, salt: Bytes = secureRandomBytes(16))
    /// A token for this user that expires at this second.
    case sign(WebToken.Subject, expiry: Int64)
  }

  package enum Outcome: Sendable {
    case checked(isGood: Bool)
    case hashed(Result<Bytes, RPCStatus>)
    /// Nil if signing failed.
    case signed(token: String?)
    /// Too many tasks waited, and this one's client or user had most of them.
    case dropped
  }

  /// The outcome of a task, on its way from a thread to the event loop.
  private struct Completion: Sendable {
    let id: UInt64
    let outcome: Outcome
    /// The thread that is free now; nil for a dropped task.
    let thread: Int?
  }

  private struct Task: Sendable {
    var id: UInt64
    var work: Work
  }

  /// The callers that wait for one task.
  private struct Waiters {
    /// Set while a password is being checked.
    var check: Check?
    var callers: [(isCancelled: () -> Bool, done: (Outcome) -> Void)]
  }

  /// A password and the hash that it is compared with. The password is kept as a digest under a secret of this process.
  private struct Check: Hashable {
    var hash: Bytes
    var digest: Bytes
  }

  private let completions: Completions
  private lazy var report: @Sendable (Completion) -> Void = completions.sender { [weak self] in self?.finish($0)
  }
  /// One for each thread, until the threads have them; empty if nothing is signed.
  private var keys: [TokenKey]
  /// One for each thread.
  private var mailboxes: [Mailbox<Task>] = []
  /// Threads without work, by index in `mailboxes`.
  private var idleThreads: [Int] = []
  private var queue = PasswordQueue<Task>(limit: Limits.Auth.waitingPasswords)
  private var waiters: [UInt64: Waiters] = [:]
  /// Checks that wait or run. A second caller with the same password waits for the same task.
  private var runningChecks: [Check: UInt64] = [:]
  private var lastID: UInt64 = 0

  /// Successful checks by stored hash. A user who has signed in before need not wait behind clients that guess its password. A
  /// changed password has another hash. Bounded by `Limits.Auth.verifiedV2Passwords`.
  private var verified: [Bytes: Check] = [:]
  private let secret = secureRandomBytes(32)

  package init(keys: [TokenKey], _ completions: Completions) {
    self.keys = keys
    self.completions = completions
  }

  static var threadCount: Int { max(1, min(Limits.Auth.passwordThreads, processorCount - 1)) }

  /// Does the work on another thread. `done` runs on the event loop, later, and not at all once `isCancelled` returns true.
  ///
  /// - Parameter sources: the client and user that the work counts for. Work without sources comes first.
  package func begin(
    _ work: Work, from sources: [PasswordSource] = [], isCancelled: @escaping () -> Bool = { false },
    _ done: @escaping (Outcome) -> Void
  ) {
    if mailboxes.isEmpty { startThreads() }
    lastID += 1
    if lastID.isMultiple(of: Limits.Auth.passwordsPerSweep) { removeCancelled() }
    var check: Check?
    if case .check(let password, let hash) = work {
      let wanted = self.check(password, hash)
      if let running = runningChecks[wanted] {
        waiters[running]?.callers.append((isCancelled, done))
        return
      }
      runningChecks[wanted] = lastID
      check = wanted
    }
    waiters[lastID] = Waiters(check: check, callers: [(isCancelled, done)])
    if let dropped = queue.add(Task(id: lastID, work: work), from: sources) {
      report(Completion(id: dropped.id, outcome: .dropped, thread: nil))
    }
    beginNext()
  }

  private func beginNext() {
    while let thread = idleThreads.last, let task = queue.next() {
      if isCancelled(task) {
        _ = removeWaiters(task.id)
        removeCancelled()
        continue
      }
      idleThreads.removeLast()
      mailboxes[thread].post(task)
    }
  }

  private func isCancelled(_ task: Task) -> Bool {
    waiters[task.id]?.callers.allSatisfy { $0.isCancelled() } ?? true
  }

  private func removeCancelled() {
    for task in queue.removeAll(where: isCancelled) { _ = removeWaiters(task.id) }
  }

  private func removeWaiters(_ id: UInt64) -> Waiters? {
    let removed = waiters.removeValue(forKey: id)
    if let check = removed?.check { runningChecks[check] = nil }
    return removed
  }

  /// Ends a task; on the event loop.
  private func finish(_ completion: Completion) {
    if let thread = completion.thread {
      idleThreads.append(thread)
      beginNext()
    }
    guard let waiters = removeWaiters(completion.id) else { return }
    if case .checked(isGood: true) = completion.outcome, let check = waiters.check {
      // One entry for each user. Evicting all would queue every user behind the clients that guess passwords.
      if verified.count >= Limits.Auth.verifiedV2Passwords { verified.remove(at: verified.startIndex) }
      verified[check.hash] = check
    }
    for caller in waiters.callers where !caller.isCancelled() { caller.done(completion.outcome) }
  }

  /// True if this password has matched this hash before; false says nothing.
  package func isVerified(_ password: String, _ hash: Bytes) -> Bool {
    guard let known = verified[hash] else { return false }
    return known == check(password, hash)
  }

  private func check(_ password: String, _ hash: Bytes) -> Check {
    Check(hash: hash, digest: (secret + Passwords.significant(password)).withSpan { Digest256.of($0) })
  }

  // MARK: Threads

  private func startThreads() {
    for index in 0..<Self.threadCount {
      let mailbox = Mailbox<Task>()
      let report = report
      let key = TransferBox(index < keys.count ? keys[index] : nil)
      mailboxes.append(mailbox)
      idleThreads.append(index)
      // Not joined at the end: a costly hash takes minutes, and nothing depends on it any more.
      _ = Thread(name: "etcd-passwords") {
        while let tasks = mailbox.waitForAll() {
          for task in tasks {
            report(Completion(id: task.id, outcome: Self.perform(task.work, key.value), thread: index))
          }
        }
      }
    }
    keys = []
  }

  /// Lets the threads end after the tasks that they have.
  package func stop() { for mailbox in mailboxes { mailbox.close() } }

  private static func perform(_ work: Work, _ key: TokenKey?) -> Outcome {
    switch work {
    case .check(let password, let hash): return .checked(isGood: Passwords.matches(password, hash))
    case .hash(let password, let cost, let salt):
      return .hashed(Result { () throws(RPCStatus) in try Passwords.hash(password, cost: cost, salt: salt) })
    case .sign(let user, let expiry):
      guard let key else { return .signed(token: nil) }
      let unsigned = WebToken.unsigned(user, algorithm: key.algorithm.rawValue, expiry: expiry)
      return .signed(token: key.signature(of: unsigned).map { WebToken.text(signed: unsigned, signature: $0) })
    }
  }
}
