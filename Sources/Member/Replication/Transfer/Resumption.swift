import EtcdBase

/// The position in a store stream, for the side that makes the requests. Decides whether a failed request is repeated.
struct Resumption {
  private(set) var label: PartLabel = PartLabel()
  private var failingSince: Instant?
  private var stalls: Int = 0
  /// Names the transfer in the log.
  private let subject: String
  private let log: Log

  init(of subject: String, log: Log) { (self.subject, self.log) = (subject, log) }

  /// It doubles only once, so that the last attempt does not run far beyond the time for resuming.
  var stallTime: TimeSpan {
    Backoff(from: Limits.Transfer.stallTime, doublings: 1).delay(after: stalls)
  }

  /// The current part has arrived.
  mutating func advance() {
    if failingSince.take() != nil { log(.info, "resumed \(subject) at part \(label.number)") }
    (label.number, stalls) = (label.number + 1, 0)
  }

  /// Until the other member has accepted part 0, there is nothing to resume.
  mutating func retries(
    after failure: TransferFailure, within limit: TimeSpan = Limits.Transfer.resumeTime, now: Instant
  ) -> Bool {
    guard failure.isOfNetwork, label.number > 0, now - (failingSince ?? now) < limit else { return false }
    if failingSince == nil {
      failingSince = now
      log(.warning, "\(subject) was interrupted at part \(label.number) (\(failure)), and will resume there")
    }
    if failure.kind == .stalled { stalls += 1 }
    return true
  }
}
