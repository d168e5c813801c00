import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// The clients of a run with accidents. They write to any member that serves, whatever its history, and read from the mirrors.
final class AccidentTraffic {
  private let writes: WriteTree
  private var isWriting: Bool = true
  private(set) var lastAcknowledgement: Instant = now
  /// The leader when the last write was acknowledged.
  private(set) var lastLeader: MemberHost?

  init(_ writes: WriteTree) { self.writes = writes }

  /// A new cluster gets time to form.
  func forgetCluster() {
    lastAcknowledgement = now
    lastLeader = nil
  }

  func write() {
    let caller = Caller("the writer", user: "root")
    for number in 1... where isWriting {
      caller.wait(atMost: chance.span(upTo: .milliseconds(300)))
      guard let host = chance.pick(world.members.filter { !$0.isWitness && $0.isRunning }),
        let replica = host.replica
      else { continue }
      caller.use(host)
      if chance.oneIn(15) {
        let request = CompactionRequest(revision: replica.stateMachine.store.currentRevision)
        let _: (Reply<CompactionResponse>, _) = caller.call("KV/Compact", request, timeout: .seconds(1))
      } else if put(number, with: caller) {
        lastAcknowledgement = now
        lastLeader = world.members.first {
          $0.isLeader && $0.id == replica.node.lead && $0.replica?.node.term == replica.node.term
        }
      }
      guard isWriting else { return }
    }
  }

  private func put(_ number: Int, with caller: Caller) -> Bool {
    let (reply, _): (Reply<PutResponse>, _) = caller.call(
      "KV/Put", PutRequest(key: Keys.random(), value: "\(number)".bytes), timeout: .seconds(1))
    if reply.failure?.needsToken == true { caller.authenticate(timeout: .seconds(1)) }
    return reply.value != nil
  }

  /// Accidents can take back any of these steps.
  func keepAuthenticationEnabled() {
    let caller = Caller("the administrator")
    func send(_ method: String, _ request: some WireMessage) {
      let _: (Reply<AuthEnableResponse>, _) = caller.call("Auth/" + method, request, timeout: .seconds(1))
    }
    while isWriting {
      caller.wait(atMost: chance.span(upTo: .seconds(4)))
      guard isWriting, let leader = lastLeader, leader.replica?.stateMachine.auth.isEnabled == false else {
        continue
      }
      caller.use(leader)
      send("UserAdd", AuthUserAddRequest(name: "root", password: "root"))
      send("UserGrantRole", AuthUserGrantRoleRequest(user: "root", role: "root"))
      send("AuthEnable", AuthEnableRequest())
      counts.add("attempts to enable authentication")
    }
  }

  func read() {
    let caller = Caller("the reader", user: "root") { $0 is ProxyHost }
    while true {
      caller.wait(atMost: chance.span(upTo: .milliseconds(300)))
      if read(with: caller, isSerializable: chance.oneIn(2)) == nil { caller.failOver() }
    }
  }

  /// Returns the place of the reply in the tree of writes.
  private func read(with caller: Caller, isSerializable: Bool) -> Int? {
    var request = WriteTree.everything
    request.serializable = isSerializable
    let (reply, attempt): (Reply<RangeResponse>, _) = caller.call("KV/Range", request)
    if reply.failure?.needsToken == true { caller.authenticate() }
    guard let response = reply.value else { return nil }
    let tip = writes.place(of: response.kvs, servedBy: "\(attempt)")
    expect(
      isSerializable || response.header?.staleSeconds != 0 || writes.wasLive(tip, since: attempt.sentAt),
      "\(attempt) gets write \(tip) in a linearizable read, but no running member has it")
    return tip
  }

  /// Whatever has happened, a restored or newly bootstrapped cluster must serve, and the mirrors must follow it.
  func expectRecovery(of cluster: [MemberHost]) {
    let began = now
    let isServing = poll(atMost: .seconds(60)) {
      lastAcknowledgement > began && cluster.allSatisfy { $0.replica?.node.lead ?? 0 != 0 }
    }
    expect(isServing, "there is no cluster after a recovery:\n\(world.summary)")
    isWriting = false
    let caller = Caller("the final check", user: "root")
    if let leader = lastLeader?.replica { world.noteLeader(leader) }
    for proxy in world.proxies {
      proxy.restartIfOutdated()
      caller.use(proxy)
      // A proxy waits for the members of its former history before it follows an unrelated one.
      let isFollowing = poll(atMost: .seconds(120), every: .seconds(1)) {
        world.leader.map { read(with: caller, isSerializable: true) == writes.tip(of: $0) } ?? false
      }
      expect(isFollowing, "\(proxy.name) does not follow the recovered cluster:\n\(world.summary)")
    }
  }
}
