import Mirror
import StateMachine
import Storage
import Telemetry

extension MirrorHost {
  func appendMetrics(to text: inout MetricsText) {
    let store = mirror.store
    text.begin(
      "etcd_proxy_mirror_following", .gauge,
      "Whether the mirror gets every change. 0 while it is loaded, during an outage, and when it has too little space."
    )
    text.sample(mirror.state == .following && !mirror.isClusterAway ? 1 : UInt64(0))
    text.begin("etcd_proxy_mirror_age_seconds", .gauge, "How old the mirror's state may be.")
    text.sample(ageSeconds)
    text.begin("etcd_proxy_mirror_revision", .gauge, "Revision of the cluster that the mirror shows.")
    text.sample(UInt64(max(0, store.currentRevision)))
    text.begin("etcd_proxy_mirror_keys", .gauge, "Keys in the mirror.")
    text.sample(UInt64(store.keyCount))
    text.begin("etcd_proxy_mirror_bytes", .gauge, "Disk space that the mirror uses.")
    text.sample(UInt64(max(0, store.backend.sizeInUseBytes)))
    text.begin("etcd_proxy_mirror_reads_total", .counter, "Reads answered by the mirror.")
    text.sample(answered)
  }
}
