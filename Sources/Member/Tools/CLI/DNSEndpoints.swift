import EtcdBase
import EtcdDiscovery

/// Finds the endpoints for `--discovery-srv`. As etcd 3.4: etcdctl/ctlv3/command/global.go, endpointsFromFlagValue.
package enum DNSEndpoints {
  /// Returns URLs, those with TLS first. Without `acceptsInsecure`, http endpoints are left out, with a warning for
  /// each.
  package static func find(domain: String, serviceName: String, acceptsInsecure: Bool) throws(Failure)
    -> [String]
  {
    var memory = SRVMemory()
    let found: SRVEndpoints = try Failure.describing {
      try memory.lookUp(.clients, domain: domain, serviceName: serviceName).get()
    }
    if acceptsInsecure { return found.endpoints.map(\.url) }
    for endpoint in found.endpoints where !endpoint.isSecure {
      Output.errorLine("ignoring discovered insecure endpoint \(goQuoted(endpoint.url))")
    }
    return found.endpoints.filter(\.isSecure).map(\.url)
  }
}
