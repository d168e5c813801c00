import Downstream
import Mirror
import StateMachine
import Storage
import Telemetry

extension MirrorHost {
  func appendMetrics(to text: inout MetricsText) {
    let store = mirror.store
    text.gauge(
      "etcd_proxy_mirror_following",
      "Whether the mirror gets every change. 0 while it is loaded, during an outage, and when it has too little space.",
      mirror.state == .following && !mirror.isClusterAway ? 1 : 0)
    text.begin(
      "etcd_proxy_mirror_age_seconds", .gauge, "How old the mirror's state may be. +Inf if that is unknown.")
    if let age: UInt64 = knownAgeSeconds { text.sample(age) } else { text.sample(Double.infinity) }
    text.gauge(
      "etcd_proxy_mirror_revision", "Revision of the cluster that the mirror shows.", store.currentRevision)
    text.gauge("etcd_proxy_mirror_keys", "Keys in the mirror.", store.keyCount)
    text.gauge("etcd_proxy_mirror_bytes", "Disk space that the mirror uses.", store.backend.sizeInUseBytes)
    text.counter("etcd_proxy_mirror_reads_total", "Reads answered by the mirror.", answered)
  }
}
