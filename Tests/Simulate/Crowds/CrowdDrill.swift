import EtcdBase
import EtcdHTTP
import EtcdRaft
import EtcdReplica
import EtcdWire

/// Sends crowds to the servers of a cluster that has no fault, while keys change and every server renews a short lease.
///
/// Computing takes almost no simulated time, so a crowd's server is made slow: each write to a client takes `writeTime`. A loop that
/// served the whole crowd in one turn would then stall for more than two election timeouts.
final class CrowdDrill {
  static let keyCount: Int = 12
  private static let writeTime: TimeSpan = .milliseconds(5)
  private static let slowCrowdSize: Int = 400
  /// Requests that wait in a queue are far older than the state that they read. Only a fast server shows a reply that is slightly too old.
  private static let fastCrowdSize: Int = 100

  private let administrator: Caller = Caller("the drill's administrator", user: "root") { $0 is MemberHost }
  private let padding: Int = chance.among(50, 2_000)
  private let leaseTTL: Int64 = chance.among(2, 5)
  private var tokens: [String: Token] = [:]

  func run() {
    // A small window and a delay together would saturate the proxy's links, which is a fault.
    if chance.oneIn(2) {
      // A client that does not read then blocks a response.
      fabric.windowBytes = 16 << 10
    } else {
      fabric.windowBytes = 1 << 20
      // Requests then arrive while a read that the proxy could share is on its way.
      let members = world.members.map(\.machine)
      fabric.impair([Impairment(.delay(.milliseconds(20)), from: members, to: world.proxies.map(\.machine))])
    }
    for host in world.servers { host.machine.longestBusyTurn = .microseconds(30) }
    awaitServers()
    if world.plan.usesAuthentication { addUsers() }
    guard let leader = world.leader, let follower = world.members.first(where: { $0 !== leader }) else {
      finding("the drill finds no leader\n\(world.summary)")
    }
    administrator.use(leader)
    for number in 0..<Self.keyCount { write(number, with: administrator) }
    let term = leader.replica?.node.term
    world.afterTurn = {
      expect(
        leader.isLeader && world.members.allSatisfy { $0.replica?.node.term == term },
        "a crowd has caused an election\n\(world.summary)")
    }
    for host in [chance.among(leader, leader, leader, follower), world.proxies[0]] as [ServerHost] {
      let writesAt: MemberHost = host === leader ? follower : leader
      send(Crowd(at: host, size: Self.fastCrowdSize, writeTime: .zero), writingAt: writesAt)
      send(Crowd(at: host, size: Self.slowCrowdSize, writeTime: Self.writeTime), writingAt: writesAt)
    }
    world.afterTurn = nil
    administrator.disconnect()
  }

  private func send(_ crowd: Crowd, writingAt member: MemberHost) {
    say("a crowd of \(crowd.size) gathers at \(crowd.host.name)")
    let leaving = Crowd.leavingUser
    var threads = (0..<crowd.size).map { number in
      let token = tokens[chance.among("root", "root", Crowd.reader, Crowd.reader, Crowd.stranger, leaving)]
      return world.clientProcess.spawn { CrowdClient(number, in: crowd, token: token).run() }
    }
    threads += world.servers.map { host in world.operatorProcess.spawn { self.keepLease(at: host, crowd) } }
    sleep(Crowd.gatheringTime)
    administer("UserRevokeRole", AuthUserRevokeRoleRequest(name: leaving, role: Crowd.reader))
    sleep(crowd.start - now)
    crowd.host.machine.clientWriteTime = crowd.writeTime
    if crowd.isSlow, chance.oneIn(2) {
      threads += (0..<2).map { _ in world.clientProcess.spawn { self.keepBusy(crowd) } }
    }
    keepWriting(at: member, crowd)
    crowd.lastRevision = truth.state.revision
    for thread in threads { thread.join() }
    crowd.host.machine.clientWriteTime = .zero
    administer("UserGrantRole", AuthUserGrantRoleRequest(user: leaving, role: Crowd.reader))
    awaitServers()
    counts.add(crowd.isSlow ? "crowds at slow servers" : "crowds at fast servers")
  }

  // MARK: Beside the crowd

