import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdJoin
import EtcdRecovery

extension StartFacts {
  /// The state of the peer port in this stage, until the log or a peer tells otherwise.
  package var peerPort: PeerPortRecord {
    let record = recordedPeerPort ?? (isAdmittedToOpenCluster ? .open : .assumedClosed)
    return record == .assumedClosed && !settings.securesPeersWithSecret ? .open : record
  }

  /// Nil if the directory is empty, or was restored and has not run since.
  private var recordedPeerPort: PeerPortRecord? {
    guard hasData else { return nil }
    if historyFile?["directory"] != nil { return storedPeerPort }
    // Nothing shows that the copy describes this store, so its index does not count. But a lost file must not open the port.
    if storedPeerPort.isClosed { return .assumedClosed }
    return hasWAL && historyFile?["branch"] == nil ? .open : nil
  }

  private var storedPeerPort: PeerPortRecord {
    PeerPortRecord(json: (historyFile ?? orphanedHistoryFile)?["peerPort"])
  }

  private var isAdmittedToOpenCluster: Bool {
    guard let assignment else { return false }
    return !assignment.isNewCluster && assignment.isClosed != true
  }

  /// The member would serve its store to anybody again, and its peers would refuse it.
  var refusalWithoutSecret: String? {
    let hasLoggedClosing = hasData && storedPeerPort.isLogged && storedPeerPort.isClosed
    guard hasLoggedClosing, settings.join.secretFile.isEmpty, settings.peerTLS.isEmpty else { return nil }
    return
      "the cluster of \(directory.path) has closed its peer ports to processes without the join secret. Start this member with "
      + "--join-secret-file. To do without the secret, first run `etcdctl cluster peer-port open` while this member runs with it"
  }
}

extension PeerPortRecord {
  /// For the status of a process whose peer port the join secret protects.
  package var state: PeerPortState { isClosed ? .closed : isLogged ? .heldOpen : .open }
}
