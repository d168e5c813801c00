import EtcdBase
import EtcdTLS
import EtcdWire

/// Gives a plain cluster a secret, or bootstraps a secured one, and then replaces the secret. Each step is a rolling restart under faults.
final class SecretDrill {
  private static let closingTime: TimeSpan = .seconds(30)

  private let peerPorts: PeerPortChecker = PeerPortChecker()

  /// Returns when the cluster serves, and root has the password that the other clients expect.
  func bootstrap() {
    if world.plan.securesClients {
      for host in world.members where !host.isWitness { Stranger.watch(host) }
      world.nemesis.interruptSecuring { world.leader }
      setPassword()
    }
    // A member that gets the secret before it has data would close its peer port by itself.
    Ending().expectOneCluster()
    for host in world.members { world.operatorProcess.spawn { self.peerPorts.watch(host) } }
    if world.plan.securesClients { world.clientProcess.spawn { CertificateClient().run() } }
  }

  func play(for span: TimeSpan) {
    let steps = SecretStep.allCases.drop { $0 != world.plan.secrets }.dropFirst()
    let restartTime = TimeSpan(nanoseconds: span.nanoseconds / Int64(steps.count * world.members.count))
    for step in steps {
      roll(out: step, restartTime: restartTime)
      // Otherwise the replacement may begin while the peer port is open.
      if step == .first, chance.oneIn(2) { expectClosed() }
    }
    expectClosed()
    for host in world.members { checkFirstSecret(at: host) }
  }

  private func setPassword() {
    let caller = Caller("the holder of the secret")
    caller.tls = .client(.root, secretPath: JoinPlan.secretPath)
    let request = AuthUserChangePasswordRequest(name: "root", password: "root")
    let isSet = poll(atMost: .seconds(60), every: .milliseconds(500)) {
      caller.insist("Auth/UserChangePassword", request) as AuthUserChangePasswordResponse? != nil
    }
    expect(isSet, "the secret does not act as root in a new cluster:\n\(world.summary)")
    caller.disconnect()
  }

  /// The operator does not wait for a member to recover. Once in between, the faults end, and both kinds of members must form one cluster.
  private func roll(out step: SecretStep, restartTime: TimeSpan) {
    let checkedAfter = chance.below(world.members.count - 1)
    for (number, host) in world.members.shuffled(using: &chance).enumerated() {
      say("\(host.name) gets the secrets: \(step)")
      counts.add("restarts for a secret")
      host.nextSecrets = step
      host.stop()
      world.nemesis.strike(until: now + restartTime)
      if host.secrets != step { host.kill(losesPower: false) }
      if number == checkedAfter { expectOneCluster() }
    }
  }

  private func expectOneCluster() {
    world.nemesis.endFaults()
    Ending().expectOneCluster()
    counts.add("checks for a split cluster")
  }

  private func expectClosed() {
    expectOneCluster()
    expect(
      poll(atMost: Self.closingTime) { peerPorts.areAllClosed },
      "a peer port stays open, although all members have the secret:\n\(world.summary)")
    // The members save their records in the background.
    sleep(.seconds(3))
    peerPorts.isClosedForGood = true
  }

  /// The second secret is the control: it shows that the same requests succeed with the right certificate.
  private func checkFirstSecret(at host: MemberHost) {
    let caller = Caller("the holder of a secret")
    caller.use(host)
    for path in [JoinPlan.secretPath, SecretStep.secondPath] {
      func expectAccess(to port: String, _ isServed: () -> Bool) {
        let isCurrent = path == host.secrets.ownPath
        expect(
          poll(atMost: isCurrent ? .seconds(30) : .zero, every: .seconds(1), until: isServed) == isCurrent,
          "the \(port) port of \(host.name) \(isCurrent ? "refuses the new" : "serves the replaced") secret")
        caller.disconnect()
      }
      caller.port = 2380
      caller.tls = .client(.peer(hosts: []), secretPath: path)
      expectAccess(to: "peer") { caller.fetch("GET", PeerPortChecker.path).status == 200 }
      guard world.plan.securesClients, !host.isWitness, truth.state.access.isEnabled else { continue }
      caller.port = 2379
      caller.tls = .client(.root, secretPath: path)
      expectAccess(to: "client") { caller.readsUnusedKey() }
    }
    counts.add("checks of a replaced secret")
  }
}

extension Caller {
  func readsUnusedKey() -> Bool {
    (call("KV/Range", RangeRequest(key: Keys.unused)).0 as Reply<RangeResponse>).value != nil
  }
}

extension Nemesis {
  /// Crashes the first leaders of a new cluster, or all of its members, while they enable authentication.
  func interruptSecuring(leader: () -> MemberHost?) {
    for _ in 0..<chance.below(4) {
      guard poll(atMost: .seconds(20), every: .milliseconds(1), until: { leader() != nil }) else { return }
      sleep(chance.span(upTo: .milliseconds(chance.among(10, 50, 300))))
      guard let victim = leader() else { continue }
      counts.add("interrupted bootstraps")
      let peers = (victim as? JoiningHost)?.deployment.hosts ?? world.members
      for host in chance.oneIn(3) ? peers : [victim] {
        host.kill(losesPower: chance.oneIn(2), downFor: chance.span(upTo: .seconds(2)))
      }
    }
  }
}
