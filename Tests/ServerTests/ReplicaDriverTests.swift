import Base
import Config
import Event
import Interfaces
import MemoryStore
import Monitoring
import Replica
import StateMachine
import Storage
import Testing
import Wire

@testable import Bootstrap
@testable import Server

/// A member alone with its threads, on a disk and a store in memory.
private final class DriverBench {
  let driver: ReplicaDriver
  private(set) var hasFailed = false
  private let loop = EventLoop()
  private let requests: OwnRequests
  private var watch: WakeWatch?

  init(_ disk: MemoryDisk) throws {
    var settings = Settings.defaults
    (settings.name, settings.dataDirectory) = ("a", "/data")
    settings.advertisePeerURLs = [try EndpointURL(parsing: "http://127.0.0.1:2380")]
    settings.initialCluster = "a=http://127.0.0.1:2380"
    var bootstrap = Bootstrap(settings, peerTLS: nil, disk: disk, engine: MemoryEngine(), log: .silent)
    bootstrap.walOptions.segmentBytes = 8192
    let start = try bootstrap.openOrAdvise()
    let wake = Wake()
    driver = ReplicaDriver(
      start, settings, wake: wake, longWork: LongWork(Completions(wake)), metrics: Metrics(), loop: loop,
      log: .silent)
    requests = OwnRequests(driver.replica, ClusterReleases(own: driver.id, start.stateMachine), loop: loop)
    watch = wake.watch(on: loop) { [unowned self] in
      driver.receiveReports(handle)
      driver.receiveInstalls(handle)
    }
    wait { driver.isLeader && !driver.replica.isBusy }
  }

  private func handle(_ event: ReplicaDriver.Event) { if case .diskFailed = event { hasFailed = true } }

  private func wait(_ isDone: () -> Bool) {
    let timer = Timer(loop) {}
    timer.every(.milliseconds(10))
    let deadline = loop.clock + .seconds(30)
    while !isDone(), loop.clock < deadline {
      loop.turn(waits: true)
      driver.run(
        apply: { now in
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

  @Test func `a put that the disk refuses is not acknowledged, and the member is told to stop`() throws {
    let disk = MemoryDisk()
    let bench = try DriverBench(disk)
    disk.kill()
    #expect(!bench.put() && bench.hasFailed)
    bench.driver.close(keepsStore: false)
  }
}
