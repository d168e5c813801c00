import EtcdBase
import EtcdPlatform
import EtcdRaft
import EtcdReplica
import EtcdWire

/// Takes one or two mirrors with `--stale` into an outage, under continuous writes. The run has no other fault, so the manual determines
/// every result.
///
/// Users log in, the mirrors restart, unrelated users change, and a stranger tries a wrong password. Then one client loses its access, and
/// the outage begins, at once or later. All other clients must keep reading. `truth` checks that this client gets no newer value.
final class CredentialDrill {
  private enum Loss: CaseIterable {
    case role, permission, password, user
    /// Authentication is enabled, and the client is anonymous.
    case anonymity
  }

  /// It keeps reading with one token, at both mirrors.
  private static let running: String = "running"
  /// It logs in at both mirrors before they restart, and sends nothing more until the outage.
  private static let idle: String = "idle"
  /// It logs in only at the first of two mirrors.
  private static let local: String = "local"
  /// It keeps reading until it loses its access.
  private static let leaving: String = "leaving"
  /// A mirror has saved a login, or noticed a change of users, after this time.
  private static let updateTime: TimeSpan = .seconds(6)

  private let mirrors: [MirrorClient]
  private let cachesCredentials: Bool
  private let loss: Loss = chance.pick(Loss.allCases) ?? .user
  /// The outage begins before a mirror can be expected to know of the loss.
  private let isAbrupt: Bool = chance.oneIn(2)
  private let administrator: Caller = Caller("the drill's administrator", user: "root") { $0 is MemberHost }
  private var tokens: [String: Token] = [:]
  private var isWriting: Bool = true
  private var isWriterPaused: Bool = false
  /// When the last round of reads on the healthy cluster began.
  private var servedAt: Instant = now

  init?() {
    let suitable = world.proxies.filter(Self.isSuitable)
    let caching = suitable.filter(\.traits.cachesCredentials)
    guard !suitable.isEmpty, let leader = world.leader, world.plan.knobs[.watchResponseBytes] == nil else {
      return nil
    }
    cachesCredentials = !caching.isEmpty
    mirrors = (cachesCredentials ? caching : suitable).prefix(2).map(MirrorClient.init)
    administrator.use(leader)
  }

  private static func isSuitable(_ proxy: ProxyHost) -> Bool {
    let options = proxy.plan.options
    return options["stale"] == "3600s" && options["mirror-user"] == "root:root"
      && options["mirror-max-bytes"] == nil && proxy.plan.upstream == nil && !proxy.traits.isIsolated
      && !proxy.traits.limitsResponses && !proxy.traits.ordersReads && proxy.machine.wallError == .zero
  }

  func run() {
    say("a credential drill begins at \(mirrors.map(\.name)): \(loss), \(isAbrupt ? "abrupt" : "gradual")")
    let startedAt = now
    addUsers()
    let writer = world.operatorProcess.spawn(keepWriting)
    if loss == .anonymity { prepareAnonymousClient() } else { prepareUsers() }
    let neighbor = chance.oneIn(3) ? nil : Neighbor(of: mirrors[0].proxy)
    if neighbor != nil {
      // Events would show the mirror that the cluster is there.
      isWriterPaused = true
      readWhileRefused(for: .seconds(5))
      isWriterPaused = false
    }
    let lostAt = endAccess()
    if neighbor != nil {
      let revision = truth.state.revision
      // A mirror caches permissions for less than a second.
      sleep(.milliseconds(1_500))
      readWhileRefused(for: .seconds(5), accessEndedBy: revision)
    }
    neighbor?.stop()
    // A caller answers no pings between its requests, so the idle second mirror may have closed the connection.
    if neighbor != nil { mirrors.dropFirst().first?.disconnect() }
    // The members release the neighbor's streams meanwhile.
    if neighbor != nil, !isAbrupt { sleep(.seconds(1)) }
    if !isAbrupt, loss != .anonymity { keepReading(as: [Self.running], for: Self.updateTime + .seconds(2)) }
    let outage = Outage()
    isWriting = false
    // A member that installs a snapshot can no longer tell a restarted mirror that a password is unchanged.
    let hasSnapshot = world.members.contains { $0.storeReplacedAt >= startedAt }
    let couldRead = loss != .anonymity && (neighbor == nil || !isAbrupt) && !hasSnapshot
    let token = check(outage, lostAt: lostAt, expectsReads: couldRead)
    outage.end()
    checkRecovery(from: token)
    writer.join()
    administrator.disconnect()
    for mirror in mirrors { mirror.disconnect() }
    counts.add(mirrors.count == 2 ? "credential drills of a pair" : "credential drills")
  }

