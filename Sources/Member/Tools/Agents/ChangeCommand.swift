import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent

/// Runs the command of `follow` after changes of its file: never twice at once, and until it has succeeded for the latest content.
final class ChangeCommand {
  private let words: [Argument]
  private let file: FollowedFile
  private let session: AgentSession
  private var running: Supervisor?
  /// The file has changed since the last successful run began.
  private var isDue: Bool
  private var hasFailed: Bool = false
  private var backoff: Backoff = Backoff(
    from: Limits.Agent.firstCommandPause, upTo: Limits.Agent.longestCommandPause)
  /// Before a retry. New content ends it.
  private var pause: Timer?
  /// After every run.
  private var rest: Timer?

  init(_ words: [Argument], _ file: FollowedFile, _ session: AgentSession) {
    self.words = words
    self.file = file
    self.session = session
    isDue = file.isCommandPending
  }

  var hasWork: Bool { running.map { $0.result != nil } ?? (isDue && pause == nil && rest == nil) }
  /// The program may be reading the file.
  var isBusy: Bool { running != nil || rest != nil }

  func fileChanged() {
    isDue = true
    pause = nil
  }

  func step() {
    if let result = running?.result {
      running = nil
      rest = Timer(session.loop, after: Limits.Agent.reloadPause) { [unowned self] in rest = nil }
      finish(result)
    }
    guard hasWork else { return }
    isDue = false
    do throws(Failure) { try start() } catch { finish(.failure(error)) }
  }

  private func start() throws(Failure) {
    running = try Supervisor(command: words, .task, on: session.loop)
    running?.limit(to: Limits.Agent.commandTime)
  }

  private func finish(_ result: Result<Void, Failure>) {
    switch result {
    case .success:
      if !isDue { file.commandSucceeded() }
      if exchange(&hasFailed, with: false) { session.report("command", "the command has succeeded") }
      backoff.reset()
    case .failure(let failure):
      hasFailed = true
      session.report("command", "the command has failed, and will be retried: \(failure.text)")
      // New content gets its attempt at once.
      guard !exchange(&isDue, with: true) else { return }
      pause = Timer(session.loop, after: backoff.next()) { [unowned self] in pause = nil }
    }
  }

  /// For `--once`.
  func runOnce(until isStopped: () -> Bool) throws(Failure) {
    guard isDue else { return }
    try start()
    session.loop.turn { running?.result != nil || isStopped() }
    guard let result = running?.result else { throw Failure(.interrupted, "the command was interrupted") }
    do throws(Failure) { try result.get() } catch {
      throw Failure(error.code, "the command has failed: \(error.text)")
    }
    file.commandSucceeded()
  }

  /// A command that does not finish runs again after the next start.
  func stop() {
    guard let running, running.poll() == nil else { return }
    running.stop(by: session.loop.clock + Limits.Agent.commandStopTime)
  }
}
