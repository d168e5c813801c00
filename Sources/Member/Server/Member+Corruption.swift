import Base
import Config
import StateMachine
import Wire

extension Member {
  /// With `--experimental-initial-corrupt-check`: hashes the whole store before clients are served, and compares the hash with
  /// those of the other members that reply. A row that cannot be read ends the member, even in a cluster of one.
  /// As etcd 3.4: etcdserver/corrupt.go, CheckInitialHashKV.
  func checkHashesAtStart(_ remoteCluster: RemoteClusterClient) throws(RPCStatus) {
    guard settings.initialCorruptCheck else { return }
    log(
      .info,
      "\(driver.id.hex) starting initial corruption check with timeout \(GoDuration.text(requests.requestTimeout))..."
    )
    let hash = try HashComputation(store: stateMachine.store, revision: 0).finish()
    for other in stateMachine.membership.members where other.id != driver.id {
      for url in other.peerEndpoints {
        guard
          case .answered(let found) = remoteCluster.hash(
            from: url, revision: hash.hashRevision, timeout: requests.requestTimeout)
        else {
          log(.warning, "cannot check the hash of peer(\(url.text)) at revision \(hash.hashRevision)")
          continue
        }
        guard found.differs(from: hash) else { break }
        log(
          .error,
          "\(driver.id.hex)'s hash \(hash.hash) != \(other.id.hex)'s hash \(found.hash) at revision \(hash.hashRevision)"
        )
        throw .unmapped("\(driver.id.hex) found data inconsistency with peers")
      }
    }
    log(
      .info, "\(driver.id.hex) succeeded on initial corruption checking: no corruption",
      LogField("hash", UInt64(hash.hash)),
      LogField("revision", .integer(hash.hashRevision)),
      LogField("compact-revision", .integer(hash.compactRevision)))
  }
}
