import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdMemoryNetwork
import EtcdMonitoring
import EtcdPlatform
import EtcdReplica
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

/// The services of a member over a state in memory, with clients of the JSON gateway.
final class ServiceBench {
  let replica = MemoryReplica()
  let loop = EventLoop()
  let context: MemberContext
  let services: ClientServices
  let dispatcher: CallDispatcher
  private let hashes: HashQueue

  init(_ settings: Settings = .defaults) throws {
    context = replica.context(settings, loop: loop)
    let authorizer = Authorizer(context, tokens: try TokenProvider(.defaults, .silent))
    let responder = Responder(
      store: replica.stateMachine.store,
      rights: CallerRights(users: replica.stateMachine.auth, checks: authorizer),
      status: replica, accounting: replica, loop: loop, requestBytes: context.settings.maxRequestBytes)
    replica.responder = responder
    hashes = HashQueue(context)
    services = ClientServices(
      context, requests: replica, leader: replica, changes: replica, storage: replica, authorizer, responder,
      hashes)
    dispatcher = services.clientDispatcher(pages: Pages(PageTable(), access: nil, log: .silent))
    replica.now = loop.now
    replica.stateMachine.lessor.promote(now: loop.now, extension: .zero)
  }

  deinit { services.stop() }

  var metrics: Metrics { replica.metrics }

  func client() -> MemoryClient { MemoryClient(dispatcher) }

  /// Sends one request over a connection of its own and returns the reply after the end of the turn.
  func post(_ path: String, _ json: String, _ headers: [String] = []) -> MemoryClient.Reply {
    let client = client()
    let first = client.request("POST", path, headers, body: json.bytes)
    endTurn()
    return first.status == 0 ? MemoryClient.Reply(client.output()) : first
  }

  /// What a member does at the end of each turn, until nothing is left to do.
  func endTurn() {
    for _ in 0..<4 {
      replica.responder?.scheduler.step()
      services.sendRenewals()
      services.deliverEvents()
      services.settle(canServe: true)
      hashes.step()
    }
  }
}
