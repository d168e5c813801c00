import EtcdBase

/// `etcd gateway start`. As etcd 3.4: etcdmain/gateway.go.
extension ProxyCommand {
  static let gateway: ProxyCommand = ProxyCommand(
    name: "gateway", purpose: "Forward TCP connections to the members of a cluster.",
    flags: addressFlags + [
      ProxyFlag.all[flag: "cacert"].spelled(
        name: "trusted-ca-file",
        help: "CA bundle used to verify the members that --discovery-srv finds."),
      ProxyFlag.all[flag: "failure-wait"].spelled(
        name: "retry-delay", default: "1m0s",
        help:
          "Maximum backoff before a failed endpoint is retried. 0 means 5m. Unless it is set, failed endpoints are probed every second."
      ),
    ] + startupFlags,
    verify: conflictOfGateway, translate: translateGateway)

  @Sendable private static func translateGateway(_ line: ProxyCommandLine, _ settings: inout ProxySettings) {
    line.translateAddresses(into: &settings)
    settings.isTCP = true
    settings.compatibility.wording.logPackage = "gateway"
    settings.timings.hasFailureWait = line.isSet("retry-delay")
    if !settings.timings.hasFailureWait {
      settings.timings.failureWait = proxy.defaults.given.timings.failureWait
    }
    if settings.timings.failureWait == .zero { settings.timings.failureWait = .seconds(300) }
    settings.timings.refreshInterval = .zero
  }

  @Sendable private static func conflictOfGateway(_ line: ProxyCommandLine) -> String? {
    let delay = line.given.timings.failureWait
    return delay < .zero ? "invalid retry-delay \(GoDuration.text(delay)): it must not be negative" : nil
  }
}
