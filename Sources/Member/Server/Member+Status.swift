import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdPeers
import EtcdReplica
import EtcdStateMachine
import EtcdTransport

extension Member {
  var status: MemberStatus {
    var status = driver.replica.status
    (status.name, status.version, status.release) = (settings.name, etcdVersion, projectVersion)
    status.protocolLevel = Int64(ProtocolLevel.current.number)
    status.phase =
      gracefulExit != nil || exit != nil ? .stopping : ports.clients.isServing ? .serving : .starting
    status.clock = TimeSpan(nanoseconds: loop.wallNanoseconds)
    status.isStoreDamaged = context.metrics.scrub.isStoreDamaged
    status.isDefragmenting = housekeeping.defragmenter.isBusy
    status.links = peers.transport.openLinks
    return status
  }
}
