import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdRecovery
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// All that a machine keeps on its disk, as a VM snapshot holds it.
struct Volume {
  var disk: DiskContent = DiskContent(directories: Host.directories)
  var backend: MemoryStore = MemoryStore(commits: .onDemand)
  var receivedStores: [UInt64: any FrozenView] = [:]
  var told: [MemberID: MemberRelease] = [:]
  var peers: [MemberRecord] = []
  var damage: Damage?
  var clusterID: ClusterID

  /// An empty one.
  init(clusterID: ClusterID) { self.clusterID = clusterID }

  init(of host: Host) {
    disk = host.disk.copy()
    backend = (host.member?.backend ?? host.backend).reopened(commits: .onDemand)
    (receivedStores, told, peers) = (host.receivedStores, host.told, host.peers)
    (damage, clusterID) = (host.damage, host.clusterID)
  }

  /// What `etcdutl snapshot restore` writes.
  ///
  /// - Parameter branch: nil for the tools of Go etcd and of earlier releases.
  init(
    restoring view: any FrozenView, _ branch: Branch?, for own: MemberID, among members: [MemberRecord],
    _ options: WALOptions
  )
    throws
  {
    clusterID = MemberRecord.clusterID(of: members.map(\.id))
    let index = UInt64(members.count)
    backend.load(view)
    backend.renumber(consistentIndex: index)
    backend.commitAndWait()
    let tree = V2Store()
    let membership = ClusterMembership(clusterID: clusterID, tree: tree, backend: nil)
    for member in members { membership.add(member) }
    let place = SnapshotMetadata(
      confState: ConfState(voters: members.map(\.id.rawValue)), index: index, term: 1)
    let process = MemoryDisk(disk)
    try Host.directory.prepare(process)
    let metadata = WALMetadata(nodeID: own.rawValue, clusterID: clusterID.rawValue)
    let wal = try WAL.create(process, in: Host.directory.wal, metadata: metadata.encoded(), options: options)
    let entries = members.enumerated().map { number, member in
      let change = ConfChange(type: .addNode, nodeID: member.id.rawValue, context: member.json)
      return Entry(type: .confChange, term: 1, index: UInt64(number + 1), data: change.encoded())
    }
    _ = try wal.append(entries, state: HardState(term: 1, vote: members[0].id.rawValue, commit: index))
    try SnapStore(process, directory: Host.directory.snap).save(
      RaftSnapshot(data: tree.save(), metadata: place))
    _ = try wal.saveSnapshot(WALSnapshot(index: index, term: 1))
    try wal.close()
    if let branch { try HistoryFile(process, member: Host.directory.member).write(branch: branch) }
  }

  /// Gives a stopped machine a copy of this volume.
  func mount(on host: Host) {
    host.disk = disk.copy()
    host.disk.releaseLocks()
    host.backend = backend.reopened(commits: .onDemand)
    (host.receivedStores, host.told, host.peers) = (receivedStores, told, peers)
    (host.damage, host.clusterID, host.repair, host.isForced) = (damage, clusterID, nil, false)
  }
}
