import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdWire

/// Decides whether an answer may replace the file of `follow`, and installs it.
final class Publisher {
  enum Outcome {
    /// The file had the answer's content already.
    case current
    case written
    /// The answer is stale, and may be older than the file.
    case older
    /// The list lacks services that may register again until this time.
    case held(Instant)
    case missing
    /// By the check.
    case rejected(Failure)
  }

  let file: FollowedFile
  let command: ChangeCommand?
  let check: FileCheck?
  var hold: ListHold = ListHold()
  private let keys: FollowedKeys
  private let session: AgentSession
  private var state: FollowedState?
  private var savedState: FollowedState?

  init(
    _ keys: FollowedKeys, _ file: FollowedFile, _ session: AgentSession, check: FileCheck?,
    command: ChangeCommand?
  ) {
    self.keys = keys
    self.file = file
    self.session = session
    self.check = check
    self.command = command
    savedState = file.savedState
    state = savedState?.range == keys.checksum ? savedState : nil
  }

  /// A reload must not find content that is on trial.
  var isBusy: Bool { check != nil && command?.isBusy == true && !file.isOnTrial }

  /// - Parameter hasNews: cuts short a check of the last good file.
  func publish(_ reply: RangeResponse, hasNews: () -> Bool) throws(Failure) -> Outcome {
    // An earlier attempt may have failed.
    if let line = try file.endAbandonedTrial() { Output.errorLine(line) }
    let header: ResponseHeader = reply.header ?? ResponseHeader()
    let entries: [KeyValue] = keys.entries(of: reply)
    let list = ListSummary(entries)
    let content: Bytes? = keys.content(of: entries)
    if let refusal = try refusal(of: list, content, header) { return refusal }
    keys.logLeftOut(of: reply)
    let now: Int64 = session.loop.wallSeconds
    var outcome: Outcome = .missing
    if let content { outcome = try install(content, header.revision, hasNews) }
    if case .rejected = outcome {} else { check?.forgetRejection() }
    hold.release()
    remember(FollowedState(range: keys.checksum, header, list, after: state, now: now))
    return outcome
  }

  private func refusal(of list: ListSummary, _ content: Bytes?, _ header: ResponseHeader) throws(Failure)
    -> Outcome?
  {
    guard let fileTime = try file.modificationTime() else { return nil }
    // Within one history, the revision of the file cannot have other content.
    var isOtherHistory: Bool = false
    if header.staleSeconds > 0, header.revision == state?.revision, state?.fileTime == fileTime, let content {
      isOtherHistory = try !file.has(content)
    }
    guard !isOtherHistory,
      FollowedState.allows(header, after: state, fileTime: fileTime, now: session.loop.wallSeconds)
    else {
      hold.noteOutage()
      session.report("file", "a mirror's stale answer may be older than \(file.path), which stays as it is")
      return .older
    }
    // The read below turns the loop, in which the watch updates `self.hold`.
    var hold: ListHold = self.hold
    defer { self.hold = hold }
    let isHeld: Bool = hold.holds(list, header, after: keys.isPrefix ? state : nil, now: session.loop.clock) {
      guard let past = try? keys.read(at: $0.revision) else { return false }
      return ListSummary(keys.entries(of: past)) == $0.list
    }
    guard isHeld, let end = hold.end else { return nil }
    let time: String = GoDuration.text(Limits.Agent.registrationTime)
    session.report(
      "file", "keys have vanished, so \(file.path) stays as it is while services get \(time) to register again")
    return .held(end)
  }

  private func install(_ content: Bytes, _ revision: Int64, _ hasNews: () -> Bool) throws(Failure) -> Outcome {
    guard try !file.has(content) else {
      session.report("file", state: "current", "\(file.path) is current")
      return .current
    }
    if let check {
      if let failure = try check.install(content, revision: revision, hasNews: hasNews) {
        return .rejected(failure)
      }
      try file.keep(needsCommand: command != nil)
    } else {
      try file.replace(with: content, needsCommand: command != nil)
    }
    session.report("file", state: "current", isNews: true, "wrote \(file.path) at revision \(revision)")
    command?.fileChanged()
    return .written
  }

  /// The state is saved after the file. After a crash or a failure in between, the file's time protects it from older answers.
  private func remember(_ accepted: FollowedState) {
    var accepted: FollowedState = accepted
    accepted.fileTime = try? file.modificationTime()
    state = accepted
    guard accepted.fileTime != nil, accepted.differs(from: savedState) else { return }
    do throws(Failure) {
      try file.save(accepted)
      savedState = accepted
    } catch { session.report("state", "the revision is not saved: \(error.text)") }
  }
}
