import EtcdBase
import EtcdEvent
import EtcdSettings

/// Finds the first members by service records. Blocks its thread.
package struct SRVMembers: Sendable {
  package var domain: String
  /// `--discovery-srv-name`; empty for none.
  package var serviceName: String
  /// Keep trying for this long while a name cannot be resolved.
  package var patience: TimeSpan
  package var log: Log

  package init(domain: String, serviceName: String, patience: TimeSpan, log: Log) {
    self.domain = domain
    self.serviceName = serviceName
    self.patience = patience
    self.log = log
  }

  /// Returns `name=url` for all members. The record that leads to one of the `advertised` URLs gets `name`. Throws if
  /// there is no such record, unless this process is a proxy.
  package func find(
    name: String, advertised: [EndpointURL], isProxy: Bool = false
  ) throws(SRVFailure) -> [String] {
    let entries: [String] = try Patience(timeout: patience).retry(log) {
      Result { () throws(SRVFailure) in try lookUp(name: name, advertised: advertised, isProxy: isProxy) }
    }
    for entry in entries {
      log(
        .notice, "got bootstrap from DNS for etcd-server at \(entry)",
        zap: ZapLine(.info, "got bootstrap from DNS for etcd-server", LogField("node", entry)))
    }
    return entries
  }

  private func lookUp(name: String, advertised: [EndpointURL], isProxy: Bool) throws(SRVFailure) -> [String] {
    // This comes first, because it makes the member's own host an absolute name if it is a target.
    let responses = SRVName.both(SRVEndpoints.Service.members.rawValue, suffix: serviceName, domain: domain).map
    { name in
      SRVPlan.Response(name: name, records: DNSResolver.lookUp(name).map(\.records))
    }
    var own: [SRVPlan.Own] = []
    for url in advertised {
      switch HostResolver.of(url.host, port: url.port) {
      case .success(let addresses): own.append(SRVPlan.Own(url: url, addresses: addresses))
      case .failure(let failure):
        throw .temporary(
          "the host of --initial-advertise-peer-urls \(url.text) cannot be resolved (\(failure))")
      }
    }
    return try SRVPlan(memberName: name, own: own, mustContainOwn: !isProxy)
      .entries(responses, log) { HostResolver.of($0, port: $1) }
  }
}

extension EndpointURL {
  /// The URL with its host name replaced by an address, to compare two URLs. Returns itself if the name cannot be
  /// resolved. Blocks. As etcd 3.4: pkg/netutil/netutil.go, resolveURL.
  package var resolved: EndpointURL {
    // As etcd 3.4: `localhost` is not resolved.
    guard !scheme.isUnix, host != "localhost", !hasAddress,
      case .success(let found) = HostResolver.of(host, port: port),
      let first = found.min(), let end = first.lastIndex(of: " ")
    else { return self }
    return EndpointURL(scheme: scheme, host: String(first[..<end]), port: port)
  }
}
