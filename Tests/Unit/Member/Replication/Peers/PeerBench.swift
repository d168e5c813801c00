import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemoryNetwork
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdStoreFiles
import EtcdTelemetry
import EtcdTransfer
import EtcdTransport
import EtcdWAL
import EtcdWire

@testable import EtcdMemoryMember
@testable import EtcdPeers

/// Members 1 and 2 with their links and peer ports, on a network in memory. Their replicas only receive.
final class PeerBench {
  final class Side {
    let state: MemoryReplica
    let network: PeerNetwork
    let handler: PeerPortHandler
    let server: HTTPServer

    init(_ id: UInt64, cluster: UInt64, _ loop: EventLoop) throws {
      let records = [1, 2].map { MemberRecord(id: MemberID($0), peerURLs: ["http://127.0.0.1:238\($0)"]) }
      state = MemoryReplica(id: MemberID(id), cluster: ClusterID(cluster), members: records)
      let entries = MemoryLog()
      var node = Node(Node.Config(id: id, random: SeededRandom(seed: id)), store: entries)
      node.bootstrap(records.map { (id: $0.id.rawValue, context: $0.json) })
      let replica = Replica(
        ReplicaStart(
          node: node, entries: entries, stateMachine: state.stateMachine, confState: node.confState,
          snapshotIndex: 0,
          requestIDs: RequestIDs(member: state.id, unixMilliseconds: 1)),
        options: ReplicaOptions(
          electionTimeout: .seconds(1), heartbeatInterval: .milliseconds(100), snapshotCount: 1000,
          maxRequestBytes: 1 << 20),
        log: .silent)
      var settings = Settings.defaults
      settings.dataDirectory = "/dev/null"
      settings.advertisePeerURLs = records[Int(id) - 1].peerEndpoints
      network = PeerNetwork(state.context(settings, loop: loop), replica, tls: nil)
      var table = PageTable()
      table["/version"] = .get {
        $0.exchange.respond(200, PeerVersion.header, body: #"{"etcdserver":"3.5.9"}"#.bytes)
      }
      handler = PeerPortHandler(
        network, changes: state,
        destination: Destination(
          SystemDisk(), SnapStore(SystemDisk(), directory: "/dev/null"), engine: defaultStoreEngine,
          phases: network.phases, log: .silent),
        pages: Pages(table, access: nil, log: .silent)
      ) { [store = state.stateMachine.store] revision, done in
        do throws(RPCStatus) {
          done(.success(try HashComputation(store: store, revision: revision).finish()))
        } catch {
          done(.failure(error))
        }
      }
      server = HTTPServer(loop, log: .silent, checksClientAddress: false, isPeerPort: true)
      try server.listen(settings.advertisePeerURLs[0], context: ServerContext(handler: handler), tls: nil)
      server.start()
    }

    var replica: Replica { network.replica }
    var transport: PeerTransport { network.transport }
  }

  let loop = EventLoop()
  let memory: MemoryNetwork
  let one: Side
  let two: Side

  init(secondCluster: UInt64 = 7) throws {
    memory = MemoryNetwork(loop)
    one = try Side(1, cluster: 7, loop)
    two = try Side(2, cluster: secondCluster, loop)
    loop.onTurnEnd = { [unowned self] in for side in [one, two] { side.server.flush() } }
  }

  deinit {
    for side in [one, two] {
      side.network.stop()
      side.server.close()
    }
  }

  /// Opens the links of both, and waits for them.
  func link() -> Bool {
    for side in [one, two] { side.network.linkPeers() }
    return wait { one.transport.activeCount == 1 && two.transport.activeCount == 1 }
  }

  /// Runs the loop, with its timers, until `isDone`. False if that takes too long.
  func wait(_ isDone: () -> Bool) -> Bool {
    let deadline = loop.clock + .seconds(30)
    while !isDone(), loop.clock < deadline { loop.turn(waits: true) }
    return isDone()
  }
}
