import EtcdBase

/// How a proxy finishes its connections when it stops or is upgraded.
package struct DrainSettings: Sendable {
  package var timeout: TimeSpan = .seconds(5)
  package var delay: TimeSpan = .zero

  func fault(flagPrefix: String) -> String? {
    for (name, span) in [("timeout", timeout), ("delay", delay)]
    where span < TimeSpan.zero || span > TimeSpan.seconds(24 * 3600) {
      return "invalid --\(flagPrefix)drain-\(name) \(GoDuration.text(span)): it must be between 0s and 24h"
    }
    return nil
  }

  static let helpOfTimeout: String =
    "Maximum time that open requests and connections get to finish when the proxy stops or is upgraded."
  static let helpOfDelay: String =
    "Time between SIGTERM and the start of the drain. The proxy keeps serving but fails /readyz, so that a load balancer moves away first."
}