  private func keepWriting(at member: MemberHost, _ crowd: Crowd) {
    let caller = connect("the drill's writer", to: member)
    repeat {
      write(chance.below(Self.keyCount), with: caller)
      caller.wait(atMost: chance.span(upTo: .milliseconds(crowd.isSlow ? 400 : 10)))
    } while crowd.readerCount > 0
    caller.disconnect()
  }

  /// Changes a v3 key and a v2 key.
  private func write(_ number: Int, with caller: Caller) {
    let put = PutRequest(key: Keys.key(number), value: Values.next(padding: padding))
    let reply = caller.run(TxnRequest(only: .requestPut(put)))
    expect(reply.failure == nil, "a crowd costs a write at \(caller.endpoint.name): \(reply)")
    var headers = world.plan.usesAuthentication ? basicAuthentication(as: "root") : [:]
    headers.add("content-type", "application/x-www-form-urlencoded")
    let stream = caller.fetch(
      "PUT", "/v2/keys/app/k\(number)", headers: headers, body: "value=".bytes + Values.next(padding: padding))
    expect([200, 201].contains(stream.status), "a crowd costs a v2 write: \(stream.outcome)")
  }

  /// Renews as clientv3 does, on one long stream.
  private func keepLease(at host: ServerHost, _ crowd: Crowd) {
    let caller = connect("the drill's lease client", to: host)
    guard let lease = caller.grant(ttl: leaseTTL).value else { finding("\(host.name) grants no lease") }
    var stream: Stream?
    while !crowd.isOver {
      let renewal = caller.renew(lease, on: &stream, timeout: .seconds(leaseTTL))
      expect(
        renewal.value == true,
        "a crowd at \(crowd.host.name) costs a lease at \(host.name): \(renewal)\n\(world.summary)")
      caller.wait(atMost: .milliseconds(leaseTTL * 1_000 / 3))
    }
    stream?.cancel()
    caller.disconnect()
  }

  /// Sends small requests without waiting for replies, so that the server has no idle turn.
  private func keepBusy(_ crowd: Crowd) {
    let caller = connect("the drill's busy client", to: crowd.host)
    let request = HealthCheckRequest()
    var open: [Stream] = []
    while !crowd.isOver {
      open.removeAll(where: \.isOver)
      if open.count == 100 { open.removeFirst().cancel() }
      open.append(caller.start("/grpc.health.v1.Health/Check", request, timeout: nil))
      caller.wait(atMost: crowd.writeTime)
    }
    caller.disconnect()
  }

  // MARK: The cluster

  private func connect(_ name: String, to host: ServerHost) -> Caller {
    let caller = Caller(name)
    caller.use(host)
    caller.token = tokens["root"]
    return caller
  }

  private func awaitServers() {
    let caller = Caller("the drill", user: "root")
    var problem: String?
    let isCalm = poll(atMost: .seconds(60), every: .milliseconds(500)) {
      problem = world.servers.lazy.compactMap { Probe(caller, at: $0).problem() }.first
      return problem == nil && world.isUndisturbed(for: .seconds(3))
    }
    expect(isCalm, "the cluster does not serve: \(problem ?? "")\n\(world.summary)")
    caller.disconnect()
  }

  private func addUsers() {
    let users = ["root", Crowd.reader, Crowd.stranger, Crowd.leavingUser]
    for user in users { administer("UserAdd", AuthUserAddRequest(name: user, password: user)) }
    let permission = Permission(permType: .read, key: Keys.all.start, rangeEnd: Keys.all.end)
    administer("RoleAdd", AuthRoleAddRequest(name: Crowd.reader))
    administer("RoleGrantPermission", AuthRoleGrantPermissionRequest(name: Crowd.reader, perm: permission))
    for (user, role) in [("root", "root"), (Crowd.reader, Crowd.reader), (Crowd.leavingUser, Crowd.reader)] {
      administer("UserGrantRole", AuthUserGrantRoleRequest(user: user, role: role))
    }
    administer("AuthEnable", AuthEnableRequest())
    for user in users.reversed() {
      administrator.user = user
      tokens[user] = administrator.logIn(timeout: .seconds(5)).value
      expect(tokens[user] != nil, "the drill cannot log in as \(user)")
    }
    awaitServers()
  }

  private func administer(_ method: String, _ request: some WireMessage) {
    guard world.plan.usesAuthentication else { return }
    let response: AuthEnableResponse? = administrator.insist("Auth/" + method, request)
    expect(response != nil, "the drill's \(method) fails")
  }
}
