import EtcdBase

/// Why one check has failed.
struct CheckFailure: Error, Equatable, Sendable {
  /// For example `status 503`.
  let summary: String
  /// What the service or the command has said. It may differ each time, for example by a timestamp.
  let detail: String

  init(_ summary: String, detail: String = "") {
    self.summary = summary
    self.detail = detail
  }

  var text: String { detail.isEmpty ? summary : "\(summary): \(goQuoted(detail))" }

  /// The reason at three levels of precision.
  fileprivate var aspects: [String] { [summary, text.filter { !$0.isNumber }, text] }
}

/// Decides from the results of a check whether the service is healthy, and which results are logged.
///
/// A service is unhealthy until its first check passes. While it is unhealthy, a new reason is logged as soon as two checks in a row agree
/// on what is new. A reason that never settles is logged once in each `checkLogInterval`.
struct CheckHistory {
  enum News: Equatable {
    /// The service is unhealthy, newly or for a new reason.
    case fails(CheckFailure)
    /// The service still counts as healthy.
    case tolerated(CheckFailure)
    case passesAgain
  }

  private(set) var isHealthy: Bool = false
  private let allowed: Int
  private var failures: Int = 0
  private var previous: CheckFailure?
  /// The reason that the log names; nil while the service is healthy.
  private var logged: (failure: CheckFailure, time: Instant)?
  private var toleratedAt: Instant?
  /// When settled reasons were logged within the last `checkLogBurst` intervals.
  private var changes: [Instant] = []

  /// - Parameter failures: consecutive failures that make a healthy service unhealthy.
  init(failures: Int) { allowed = failures - 1 }

  /// - Parameter failure: nil if the check has passed.
  mutating func add(_ failure: CheckFailure?, at now: Instant) -> News? {
    defer { previous = failure }
    guard let failure else {
      isHealthy = true
      failures = 0
      return logged.take() == nil ? nil : .passesAgain
    }
    failures += 1
    if isHealthy, failures <= allowed {
      if let toleratedAt, now - toleratedAt < Limits.Agent.checkLogInterval { return nil }
      toleratedAt = now
      return .tolerated(failure)
    }
    isHealthy = false
    guard isWorthLogging(failure, at: now) else { return nil }
    logged = (failure, now)
    return .fails(failure)
  }

  private mutating func isWorthLogging(_ failure: CheckFailure, at now: Instant) -> Bool {
    guard let logged, let previous else { return true }
    guard failure != logged.failure else { return false }
    let burst: Int = Limits.Agent.checkLogBurst
    let interval: TimeSpan = Limits.Agent.checkLogInterval
    changes.removeAll { (now - $0).nanoseconds >= interval.nanoseconds * Int64(burst) }
    if now - logged.time >= interval { return true }
    let hasSettled: Bool = zip(failure.aspects, zip(previous.aspects, logged.failure.aspects)).contains {
      $0 == $1.0 && $0 != $1.1
    }
    guard hasSettled, changes.count < burst else { return false }
    changes.append(now)
    return true
  }
}
