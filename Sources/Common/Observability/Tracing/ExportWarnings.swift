import EtcdBase

/// Logs one warning when exports begin to fail, and one line when they work again.
struct ExportWarnings {
  private let address: String
  private let log: Log
  private var isFailing: Bool = false
  private var lastWarning: Instant?
  private var lastOverflowed: UInt64 = 0

  init(address: String, log: Log) { (self.address, self.log) = (address, log) }

  mutating func failed(_ reason: String, at now: Instant) {
    guard !isFailing, lastWarning.map({ now - $0 >= Limits.Tracing.warningInterval }) ?? true else { return }
    (isFailing, lastWarning) = (true, now)
    let reason = String(utf8: reason.utf8.prefix(Limits.Tracing.textBytes))
    let text = "cannot export spans to the tracing collector"
    log(
      .warning, "\(text) at \(address): \(reason)",
      zap: ZapLine(.warning, text, LogField("address", address), LogField("reason", reason)))
  }

  /// - Parameter overflowed: all spans so far that found the queue full.
  mutating func exported(rejected: Int, overflowed: UInt64, at now: Instant) {
    if exchange(&lastOverflowed, with: overflowed) != overflowed {
      failed("the collector is too slow, and the queue is full", at: now)
    } else if rejected > 0 {
      failed("the collector has rejected \(rejected) spans", at: now)
    } else if exchange(&isFailing, with: false) {
      log(.info, "the tracing collector accepts spans again", LogField("address", address))
    }
  }
}
