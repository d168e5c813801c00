import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMemoryNetwork
import EtcdMonitoring
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire
import Testing

@testable import EtcdMemberPages
@testable import EtcdMemoryMember

@Suite struct HealthPagesTests {
  private let replica = MemoryReplica()
  private var metrics: Metrics { replica.metrics }

  /// - Parameter read: how a linearizable read ends.
  private func server(read: RPCStatus? = nil) -> MemoryClient {
    var table = PageTable()
    replica.failure = read
    HealthPages(replica.context(), log: .silent) { $1(nil) }.install(in: &table)
    return MemoryClient(table)
  }

  @Test func `a member is healthy if a linearizable read goes through`() {
    let healthy = server().request("GET", "/health")
    #expect(healthy.status == 200 && healthy.body == #"{"health":"true","reason":""}"#)
    #expect(metrics.healthSuccesses == 1)
    let failing = server(read: .timeout).request("GET", "/health?serializable=false")
    #expect(failing.status == 503 && failing.body.contains("RANGE ERROR:"), "\(failing.body)")
    #expect(metrics.healthFailures == 1)
  }

  @Test func `without a leader only the local check succeeds`() {
    replica.leaderID = 0
    #expect(server().request("GET", "/health").status == 503)
    #expect(server().request("GET", "/health?serializable=true").status == 200)
    #expect(server().request("GET", "/livez").status == 200)
    let ready = server().request("GET", "/readyz")
    #expect(ready.status == 503 && ready.body.contains("[-]linearizable_read failed: "), "\(ready.body)")
  }

  @Test func `an alarm counts unless it is excluded`() {
    _ = replica.stateMachine.alarms.activate(.nospace, by: replica.id)
    #expect(server().request("GET", "/health").status == 503)
    #expect(server().request("GET", "/health?exclude=NOSPACE").status == 200)
    #expect(server().request("GET", "/readyz").status == 200)
    _ = replica.stateMachine.alarms.activate(.corrupt, by: replica.id)
    let ready = server().request("GET", "/readyz")
    #expect(ready.status == 503 && ready.body.contains("[-]data_corruption failed: alarm activated: CORRUPT"))
    #expect(server().request("GET", "/readyz?exclude=data_corruption").status == 200)
  }

  @Test func `each check has a page of its own`() {
    replica.isLearner = true
    #expect(server().request("GET", "/readyz/non_learner").status == 503)
    #expect(server().request("GET", "/readyz/linearizable_read").status == 200)
    #expect(
      server().request("GET", "/readyz?verbose&exclude=non_learner").body.contains("[+]serializable_read ok\n"))
  }
}
