import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent

/// Installs new content on trial, and keeps it only if the command of `follow --check` succeeds.
///
/// Content that has failed is not installed again. The exception is a check that fails with the last good file too, as it does while
/// another file of the same program is broken. The content gets another trial once that check has recovered.
final class FileCheck {
  private struct Rejection {
    let content: Bytes
    let failure: Failure
    /// When to check the last good file again. Nil once it has passed, which shows that the content was at fault.
    var nextProbe: Instant?
  }

  private let line: Argument
  private let file: FollowedFile
  private let session: AgentSession
  private var rejection: Rejection?

  init(_ line: Argument, _ file: FollowedFile, _ session: AgentSession) {
    self.line = line
    self.file = file
    self.session = session
  }

  /// Returns the reason if the content is rejected. Otherwise the caller must `keep` the file.
  ///
  /// - Parameter hasNews: newer content may be waiting, which a check of the last good file must not delay.
  func install(_ content: Bytes, revision: Int64, hasNews: () -> Bool) throws(Failure) -> Failure? {
    if let rejection, rejection.content == content {
      guard let due = rejection.nextProbe, due <= session.loop.clock, probe(unless: hasNews) else {
        return rejection.failure
      }
    }
    rejection = nil
    try file.replaceOnTrial(with: content)
    guard case .failure(let failure) = run(unless: { false }) else { return nil }
    try file.rollBack()
    let reason = Failure(
      .error, "the check has failed at revision \(revision), so \(file.path) stays as it was: \(failure.text)")
    rejection = Rejection(content: content, failure: reason, nextProbe: nil)
    _ = probe(unless: hasNews)
    return reason
  }

  /// For content that was there already, which may never have been checked.
  func verify() throws(Failure) {
    guard case .failure(let failure) = run(unless: { false }) else { return }
    throw Failure(
      failure.code, "the check has failed, and \(file.path) had this content already: \(failure.text)")
  }

  /// The keys have other content now. If they return to the rejected one, somebody wants it to be tried again.
  func forgetRejection() { rejection = nil }

  private func probe(unless isCutShort: () -> Bool) -> Bool {
    let passes: Bool = (try? run(unless: isCutShort).get()) != nil
    rejection?.nextProbe = passes ? nil : session.loop.clock + Limits.Agent.probePause
    return passes
  }

  private func run(unless isCutShort: () -> Bool) -> Result<Void, Failure> {
    let interrupted = Failure(.interrupted, "it was interrupted")
    guard !isCutShort(), !session.isCutShort() else { return .failure(interrupted) }
    let child: Supervisor
    do throws(Failure) {
      child = try Supervisor(shell: line, timeLimit: Limits.Agent.commandTime, on: session.loop)
    } catch { return .failure(error) }
    session.loop.turn { child.result != nil || isCutShort() || session.isCutShort() }
    let output: String = child.outputText.isEmpty ? "" : ": \(goQuoted(child.outputText))"
    return child.result?.mapError { Failure(.error, $0.text + output) } ?? .failure(interrupted)
  }
}