  // MARK: The healthy cluster

  private func addUsers() {
    let access = truth.state.access
    if access.users["root"] == nil { send("UserAdd", AuthUserAddRequest(name: "root", password: "root")) }
    if !access.isRoot("root") { send("UserGrantRole", AuthUserGrantRoleRequest(user: "root", role: "root")) }
    for user in [Self.running, Self.idle, Self.local, Self.leaving] { addUser(user) }
    if !access.isEnabled { send("AuthEnable", AuthEnableRequest()) }
  }

  /// The user may read key 0, and only write key 1.
  private func addUser(_ name: String) {
    send("UserAdd", AuthUserAddRequest(name: name, password: name))
    send("RoleAdd", AuthRoleAddRequest(name: name))
    for (number, kind) in [(0, Permission.Kind.read), (1, .write)] {
      let permission = Permission(permType: kind, key: Keys.key(number))
      send("RoleGrantPermission", AuthRoleGrantPermissionRequest(name: name, perm: permission))
    }
    send("UserGrantRole", AuthUserGrantRoleRequest(user: name, role: name))
  }

  private func prepareUsers() {
    let readers = [Self.running, Self.leaving]
    for mirror in mirrors {
      for user in [Self.idle] + readers { logIn(as: user, at: mirror) }
    }
    if mirrors.count == 2 { logIn(as: Self.local, at: mirrors[0]) }
    keepReading(as: readers, for: Self.updateTime)
    for mirror in mirrors where !chance.oneIn(4) {
      mirror.restart()
      mirror.expectSoon("serve after a restart") { mirror.read(with: nil).failure?.needsToken == true }
    }
    addUser("other")
    send("UserRevokeRole", AuthUserRevokeRoleRequest(name: "other", role: "other"))
    send("RoleDelete", AuthRoleDeleteRequest(role: "other"))
    for mirror in mirrors { tryWrongPassword(at: mirror) }
    keepReading(as: readers, for: Self.updateTime)
  }

  private func prepareAnonymousClient() {
    send("AuthDisable", AuthDisableRequest())
    keepReading(as: [Self.leaving], for: Self.updateTime)
  }

  /// Returns the last revision that the client may see.
  private func endAccess() -> Int64 {
    let name = Self.leaving
    let revision = truth.state.revision
    switch loss {
    case .role: send("UserRevokeRole", AuthUserRevokeRoleRequest(name: name, role: name))
    case .permission:
      send("RoleRevokePermission", AuthRoleRevokePermissionRequest(role: name, key: Keys.key(0)))
    case .password:
      truth.usersWithOtherPassword.insert(name)
      send("UserChangePassword", AuthUserChangePasswordRequest(name: name, password: "new"))
    case .user: send("UserDelete", AuthUserDeleteRequest(name: name))
    case .anonymity: send("AuthEnable", AuthEnableRequest())
    }
    write(with: administrator)
    // The value may or may not reach the mirrors before their next check of permissions.
    sleep(chance.span(upTo: .milliseconds(chance.among(10, 50, 300))))
    return revision
  }

  private func keepWriting() {
    let caller = Caller("the drill's writer", user: "root") { $0 is MemberHost }
    caller.use(administrator.endpoint)
    while isWriting {
      if !isWriterPaused { write(with: caller) }
      caller.wait(atMost: chance.span(upTo: .milliseconds(120)))
    }
    caller.disconnect()
  }

