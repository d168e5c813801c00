import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdInterfaces
import EtcdPeers
import EtcdStateMachine

extension MemberContext {
  /// A warning if the settings describe another cluster than the data does, which takes precedence.
  ///
  /// Members come and go without a change of `--initial-cluster`, so a different list alone is no contradiction.
  var ignoredSettings: String? {
    guard !settings.join.isOn, !settings.forceNewCluster, let own = stateMachine.membership[status.id] else {
      return nil
    }
    let configured = (try? InitialCluster(parsing: settings.initialCluster))?.members ?? [:]
    let reset: String =
      "stop this member, delete \(settings.directory.member) with all its keys"
      + (settings.walDirectory.isEmpty ? "" : " and \(settings.walDirectory)") + ", and start it again"
    if stateMachine.membership.members.count == 1, configured.count > 1 {
      return
        "--initial-cluster lists \(configured.count) members, but it is ignored, because the data belongs to a cluster of "
        + "this member alone. To keep the data, add the others with `etcdctl member add`, or remove them from the list. "
        + "To form the listed cluster without that data, \(reset)"
    }
    let urls: [String] = (settings.advertisePeerURLs + configured[settings.name, default: []]).map(\.text)
    guard settings.advertisePeerURLs.contains(where: { $0.host != "localhost" }),
      !own.peerURLs.contains(where: urls.contains)
    else {
      return nil
    }
    return "--initial-advertise-peer-urls is ignored, because the data has the peer URL "
      + "\(own.peerURLs.joined(separator: ",")) for this member. To change it, run `etcdctl member update "
      + "\(status.id.hex) --peer-urls \(shellQuoted(settings.advertisePeerURLs.map(\.text).joined(separator: ",")))`. "
      + "If the data belongs to another cluster, \(reset)"
  }
}
