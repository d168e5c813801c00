import EtcdBase
import EtcdPlatform
import EtcdWire

/// A user logs in through a mirror with `--cache-credentials` and stays idle, the administrator changes something, and the proxy loses the
/// cluster. The run has no other fault, so the manual determines every result.
struct CredentialDrill {
  private enum Change: CaseIterable { case otherUser, permission, password, deletion }

  private static let name: String = "drill"
  /// One review, and the calls that follow it.
  private static let updateTime: TimeSpan = .seconds(8)

  private let proxy: ProxyHost
  private let change: Change = chance.pick(Change.allCases) ?? .otherUser
  private let administrator: Caller = Caller("the drill's administrator", user: "root")
  /// Nothing changes for root, so its login shows that the proxy has noticed the outage.
  private let control: Caller = Caller("the drill's control", user: "root")
  private let user: Caller = Caller("the drill's user", user: name)

  init?() {
    let candidates = world.proxies.filter {
      let options = $0.plan.options
      return options["cache-credentials"] != nil && options["stale"] == "3600s"
        && options["mirror-user"] == "root:root" && options["mirror-max-bytes"] == nil
        && $0.plan.upstream == nil
        && !$0.traits.isIsolated && !$0.traits.limitsResponses && $0.machine.wallError == .zero
    }
    guard let proxy = chance.pick(candidates), let leader = world.leader, truth.state.access.isEnabled,
      world.plan.knobs[.watchResponseBytes] == nil
    else { return nil }
    self.proxy = proxy
    administrator.use(leader)
    control.use(proxy)
    user.use(proxy)
  }

  func run() {
    say("a credential drill begins at \(proxy.name): \(change)")
    addUser()
    expect(control.authenticate() && user.authenticate(), "the drill cannot log in at \(proxy.name)")
    sleep(Self.updateTime)
    applyChange()
    // After the longer time, a record that is not confirmed again has expired.
    sleep(chance.among(Self.updateTime, Truth.savedUserLifetime + Self.updateTime))
    let reconnect = fabric.impair(world.nemesis.both(.blackHole, [proxy.machine], world.members.map(\.machine)))
    world.noteDisturbance()
    if chance.oneIn(2), !proxy.traits.ordersReads { restart() }
    expectSoon("log in during the outage") { control.authenticate() }
    checkUser()
    reconnect()
    world.noteDisturbance()
    expectSoon("refuse its own token after the outage") { read(0, as: control).failure?.needsToken == true }
    expectSoon("pass a login on again") { control.authenticate() && control.token?.isOffline == false }
    for caller in [administrator, control, user] { caller.disconnect() }
    counts.add("credential drills")
  }

  private func addUser() {
    send("UserAdd", AuthUserAddRequest(name: Self.name, password: Self.name))
    send("RoleAdd", AuthRoleAddRequest(name: Self.name))
    for (number, kind) in [(0, Permission.Kind.read), (1, .write)] {
      send(
        "RoleGrantPermission",
        AuthRoleGrantPermissionRequest(name: Self.name, perm: Permission(permType: kind, key: Keys.key(number)))
      )
    }
    send("UserGrantRole", AuthUserGrantRoleRequest(user: Self.name, role: Self.name))
  }

  private func applyChange() {
    switch change {
    case .otherUser: send("UserAdd", AuthUserAddRequest(name: "other", password: "other"))
    case .permission: send("UserRevokeRole", AuthUserRevokeRoleRequest(name: Self.name, role: Self.name))
    case .password: send("UserChangePassword", AuthUserChangePasswordRequest(name: Self.name, password: "new"))
    case .deletion: send("UserDelete", AuthUserDeleteRequest(name: Self.name))
    }
  }

  private func restart() {
    if chance.oneIn(2) { proxy.stop() } else { proxy.kill(losesPower: chance.oneIn(2)) }
    poll(atMost: .seconds(30)) { proxy.process == nil }
  }

  private func checkUser() {
    // Its connection may be to the proxy's former process.
    user.disconnect()
    let isKnown = change == .otherUser || change == .permission
    expect(user.authenticate() == isKnown, "\(proxy.name) misjudges a login after the change '\(change)'")
    guard isKnown else { return }
    for number in 0...1 {
      let expected = number == 0 && change == .otherUser ? nil : Failure.permissionDenied
      let found = read(number, as: user).failure?.message
      expect(found == expected, "\(proxy.name) answers a read of key \(number) with \(found ?? "its value")")
    }
  }

  private func read(_ number: Int, as caller: Caller) -> Reply<TxnResponse> {
    caller.run(TxnRequest(only: .requestRange(RangeRequest(key: Keys.key(number)))))
  }

  private func send(_ method: String, _ request: some WireMessage) {
    let response: AuthEnableResponse? = administrator.insist("Auth/" + method, request)
    expect(response != nil, "the drill's \(method) fails")
  }

  private func expectSoon(_ goal: String, _ isDone: () -> Bool) {
    expect(
      poll(atMost: .seconds(60), every: .milliseconds(500), until: isDone),
      "\(proxy.name) does not \(goal):\n\(proxy.lines.joined(separator: "\n"))")
  }
}
