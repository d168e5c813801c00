import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdMirroring
import EtcdSettings
import EtcdTelemetry
import EtcdUpstream

extension ProxyFacts {
  /// Asks no member, so it works during an outage.
  init(
    _ members: UpstreamMembers, _ features: ProxyFeatures, isReadOnly: Bool,
    mirror host: MirrorHost?
  ) {
    self.init()
    let switches: KeyValuePairs<String, Bool> = [
      "sharing": features.sharesCalls, "mirror": features.mirror.isOn, "namespace": !features.namespace.isEmpty,
      "leasing": !features.leasingPrefix.isEmpty, "ordered reads": features.ordersReads,
      "identity forwarding": features.forwardsIdentity,
    ]
    mode = [isReadOnly ? "readonly" : "read-write"] + switches.filter(\.value).map(\.key)
    members.traffic.publish(members)
    endpoints = zip(members.pools, members.table.records).map { Endpoint($0, $1, members) }
      .sorted { ($0.name, $0.url, $0.address ?? "") < ($1.name, $1.url, $1.address ?? "") }
    mirror = host.map { Mirror($0) }
    lastReload = ReloadStatus.last.map { outcome in
      var reload = Reload()
      reload.age = TimeSpan(nanoseconds: max(0, members.loop.wallNanoseconds - outcome.time.nanoseconds))
      reload.succeeded = outcome.error == nil
      return reload
    }
    findings = diagnose()
  }
}

extension ProxyFacts.Endpoint {
  fileprivate init(_ pool: ConnectionPool, _ record: EndpointTable.Record, _ members: UpstreamMembers) {
    self.init()
    let traffic = members.traffic.summary(of: pool.endpoint)
    name = pool.memberName
    url = pool.url.text
    address = pool.endpoint.address.map { "\($0)" }
    role = record.role == .voter ? nil : "\(record.role)"
    state =
      switch record.state {
      case .healthy: traffic.isLate ? .late : .healthy
      case .opaque, .untested: .unknown
      case .unhealthy: .unhealthy
      case .leaderless: .leaderless
      case .unreachable: .unreachable
      case .silent: .unresponsive
      case .foreign: .foreign
      }
    latency = record.state < .unreachable ? traffic.latency : nil
    requests = traffic.requests
    lastError = record.lastError?.reason
    lastErrorAge = record.lastError.map { members.now - $0.time }
  }
}

extension ProxyFacts.Mirror {
  fileprivate init(_ host: MirrorHost) {
    self.init()
    prefixes = host.keyCounts.map { counted in
      var entry = Prefix()
      entry.prefix = counted.prefix
      entry.keys = counted.keys.map { Int64($0) }
      return entry
    }
    // Rounded up, because it is shown as an upper bound.
    age = host.knownAgeSeconds.map { .seconds(Int64(clamping: $0)) + .seconds(1) }
    if host.isOutOfSpace {
      state = .full
    } else if host.isServingStale {
      state = .stale
    } else if host.isReceivingChanges {
      state = .following
    } else {
      state = host.isLoading ? .loading : .disconnected
    }
    if state != .following { lastError = host.lastError }
    unpreparedClients = Int64(host.unpreparedClients)
    hasSetAsideCopy = host.setAsidePath != nil
  }
}
