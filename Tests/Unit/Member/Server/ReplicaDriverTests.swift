import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInterfaces
import EtcdJoinHost
import EtcdMVCC
import EtcdMemoryStore
import EtcdMonitoring
import EtcdRaft
import EtcdReplica
import EtcdStartPlan
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire
import Testing

@testable import EtcdBootstrap
@testable import EtcdServer

/// A member alone with its threads, on a disk and a store in memory.
final class DriverBench {
  let driver: ReplicaDriver
  private(set) var hasFailed = false
  let engine = MemoryEngine()
  let loop = EventLoop()
  private let requests: OwnRequests
  private var watch: WakeWatch?

  init(_ disk: MemoryDisk) throws {
    var settings = Settings.defaults
    (settings.name, settings.dataDirectory) = ("a", "/data")
    settings.advertisePeerURLs = [try EndpointURL(parsing: "http://127.0.0.1:2380")]
    settings.initialCluster = "a=http://127.0.0.1:2380"
    let wake = Wake()
    var bootstrap = Bootstrap(
      StartFacts(reading: settings, disk: disk, engine: engine), settings, peerTLS: nil,
      onCommitted: { wake.signal() },
      disk: disk, engine: engine, log: .silent)
    bootstrap.walOptions.segmentBytes = 8192
    let start = try bootstrap.carryOutPlan()
    driver = ReplicaDriver(
      start, settings, wake: wake, longWork: LongWork(Completions(wake)), metrics: Metrics(), loop: loop,
      log: .silent)
    requests = OwnRequests(driver.replica, loop: loop)
    watch = wake.watch(on: loop) { [unowned self] in driver.receiveReports(handle) }
    wait { driver.isLeader && !driver.replica.isBusy }
  }

  private func handle(_ event: ReplicaDriver.Event) { if case .diskFailed = event { hasFailed = true } }

  func wait(_ isDone: () -> Bool) {
    let timer = Timer(loop) {}
    timer.every(.milliseconds(10))
    let deadline = loop.clock + .seconds(30)
    while !isDone(), loop.clock < deadline {
      loop.turn(waits: true)
      driver.run(
        apply: { now, _ in
          while let entry = driver.replica.applyNext(now: now) { entry.caller?.applied(entry.applied.result) }
        },
        handle)
    }
    timer.cancel()
  }

  /// True if the put was acknowledged.
  func put() -> Bool {
    var isApplied = false
    requests.proposeOwn(.put(PutRequest(key: [1], value: [2]))) { if case .put = $0 { isApplied = true } }
    wait { isApplied || hasFailed }
    return isApplied
  }

  /// Its ID is 2.
  func addLearner() throws {
    let other = MemberRecord(id: MemberID(2), peerURLs: ["http://b:1"], isLearner: true)
    var change = ConfChange()
    (change.type, change.nodeID, change.context) = (.addLearnerNode, 2, other.json)
    try driver.replica.propose(change, by: Unheard(), now: loop.now)
    wait { driver.memberCount == 2 }
  }

  /// Another member joins, leads a later term, and sends a snapshot of an empty store.
  func receiveSnapshot(at index: UInt64) throws {
    try addLearner()
    engine.offer(MemoryStore().frozenView(), as: driver.files.snapshots.databasePath(index: index))
    let metadata = SnapshotMetadata(
      confState: ConfState(voters: [2, driver.id.rawValue]), index: index, term: 9)
    var message = RaftMessage(type: .snap, to: driver.id.rawValue, from: 2, term: 9)
    message.snapshot = RaftSnapshot(data: driver.replica.stateMachine.v2.save(), metadata: metadata)
    try driver.replica.receive(message, now: loop.now)
    wait { driver.appliedIndex == index || hasFailed }
  }
}

/// A caller that ignores its result.
private final class Unheard: ReplicaCaller {
  func applied(_ result: ApplyResult) {}
  func canRead() {}
  func failed(_ status: RPCStatus) {}
}

@Suite struct ReplicaDriverTests {
  @Test func `an acknowledged put is replayed from the log into an empty store`() throws {
    let disk = MemoryDisk()
    let first = try DriverBench(disk)
    try #require(first.put())
    disk.kill()
    first.driver.close(keepsStore: false)
    var random = SeededRandom(seed: 1)
    let second = try DriverBench(disk.afterPowerCut(&random))
    #expect(second.driver.replica.stateMachine.store.currentRevision == 2)
    second.driver.close(keepsStore: true)
  }

  @Test(arguments: [false, true])
  func `a defragmentation reports its end once, also if a snapshot replaces its store`(isReplaced: Bool) throws
  {
    let bench = try DriverBench(MemoryDisk())
    var results: [Bool] = []
    let store = try #require(bench.driver.store as? MemoryStore)
    // With a shortage, the copy never ends.
    if isReplaced { store.shortage = .damaged(path: "db", rule: "no space") }
    try #require(bench.driver.beginDefragment { results.append((try? $0.get()) != nil) })
    #expect(!bench.driver.beginDefragment { _ in results.append(false) })
    if isReplaced { try bench.receiveSnapshot(at: 100) }
    bench.wait { !results.isEmpty }
    #expect(results == [true] && !bench.hasFailed)
    #expect(bench.driver.beginDefragment { _ in })
    bench.driver.close(keepsStore: true)
  }

  @Test func `a put that the disk refuses is not acknowledged, and the member is told to stop`() throws {
    let disk = MemoryDisk()
    let bench = try DriverBench(disk)
    disk.kill()
    #expect(!bench.put() && bench.hasFailed)
    bench.driver.close(keepsStore: false)
  }
}
