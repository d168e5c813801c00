import EtcdBase
import EtcdJoin

/// One stage of the program. Each begins with an empty survey.
final class Process {
  enum Role {
    case candidate(Candidate)
    case check(StartCheck)
    case forced(ForceCheck)
    /// It replies as busy.
    case opening(until: Instant)
    case member(MemberView?)
  }

  let base: Presence
  var survey: Survey
  var role: Role = .member(nil)
  var routes: PeerRoutes = PeerRoutes()
  var firstLookupAt: Instant
  /// The result of the last lookup.
  var named: [String]?
  /// The URLs whose last reply came from another namespace.
  var outsiders: [String: Evidence] = [:]
  var askedAt: [String: Instant] = [:]
  /// Until when the last result for each URL shows a process there.
  var aliveUntil: [String: Instant] = [:]

  init(_ base: Presence, isURLList: Bool, now: Instant) {
    self.base = base
    survey = Survey(base, isURLList: isURLList, now: now)
    firstLookupAt = now
  }

  func isDead(_ url: String, now: Instant) -> Bool { aliveUntil[url].map { now >= $0 } ?? false }
}
