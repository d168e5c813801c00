import EtcdBase
import EtcdWire

/// Hears whether a client may read.
package protocol RightsCaller: AnyObject {
  func rightsReplied(_ verdict: ReadRights.Verdict)
}

/// What clients may read through the mirror while the cluster serves.
///
/// With authentication on, the mirror sends a member a probe with the client's own token or forwarded user: a linearizable range at a
/// revision that will never be.
/// It fails with *permission denied*, or because of the revision. The second means that the client may read. The reply counts from the
/// moment of the request, so a right that is taken away has no effect after `Limits.Mirror.rightTime`.
///
/// While everybody may read everything without a token, authentication is off, and no other read needs a check.
package final class ReadRights {
  package enum Verdict: Equatable, Sendable {
    case allowed
    case refused(RPCStatus)
    /// No member has decided.
    case passOn
  }

  /// Who reads which keys. `token` and `user` are empty for an anonymous client.
  package struct Read: Hashable {
    package let token: Bytes
    /// The name in the client's certificate; empty unless the proxy forwards it.
    package let user: Bytes
    package let certificateID: String?
    package let key: Bytes
    package let rangeEnd: Bytes
    /// All keys without a token. It is allowed only while authentication is off.
    package static let open: Read = Read([0], [0])
    var byteCount: Int { token.count + user.count + key.count + rangeEnd.count }

    package init(
      _ key: Bytes, _ rangeEnd: Bytes, token: Bytes = [], user: Bytes = [], certificateID: String? = nil
    ) {
      self.key = key
      self.rangeEnd = rangeEnd
      self.token = token
      self.user = user
      self.certificateID = certificateID
    }
  }

  /// The owner asks a member about the read, and then calls `replied` with the number.
  package typealias Probe = (number: UInt64, read: Read)

  private struct Check {
    /// Nil until the reply.
    var verdict: Verdict?
    var probedAt: Instant
    var number: UInt64
    var callers: [any RightsCaller] = []
    func isValid(now: Instant) -> Bool { verdict != nil && now - probedAt < Limits.Mirror.rightTime }
  }

  private var checks: [Read: Check] = [:]
  /// Of the reads in `checks`.
  private var checkedBytes: Int = 0
  /// The reads whose probes are under way, by the probes' numbers.
  private var probed: [UInt64: Read] = [:]
  private var lastNumber: UInt64 = 0
  /// Until then, authentication is off.
  private var openUntil = Instant(nanoseconds: .min)
  /// A read has relied on `openUntil` since the last probe.
  private var isOpenUsed = false
  /// Requests for the owner. It empties the list.
  private var probes: [Probe] = []

  /// Forgets everything that was allowed only because authentication was off. Call it on any evidence that it is on.
  package func noteAuthenticationEnabled() {
    let never: Instant = Instant(nanoseconds: .min)
    guard exchange(&openUntil, with: never) != never else { return }
    for (read, check) in checks where check.verdict == .allowed { removeCheck(of: read) }
  }

  /// The cluster has another history, with users and roles of its own. Reads that wait for a verdict go to a member.
  package func forgetAll() {
    let callers: [any RightsCaller] = checks.values.flatMap(\.callers)
    (checks, checkedBytes, probed, probes) = ([:], 0, [:], [])
    openUntil = Instant(nanoseconds: .min)
    for caller in callers { caller.rightsReplied(.passOn) }
  }

  package init() {}

  package func removeProbes() -> [Probe] { probes.isEmpty ? [] : exchange(&probes, with: []) }

  /// Authentication is off, so that nobody has to look at tokens.
  package func allowEverything(now: Instant) -> Bool {
    guard now < openUntil else { return false }
    isOpenUsed = true
    return true
  }

  /// The verdict if it is known. Otherwise nil, and `caller` hears it later.
  package func check(_ read: Read, now: Instant, _ caller: @autoclosure () -> (any RightsCaller)?) -> Verdict? {
    if allowEverything(now: now) { return .allowed }
    if checks[.open]?.isValid(now: now) != true { probe(.open, now: now) }
    if let check = checks[read], check.isValid(now: now) { return check.verdict }
    guard checks.count < Limits.Mirror.rights, checkedBytes + read.byteCount <= Limits.Mirror.rightsBytes else {
      return .passOn
    }
    probe(read, now: now)
    if let caller = caller() { checks[read]?.callers.append(caller) }
    return nil
  }

  /// A request under way is used only by those who come before its reply, and only while it is new: a lost one is repeated.
  private func probe(_ read: Read, now: Instant) {
    if let check = checks[read], check.verdict == nil, now - check.probedAt < Limits.Mirror.rightTime {
      return
    }
    lastNumber += 1
    let callers = checks[read]?.callers ?? []
    if let old = checks[read]?.number { probed[old] = nil } else { checkedBytes += read.byteCount }
    checks[read] = Check(probedAt: now, number: lastNumber, callers: callers)
    probed[lastNumber] = read
    probes.append((lastNumber, read))
  }

  package func awaits(_ number: UInt64) -> Bool { probed[number] != nil }

  /// The reply to a probe. Nil for a success.
  package func replied(_ status: RPCStatus?, to number: UInt64, now: Instant) {
    guard let read = probed.removeValue(forKey: number), var check = checks[read] else { return }
    if read == .open, case .refused = Self.verdict(status) { noteAuthenticationEnabled() }
    // A late reply does not count: the right may be gone.
    let verdict: Verdict = now - check.probedAt < Limits.Mirror.rightTime ? Self.verdict(status) : .passOn
    let callers: [any RightsCaller] = exchange(&check.callers, with: [])
    check.verdict = verdict
    if verdict == .passOn { removeCheck(of: read) } else { checks[read] = check }
    if read == .open, verdict == .allowed { openUntil = check.probedAt + Limits.Mirror.rightTime }
    for caller in callers { caller.rightsReplied(verdict) }
  }

  private func removeCheck(of read: Read) {
    if checks.removeValue(forKey: read) != nil { checkedBytes -= read.byteCount }
  }

  /// What a member's reply to a read says about the reader's rights. Nil stands for a success.
  package static func verdict(_ status: RPCStatus?) -> Verdict {
    guard let status, status != .futureRevision else { return .allowed }
    return [.permissionDenied, .unauthenticated, .invalidArgument].contains(status.code)
      ? .refused(status) : .passOn
  }

  /// Checks again that authentication is off before the last verdict ends, and forgets old verdicts. Call it every 50 ms.
  package func tick(now: Instant) {
    if isOpenUsed, openUntil - now < TimeSpan(nanoseconds: Limits.Mirror.rightTime.nanoseconds / 2) {
      isOpenUsed = false
      probe(.open, now: now)
    }
    for (read, check) in checks where now - check.probedAt >= Limits.Mirror.rightTime {
      if check.verdict == nil, now - check.probedAt < Limits.Mirror.confirmationTimeout { continue }
      probed[check.number] = nil
      removeCheck(of: read)
      for caller in check.callers { caller.rightsReplied(.passOn) }
    }
  }
}
