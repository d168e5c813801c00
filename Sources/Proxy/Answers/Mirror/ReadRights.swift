import EtcdBase
import EtcdWire

/// Hears whether a client may read.
package protocol RightsCaller: AnyObject {
  func rightsReplied(_ verdict: ReadRights.Verdict)
}

/// What clients may read through the mirror, as the cluster says.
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
    /// No member has decided. One must answer the read itself.
    case passOn
    /// No member has decided, but one allowed the read earlier. That counts only if the whole cluster is silent.
    case remembered
  }

  /// A request for the owner to send, with this token as the client would. Then it calls `replied`.
  package struct Probe {
    package let number: UInt64
    package let token: Bytes
    /// The name in the client's certificate; empty unless the proxy forwards it.
    package let user: Bytes
    package let certificateID: String?
    package let range: RangeRequest
  }

  struct Read: Hashable {
    var token: Bytes
    var user: Bytes = []
    var certificateID: String?
    var key: Bytes
    var rangeEnd: Bytes
    /// All keys without a token. It is allowed only while authentication is off.
    static let open = Read(token: [], key: [0], rangeEnd: [0])
    var byteCount: Int { token.count + user.count + key.count + rangeEnd.count }
  }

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

  /// Old replies are allowed while the cluster cannot be reached. What clients were allowed last then holds.
  package var remembers = false
  /// False for the clients whose permissions the proxy saves, and whose single reads it therefore does not remember.
  package var remembersClients: (withToken: Bool, withCertificate: Bool) = (true, true)
  /// The cluster cannot be reached. Ignored unless `remembers` is set.
  package var isOutage = false
  private var remembered: RememberedReads = .init()
  /// False if no client could read during an outage, as after a restart with authentication enabled.
  package var allowsAnyReadDuringOutage: Bool { !remembered.isEmpty }
  private var openProbedAt: Instant?
  /// Called when `wasOpen` has turned false, before any client hears a refusal.
  package var onAuthenticationEnabled: () -> Void = {}
  /// Authentication was off at the last check.
  package var wasOpen: Bool {
    get { remembered.contains(.open) }
    set { newValue ? remembered.insert(.open) : remembered.noteDenial(of: .open) }
  }

  /// Forgets everything that was allowed only because authentication was off. Call it on any evidence that it is on.
  package func noteAuthenticationEnabled() {
    let never: Instant = Instant(nanoseconds: .min)
    guard wasOpen || openUntil != never else { return }
    openUntil = never
    remembered = RememberedReads()
    for (read, check) in checks where check.verdict == .allowed { removeCheck(of: read) }
    onAuthenticationEnabled()
  }

  /// The cluster has another history, with users and roles of its own. Reads that wait for a verdict go to a member.
  package func forgetAll() {
    let callers: [any RightsCaller] = checks.values.flatMap(\.callers)
    (checks, checkedBytes, probed, probes) = ([:], 0, [:], [])
    (remembered, openUntil, openProbedAt) = (RememberedReads(), Instant(nanoseconds: .min), nil)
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

  /// The verdict if it is known. Otherwise nil, and `caller` hears it later. `token` and `user` are empty for an anonymous client.
  package func check(
    _ key: Bytes, _ rangeEnd: Bytes, token: Bytes, user: Bytes = [], certificateID: String? = nil, now: Instant,
    _ caller: @autoclosure () -> any RightsCaller
  ) -> Verdict? {
    if allowEverything(now: now) { return .allowed }
    let read = Read(token: token, user: user, certificateID: certificateID, key: key, rangeEnd: rangeEnd)
    if isOutage, remembers { return isRemembered(read) ? .remembered : .passOn }
    if let verdict = verdictOrProbe(read, now: now) { return verdict }
    checks[read]?.callers.append(caller())
    return nil
  }

  /// Checks a read that is being forwarded, so that its current verdict applies during the next outage. Nobody waits for the reply.
  package func refresh(
    _ key: Bytes, _ rangeEnd: Bytes, token: Bytes, user: Bytes, certificateID: String? = nil, now: Instant
  ) {
    let read = Read(token: token, user: user, certificateID: certificateID, key: key, rangeEnd: rangeEnd)
    guard remembers, remembersClient(of: read), !allowEverything(now: now) else { return }
    _ = verdictOrProbe(read, now: now)
  }

  private func remembersClient(of read: Read) -> Bool {
    read.user.isEmpty ? remembersClients.withToken : remembersClients.withCertificate
  }

  /// Returns nil while a probe for this read is under way.
  private func verdictOrProbe(_ read: Read, now: Instant) -> Verdict? {
    if checks[.open]?.isValid(now: now) != true { probe(.open, now: now) }
    if let check = checks[read], check.isValid(now: now) { return check.verdict }
    guard checks.count < Limits.Mirror.rights, checkedBytes + read.byteCount <= Limits.Mirror.rightsBytes else {
      return .passOn
    }
    probe(read, now: now)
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
    let range = RangeRequest(
      key: read.key, rangeEnd: read.rangeEnd, limit: 1, revision: .max, countOnly: true)
    probes.append(
      Probe(
        number: lastNumber, token: read.token, user: read.user, certificateID: read.certificateID, range: range)
    )
  }

  /// The reply to a probe. Nil for a success.
  package func replied(_ status: RPCStatus?, to number: UInt64, now: Instant) {
    guard let read = probed.removeValue(forKey: number), var check = checks[read] else { return }
    let verdict = verdict(status, on: read, isLate: now - check.probedAt >= Limits.Mirror.rightTime)
    let callers: [any RightsCaller] = exchange(&check.callers, with: [])
    check.verdict = verdict
    if verdict == .passOn || verdict == .remembered { removeCheck(of: read) } else { checks[read] = check }
    if read == .open, verdict == .allowed { openUntil = check.probedAt + Limits.Mirror.rightTime }
    for caller in callers { caller.rightsReplied(verdict) }
  }

  private func removeCheck(of read: Read) {
    if checks.removeValue(forKey: read) != nil { checkedBytes -= read.byteCount }
  }

  private func isRemembered(_ read: Read) -> Bool { wasOpen || remembered.contains(read) }

  private func verdict(_ status: RPCStatus?, on read: Read, isLate: Bool) -> Verdict {
    let verdict = Self.verdict(status)
    switch verdict {
    case .allowed: if remembers, remembersClient(of: read) || read == .open { remembered.insert(read) }
    case .refused:
      if read == .open { noteAuthenticationEnabled() }
      remembered.noteDenial(of: read)
    // No member accepts forwarded users any more, so a revocation would go unnoticed.
    case .passOn where !read.user.isEmpty && status?.code == .failedPrecondition:
      remembered.noteDenial(of: read)
    case .passOn, .remembered: return remembers && isRemembered(read) ? .remembered : .passOn
    }
    // Too late to count: the right may be gone.
    return isLate ? .passOn : verdict
  }

  /// What a member's reply to a read says about the reader's rights. Nil stands for a success.
  package static func verdict(_ status: RPCStatus?) -> Verdict {
    guard let status, status != .futureRevision else { return .allowed }
    return [.permissionDenied, .unauthenticated, .invalidArgument].contains(status.code)
      ? .refused(status) : .passOn
  }

  /// Checks again that authentication is off before the last verdict ends, and forgets old verdicts. Call it every 50 ms.
  package func tick(now: Instant) {
    // An outage may begin before the first client reads.
    if remembers, !isOutage, openProbedAt.map({ now - $0 >= Limits.Mirror.ageInterval }) ?? true {
      openProbedAt = now
      probe(.open, now: now)
    }
    if isOpenUsed, openUntil - now < TimeSpan(nanoseconds: Limits.Mirror.rightTime.nanoseconds / 2) {
      isOpenUsed = false
      probe(.open, now: now)
    }
    if !isOutage {
      for read in remembered.takeDue(limit: Limits.Mirror.rechecksPerTick) { probe(read, now: now) }
    }
    for (read, check) in checks where now - check.probedAt >= Limits.Mirror.rightTime {
      if check.verdict == nil, now - check.probedAt < Limits.Mirror.confirmationTimeout { continue }
      probed[check.number] = nil
      removeCheck(of: read)
      for caller in check.callers { caller.rightsReplied(.passOn) }
    }
  }
}
