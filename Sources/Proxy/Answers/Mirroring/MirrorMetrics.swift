import EtcdBackend
import EtcdBase
import EtcdDownstream
import EtcdMVCC
import EtcdMirror
import EtcdStateMachine
import EtcdTelemetry

extension MirrorHost {
  /// The clients that were active in the last five minutes, and could not read if an outage began now. Zero without `--stale`.
  package var unpreparedClients: Int { mirror.options.outageStaleness > .zero ? clients.unpreparedCount : 0 }

  /// An outage cannot show a new copy until its permissions are confirmed and the answers saved. Both follow the load at once.
  private var isFitForOutage: Bool {
    guard let answers = outage.answers else { return true }
    let knowsAuthentication: Bool = clients.isOpen || clients.all[.anonymous]?.explored != nil
    return answers.isRefreshed && knowsAuthentication
      && mirror.permitted?.revision ?? 0 >= mirror.store.compactRevision
  }

  package func appendMetrics(to text: inout MetricsText) {
    let store = mirror.store
    text.gauge(
      "etcd_proxy_mirror_following",
      "1 if the cluster has confirmed within five seconds that the mirror's copy is current, 0 otherwise.",
      isReceivingChanges && isFitForOutage ? 1 : 0)
    text.begin(
      "etcd_proxy_mirror_age_seconds", .gauge, "Upper bound on the staleness of the mirror, or +Inf if unknown."
    )
    if let age: UInt64 = knownAgeSeconds { text.sample(age) } else { text.sample(Double.infinity) }
    text.gauge(
      "etcd_proxy_mirror_revision", "Cluster revision that the mirror has reached.", store.currentRevision)
    text.gauge("etcd_proxy_mirror_keys", "Number of keys in the mirror.", store.keyCount)
    text.gauge("etcd_proxy_mirror_bytes", "Disk space that the mirror uses.", store.backend.sizeInUseBytes)
    text.counter("etcd_proxy_mirror_reads_total", "Total number of reads served by the mirror.", answered)
    text.gauge(
      "etcd_proxy_mirror_saved_users",
      "Number of users that the mirror could authenticate if an outage began now.",
      clients.savedUserCount)
    text.gauge(
      "etcd_proxy_mirror_unprepared_clients",
      "Number of recently active clients that could not read if an outage began now.", unpreparedClients)
  }
}
