import EtcdBase
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdTLS
import EtcdWire

/// The machines under one `--join` name, with their DNS and one client, as in a Kubernetes namespace. All deployments of a run have the same
/// flags, member names and secret.
final class Deployment {
  struct Flags {
    let initialSize: Int = chance.among(2, 3, 3, 3)
    /// `--join` lists the host names of the first machines, instead of one name for all.
    let usesList: Bool
    let isManual: Bool = chance.oneIn(5)
  }

  let name: String
  let flags: Flags
  let checker: MembershipChecker
  /// In the order of their DNS records.
  private(set) var hosts: [JoiningHost] = []
  private var hostCount: Int = 0

  init(_ name: String, _ flags: Flags) {
    self.name = name
    self.flags = flags
    checker = MembershipChecker(size: flags.initialSize)
    world.clientProcess.spawn { [self] in write() }
    world.operatorProcess.spawn { [self] in
      while true {
        for host in hosts { checker.inspect(host) }
        sleep(.milliseconds(100))
      }
    }
  }

  var leader: JoiningHost? {
    hosts.filter(\.isLeader).max { $0.replica?.node.term ?? 0 < $1.replica?.node.term ?? 0 }
  }
  var voters: [JoiningHost] { hosts.filter(\.isDataVoter) }
  var followers: [JoiningHost] { voters.filter { !$0.isLeader }.shuffled(using: &chance) }

  // MARK: Machines

  func addHost(named memberName: String? = nil) -> JoiningHost {
    let host = JoiningHost(memberName ?? "m\(hostCount)", in: self)
    hostCount += 1
    hosts.append(host)
    world.add(host)
    if world.plan.securesClients { Stranger.watch(host) }
    return host
  }

  func discard(_ discarded: [JoiningHost]) {
    for host in discarded { host.switchOff() }
    hosts.removeAll { host in discarded.contains { $0 === host } }
  }

  // MARK: DNS

  var joinText: String {
    flags.usesList
      ? (0..<flags.initialSize).map { "http://host\($0):2380" }.joined(separator: ",") : JoinPlan.name + ":2380"
  }

  func addresses(of name: String, for asker: JoiningHost) -> [Bytes] {
    let records = (asker.staleRecords ?? hosts.map(\.machine.ip)).enumerated()
    return records.filter { name == JoinPlan.name || name == "host\($0.offset)" }.map(\.element)
      .filter { !asker.hiddenRecords.contains($0) }
  }

  /// Most machines keep their present answer.
  func freezeDNS() {
    counts.add("stale answers")
    for host in hosts where !chance.oneIn(5) { host.staleRecords = hosts.map(\.machine.ip) }
  }

  func repairDNS() {
    say("the DNS of \(name) is correct")
    for host in hosts {
      host.staleRecords = nil
      host.hiddenRecords = []
    }
  }

  // MARK: The client

  /// It changes when a deployment is added, so that copies of the volumes do not have it already.
  func key(among deploymentCount: Int) -> Bytes { "\(name) of \(deploymentCount)".bytes }

  private func write() {
    let caller = Caller("the client of \(name)")
    if world.plan.securesClients { caller.tls = .client(.root, secretPath: JoinPlan.secretPath) }
    var revisions: [String: Int64] = [:]
    while true {
      caller.wait(atMost: chance.span(upTo: .seconds(1)))
      guard let host = leader, let replica = host.replica, let history = replica.history.current?.name else {
        continue
      }
      caller.use(host)
      let request = PutRequest(key: key(among: world.joins?.deployments.count ?? 0))
      let (reply, _): (Reply<PutResponse>, _) = caller.call("KV/Put", request, timeout: .seconds(1))
      guard let revision = reply.value?.header?.revision, host.replica === replica else {
        caller.disconnect()
        continue
      }
      counts.add("checked writes")
      let former = revisions.updateValue(revision, forKey: history) ?? 0
      expect(revision > former, "\(host.name) acknowledges revision \(revision) after \(former)")
    }
  }

  // MARK: Liveness

  /// Waits until the cluster has its size and the right addresses, and every other machine is an empty standby.
  func settle(after cause: String) {
    say("\(name) settles after \(cause)")
    let limit = MembershipChecker.replaceAfter + .seconds(60)
    expect(
      poll(atMost: limit, every: .milliseconds(200)) { isSettled },
      "\(name) has not settled after \(cause):\n\(world.summary)")
    checker.sizes = checker.size...checker.size
  }

  private var isSettled: Bool {
    guard let leader = leader?.replica, let history = leader.history.current?.name,
      history == checker.histories.last
    else { return false }
    let members = leader.stateMachine.membership.members
    let holders = hosts.filter(\.hasData)
    let isEachRunning = members.allSatisfy { member in
      holders.contains { host in
        host.replica?.id == member.id && host.replica?.history.current?.name == history
          && host.replica?.node.lead == leader.id.rawValue && host.isDataVoter != member.isLearner
          && member.peerURLs == [host.peerURL] && !member.clientURLs.isEmpty
      }
    }
    return isEachRunning && holders.count == members.count && members.count { !$0.isLearner } == checker.size
  }
}