  private func write(with caller: Caller) {
    let put = { TxnRequest(only: .requestPut(PutRequest(key: Keys.key(0), value: Values.next(padding: 0)))) }
    if caller.run(put()).failure?.needsToken == true, caller.authenticate() { caller.run(put()) }
  }

  private func keepReading(as users: [String], for span: TimeSpan) {
    let end = now + span
    while now < end {
      sleep(.milliseconds(300))
      servedAt = now
      for mirror in mirrors {
        for user in users { read(as: user, at: mirror) }
      }
    }
  }

  private func read(as user: String, at mirror: MirrorClient) {
    let term = leaderTerm
    var reply = mirror.read(with: tokens[user])
    // A mirror must not refuse a token that the members accept.
    if reply.failure?.needsToken == true, let token = tokens[user], world.plan.usesJWT || mayBeLost(token) {
      logIn(as: user, at: mirror)
      reply = mirror.read(with: tokens[user])
    }
    mirror.expect(
      reply.value?.header?.staleSeconds == 0 || leaderTerm != term,
      "answers a read of \(user) on the healthy cluster with \(reply.failure?.description ?? "stale data")")
  }

  private func logIn(as user: String, at mirror: MirrorClient) {
    let term = leaderTerm
    let reply = mirror.logIn(as: user)
    tokens[user] = reply.value
    guard let failure = reply.failure else { return }
    mirror.expect(leaderTerm != term, "fails a login of \(user) on the healthy cluster: \(failure)")
    logIn(as: user, at: mirror)
  }

  private func tryWrongPassword(at mirror: MirrorClient) {
    mirror.expect(mirror.logIn(as: Self.idle, password: "wrong").value == nil, "accepts a wrong password")
  }

  /// The members refuse the first mirror. Its clients' reads may fail, but there is no outage.
  private func readWhileRefused(for span: TimeSpan, accessEndedBy revision: Int64 = .max) {
    let mirror = mirrors[0]
    poll(atMost: span, every: .milliseconds(500)) {
      for user in [Self.running, Self.leaving] {
        let reply = mirror.read(with: tokens[user], isSerializable: chance.oneIn(2), timeout: .seconds(2))
        mirror.expect(
          user != Self.leaving || reply.value?.header?.revision ?? 0 <= revision,
          "serves a new value to a client that has lost its access")
        mirror.expect(reply.value?.header?.staleSeconds ?? 0 == 0, "takes a member's limit for an outage")
        if reply.failure?.message.contains("too many requests") == true { counts.add("reads above a limit") }
      }
      return false
    }
  }

  // MARK: The outage

  /// Returns a token that a mirror has issued, if there is one.
  private func check(_ outage: Outage, lostAt: Int64, expectsReads: Bool) -> Token? {
    let token = expectsReads ? dependableToken : nil
    let first = mirrors[0].read(with: tokens[Self.running], timeout: outage.answerTime)
    mirrors[0].expect(
      first.failure?.cause != .gaveUp, "does not answer within \(outage.answerTime.text) when an outage begins")
    mirrors[0].expect(token == nil || first.value != nil, "fails a read when an outage begins: \(first)")
    // That read may have overtaken the fault.
    sleep(outage.answerTime)
    var issued: [Token] = []
    for mirror in mirrors {
      world.noteDisturbance()
      if let token { expectRead(with: token, at: mirror) }
      if expectsReads, cachesCredentials { issued += checkLogins(at: mirror) }
      tryLostAccess(from: lostAt, at: mirror)
    }
    guard cachesCredentials else { return nil }
    if let mirror = chance.pick(mirrors), !chance.oneIn(4) {
      mirror.restart()
      if let token { expectRead(with: token, at: mirror) }
      if expectsReads { issued += checkLogins(at: mirror) }
      tryLostAccess(from: lostAt, at: mirror)
    }
    for mirror in mirrors {
      world.noteDisturbance()
      for token in issued { expectRead(with: token, at: mirror) }
      for token in issued.prefix(2) { tryAltered(token, at: mirror) }
    }
    guard expectsReads else { return nil }
    let unknown = mirrors[mirrors.count - 1]
    let refusal = unknown.logIn(as: Self.local, timeout: .seconds(5)).failure
    unknown.expect(
      refusal?.cause == .status(14), "answers an unknown user with \(refusal?.description ?? "a token")")
    return issued.first
  }

