import EtcdBase
import EtcdProxyHistory
import EtcdSettings
import EtcdTLS

/// Logs the changes of the endpoints' state. Programs wait for some of these lines, so each command line keeps its wording.
struct EndpointLog {
  let log: Log
  var settings: UpstreamSettings

  private func log(as wording: ProxyWording.Style) -> Log { settings.wording == wording ? log : .silent }
  private var http: Log { log(as: .httpProxy).named("proxy/httpproxy") }
  private var grpc: Log { log(as: .grpcProxy) }
  private var gateway: Log { log(as: .gateway) }
  private var proxy: Log { settings.wording == .gateway ? .silent : log }

  func changed(_ pool: ConnectionPool, from old: EndpointTable.Record, to new: EndpointTable.Record) {
    let suffix: String = pool.endpoint.address.map { " (\($0))" } ?? ""
    let (url, label) = (pool.url.text + suffix, pool.label + suffix)
    let (endpoint, address) = (LogField("endpoint", label), LogField("address", pool.url.authority + suffix))
    let error = LogField("error", new.reason)
    func became(_ test: (EndpointHealth.State) -> Bool) -> Bool { test(new.state) && !test(old.state) }
    if new.role != old.role {
      let effect: String = new.role == .voter ? "gets requests" : "gets no requests that it would refuse"
      http(.info, "endpoint \(url) is a \(new.role), and \(effect)")
      gateway(
        .info, "endpoint changed its role; only voters get connections", address,
        LogField("role", "\(new.role)"))
    }
    if became({ $0 == .foreign }) {
      proxy(.warning, "proxy: endpoint \(label) gets no requests: \(new.reason)")
      gateway(.warning, "endpoint gets no connections", address, error)
    }
    // A member that was down may come back with a bad certificate.
    let hasFailed: Bool =
      became { !$0.isAvailable } || !new.state.isAvailable && new.isRejected && !old.isRejected
    if hasFailed {
      http(.warning, "marked endpoint \(url) unavailable: \(new.reason)")
      gateway(
        .warning, "deactivated endpoint", address, LogField("interval", settings.timings.failureWait), error)
    } else if became(\.isAvailable) {
      http(.info, "marked endpoint \(url) available, it answers again")
      gateway(.info, "activated", address)
    }
    // A member at its limit closes an idle connection for each new one.
    if new.isConnected, !old.isConnected {
      (old.state == .untested ? grpc.paced(by: label) : grpc)?(.info, "connected to a member", endpoint)
    } else if !new.isConnected, old.isConnected || hasFailed {
      (hasFailed ? grpc : grpc.paced(by: label))?(.warning, "no connection to a member", endpoint, error)
    }
    let unfit: [EndpointHealth.State] = [.unhealthy, .leaderless]
    if became(unfit.contains) {
      http(.warning, "endpoint \(url) is not healthy, and is used after the others: \(new.reason)")
    } else if unfit.contains(old.state), new.state == .healthy {
      http(.info, "endpoint \(url) is healthy again")
    }
    if became((unfit + [.silent]).contains), new.isConnected {
      grpc(.warning, "a member gets no calls while others serve", endpoint, error)
    } else if (unfit + [.silent]).contains(old.state), new.state == .healthy {
      grpc(.info, "a member serves again", endpoint)
    }
    // A member that is stopping may reject a probe or two.
    if new.state == .opaque, new.repeats == 2, old.repeats == 1 {
      let advice: String =
        settings.endpointTLS.isEmpty
        ? "; if members require client certificates, set --cert and --key on `etcd proxy --tcp`" : ""
      gateway(
        .warning,
        "cannot tell whether the endpoint is a learner or a witness" + advice,
        address, error)
    }
  }

  func replaced(by pools: [ConnectionPool]) {
    grpc(.info, "members changed", LogField("endpoints", .texts(pools.map(\.label))))
    gateway(.info, "endpoints changed", LogField("endpoints", .texts(pools.map(\.url.authority))))
  }

  func listed(_ urls: [EndpointURL]) { http(.info, "endpoints found \(goQuoted(urls.map(\.text)))") }

  func couldNotList(_ reason: String, hasEndpoints: Bool) {
    let kept: String = hasEndpoints ? "the endpoints known before stay in use" : "no endpoint is known"
    settings.wording == .httpProxy
      ? log(.warning, "proxy: could not get the list of members (\(kept)): \(reason)")
      : log(.warning, "waiting for the cluster", LogField("error", reason))
  }

  func refusesRequests(_ problem: String) {
    proxy(.warning, "proxy: refusing requests: \(problem)")
    gateway(.warning, "refusing connections", LogField("error", problem))
  }

  func moved(from former: ClusterIdentity, to name: String) {
    gateway(
      .warning, "the gateway follows another history", LogField("from", former.name), LogField("to", name))
  }

  func droppedState(because reason: String) {
    proxy(
      .warning,
      "proxy: the history has changed, so the proxy drops what it remembers and cancels shared watches: \(reason)"
    )
  }
}
