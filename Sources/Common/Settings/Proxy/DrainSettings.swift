import EtcdBase

/// How a proxy finishes its connections when it stops or is upgraded.
package struct DrainSettings: Sendable {
  package var timeout: TimeSpan = .seconds(5)
  package var delay: TimeSpan = .zero

  package init() {}

  package var fault: String? {
    for (name, span) in [("timeout", timeout), ("delay", delay)]
    where span < TimeSpan.zero || span > TimeSpan.seconds(24 * 3600) {
      return "invalid --drain-\(name) \(GoDuration.text(span)): it must be between 0s and 24h"
    }
    return nil
  }
}
