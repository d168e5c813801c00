import EtcdBase

/// `etcd gateway start`. As etcd 3.4: etcdmain/gateway.go.
extension ProxyCommand {
  static let gateway: ProxyCommand = ProxyCommand(
    name: "gateway", purpose: "Forward TCP connections to the members of a cluster.",
    flags: addressFlags + [
      ProxyFlag.all[flag: "cacert"].spelled(
        name: "trusted-ca-file",
        help: "CA bundle used to verify the members that --discovery-srv finds."),
      ProxyFlag.all[flag: "cert"].spelled(
        help:
          "Client certificate used to check whether members are learners or witnesses. Needed only if members require client certificates."
      ),
      ProxyFlag.all[flag: "failure-wait"].spelled(
        name: "retry-delay", default: "1m0s",
        help:
          "Maximum backoff before a failed endpoint is retried. 0 means 5m. Unless it is set, failed endpoints are probed every second."
      ),
      ProxyFlag.all[flag: "send-proxy-protocol"].spelled(
        help:
          "Send client addresses to members using the PROXY protocol. The members' --proxy-protocol must be 'on' or 'optional'."
      ),
      Flag(
        "metrics-addr", .text(\.older.metricsAddress), "",
        "Address on which to serve the gateway's /metrics, /health, /livez and /readyz endpoints. Disabled if empty."
      ),
    ] + same("key", "threads") + processFlags,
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
    if settings.join.isEmpty { settings.timings.refreshInterval = .zero }
    if !settings.requiresTLS { settings.memberTLS.trustedCAFile = "" }
  }

  @Sendable private static func conflictOfGateway(_ line: ProxyCommandLine) -> String? {
    let delay = line.given.timings.failureWait
    let files = line.given.memberTLS
    let metrics = line.older.metricsAddress
    if delay < .zero { return "invalid retry-delay \(GoDuration.text(delay)): it must not be negative" }
    if files.certificateFile.isEmpty != files.keyFile.isEmpty {
      return "--cert and --key must be given together"
    }
    if !metrics.isEmpty, (try? EndpointURL(parsing: "http://" + metrics)) == nil {
      return "failed to validate metrics address \(goQuoted(metrics)): it must be host:port"
    }
    return nil
  }
}