  /// The running client's token, unless a member may have refused it, or the mirrors may not have saved it yet.
  private var dependableToken: Token? {
    guard let token = tokens[Self.running], !mayBeLost(token), now - token.requestedAt > Self.updateTime,
      !(world.plan.usesJWT && isAbrupt)
    else { return nil }
    return token
  }

  private func checkLogins(at mirror: MirrorClient) -> [Token] {
    tryWrongPassword(at: mirror)
    return [Self.idle, Self.running].map { user in
      let reply = mirror.logIn(as: user)
      guard let token = reply.value else { finding("\(mirror.name) fails a login of \(user): \(reply)") }
      let refusal = mirror.read(key: 1, with: token).failure
      mirror.expect(
        refusal?.message == Failure.permissionDenied,
        "answers a read without the permission with \(refusal?.description ?? "the value")")
      return token
    }
  }

  private func expectRead(with token: Token, at mirror: MirrorClient) {
    let client = "\(token.user) with \(token.isOffline ? "a mirror's" : "a member's") token"
    let reply = mirror.read(with: token)
    mirror.expect(reply.value != nil, "fails a read of \(client) in the outage: \(reply)")
    let shown = reply.value?.header?.revision ?? 0
    let due = truth.steps[truth.index(at: servedAt - Truth.outageLag.withDrift)].state.revision
    mirror.expect(shown >= due, "shows revision \(shown) in the outage, but has had \(due) for five seconds")
    guard chance.oneIn(3) else { return }
    mirror.expect(mirror.watch(from: shown + 1, with: token), "serves no watch of \(client) in the outage")
  }

  private func tryLostAccess(from revision: Int64, at mirror: MirrorClient) {
    var candidates = [tokens[Self.leaving]]
    if loss != .anonymity, let token = mirror.logIn(as: Self.leaving).value { candidates.append(token) }
    for token in candidates {
      world.noteDisturbance()
      if mirror.read(with: token).value != nil { counts.add("reads after a loss of access") }
      mirror.watch(from: revision, with: token)
    }
  }

  private func tryAltered(_ token: Token, at mirror: MirrorClient) {
    var bytes = token.text.bytes
    // The last character of Base64 can have unused bits.
    let place = chance.below(bytes.count - 1)
    bytes[place] = bytes[place] == UInt8(ascii: "0") ? UInt8(ascii: "1") : UInt8(ascii: "0")
    var altered = token
    altered.text = String(utf8: bytes)
    mirror.expect(mirror.read(with: altered).value == nil, "accepts a token that no mirror has issued")
  }

  private func checkRecovery(from token: Token?) {
    for mirror in mirrors {
      mirror.expectSoon("pass a login on after the outage") {
        mirror.logIn(as: Self.running).value?.isOffline == false
      }
      guard let token else { continue }
      mirror.expectSoon("refuse a mirror's token after the outage") {
        mirror.read(with: token).failure?.needsToken == true
      }
    }
  }

  // MARK: The cluster

  /// A request may fail if a leader transfers its leadership meanwhile.
  private var leaderTerm: UInt64? { world.leader?.replica?.node.term }

  private func mayBeLost(_ token: Token) -> Bool { world.mayHaveLostToken(issuedAfter: token.requestedAt) }

  private func send(_ method: String, _ request: some WireMessage) {
    let response: AuthEnableResponse? = administrator.insist("Auth/" + method, request)
    expect(response != nil, "the drill's \(method) fails")
  }
}
