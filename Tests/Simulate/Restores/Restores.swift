import EtcdBase
import EtcdDisk
import EtcdMVCC
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Operators who restore and recover a serving cluster with `--join`, through `etcdctl` and at any member, while faults go on.
final class Restores {
  /// A member keeps three copies, and the operator deletes none, so that the doctor can report on all of them in the end.
  private static let mostTimelines: Int = 3
  private static let snapshotPath: String = "/var/snapshot.db"

  let timelines: Timelines = Timelines()
  private let plan: JoinPlan
  private let hosts: [MemberHost] = world.members.filter { !$0.isWitness }
  private var isWriting: Bool = true

  init(_ plan: JoinPlan) {
    self.plan = plan
    if plan.target == .name { fabric.groups[JoinPlan.name] = hosts.map(\.machine) }
  }

  func play(until end: Instant) {
    form()
    for host in hosts { world.clientProcess.spawn { self.write(at: host) } }
    sleep(.seconds(1))
    saveSnapshot()
    if hosts.count > 2, chance.oneIn(2) { chance.oneIn(2) ? restoreWithoutOneMember() : restoreAtPartition() }
    if hosts.count > 1, timelines.all.count == 1, chance.oneIn(3) { restoreOnSlowDisk() }
    let end = max(end, now + .seconds(30))
    world.operatorProcess.spawn { world.nemesis.strike(until: end) }
    let second = chance.oneIn(4) ? world.operatorProcess.spawn { self.operate(until: end) } : nil
    operate(until: end)
    second?.join()
    world.nemesis.heal()
    checkEnd()
  }

  private func form() {
    let stranger = Etcdctl(["cluster", "init"], at: hosts[0], hasSecret: false, patience: .seconds(10))
    expect(!stranger.contains("is running"), "a stranger has bootstrapped the cluster: \(stranger.text)")
    poll(atMost: .seconds(60), every: .seconds(1)) {
      Etcdctl(["cluster", "init"], at: hosts[0], patience: .seconds(10)).code == 0
    }
    expect(poll(atMost: .seconds(60)) { commonHistory != nil }, "the cluster does not form:\n\(world.summary)")
    guard let witness = world.members.first(where: \.isWitness) else { return }
    let isAdded = poll(atMost: .seconds(60), every: .seconds(1)) {
      Etcdctl(["member", "add", witness.name, "--witness", "--peer-urls", witness.peerURL], at: hosts[0]).code
        == 0
    }
    expect(isAdded, "the witness cannot be added")
    witness.founders = nil
    witness.start()
    poll(atMost: .seconds(20)) { witness.replica?.node.lead ?? 0 != 0 }
  }

  private func saveSnapshot() {
    let caller = Caller("the operator")
    caller.use(hosts[0])
    var file: Bytes?
    // The member may be restarting.
    poll(atMost: .seconds(30), every: .seconds(1)) {
      file = caller.saveSnapshot()
      return file != nil
    }
    guard let file else { finding("no snapshot can be saved") }
    MemoryDisk(world.operatorProcess.machine.drive.content).put(Self.snapshotPath, file)
  }

  /// Set while all machines are voters of one timeline that has a leader.
  private var commonHistory: History? {
    guard let leader = hosts.first(where: \.isLeader)?.replica, let history = leader.history.current else {
      return nil
    }
    let voters = leader.releases.dataVoters.map(\.rawValue)
    let isWhole = hosts.allSatisfy {
      $0.replica?.history.current?.name == history.name && voters.contains($0.id ?? 0)
    }
    return isWhole && voters.count == hosts.count ? history : nil
  }

  private func write(at host: MemberHost) {
    let caller = Caller("the writer at \(host.name)")
    caller.use(host)
    while isWriting {
      caller.wait(atMost: chance.span(upTo: .milliseconds(400)))
      guard let replica = host.replica, let history = replica.history.current else { continue }
      let sentAt = now
      let (reply, _): (Reply<PutResponse>, _) = caller.call(
        "KV/Put", PutRequest(key: Keys.random()), timeout: .seconds(1))
      // Otherwise a later program may have replied.
      guard let revision = reply.value?.header?.revision, host.replica == nil || host.replica === replica else {
        continue
      }
      timelines.acknowledged(revision, in: history, sentAt: sentAt)
    }
  }

  // MARK: The operator

  private func operate(until end: Instant) {
    while now < end {
      sleep(chance.span(upTo: .seconds(8)))
      guard timelines.all.count < Self.mostTimelines, let host = chance.pick(hosts) else { continue }
      if plan.losesVolumes, chance.oneIn(3) { loseVolumes() }
      let copy = chance.pick(copies(of: host))
      switch chance.below(5) {
      case 0, 1:
        if chance.oneIn(2), !world.nemesis.isHealed { isolate(host) }
        run(["recover"], at: host)
      case 2 where copy != nil: run(["restore", "--set-aside=\(copy ?? "")"], at: host)
      default: run(["restore", Self.snapshotPath], at: host)
      }
    }
  }

  private func copies(of host: MemberHost) -> [String] {
    ((try? MemoryDisk(host.machine.drive.content).names(in: host.directory.path)) ?? []).filter {
      $0.hasPrefix(DataDirectory.removedPrefix)
    }.sorted()
  }

  private func loseVolumes() {
    guard let history = commonHistory, history.name == timelines.all.last?.history.name else { return }
    let victims = hosts.shuffled(using: &chance).prefix(chance.below(hosts.count))
    say("\(victims.map(\.name)) lose their volumes")
    for host in victims {
      counts.add("lost volumes")
      timelines.noteLostVolume()
      host.kill(losesPower: true)
      host.machine.drive.content = DiskContent(directories: ["/var"])
    }
  }

  /// Makes the majority look lost, although it keeps running.
  private func isolate(_ host: MemberHost) {
    let cut = world.nemesis.both(.blackHole, [host.machine], world.members.map(\.machine), port: 2380)
    world.nemesis.later(.seconds(15) + chance.span(upTo: .seconds(15)), fabric.impair(cut))
    sleep(.seconds(8))
  }

  /// Shows the plan and confirms it, while the command or a member may be killed or cut off.
  @discardableResult
  private func run(_ words: [String], at host: MemberHost, isDisturbed: Bool = true) -> Etcdctl? {
    var shown = Etcdctl(["cluster"] + words, at: host)
    if shown.contains("--force"), shown.confirmation == nil, plan.usesForce {
      timelines.isForced = true
      shown = Etcdctl(["cluster"] + words + ["--force"], at: host)
    }
    guard let confirmation = shown.confirmation, confirmation[1] == words[0] else {
      counts.add("refused plans")
      return nil
    }
    // See docs/guarantees.md: nothing can tell this member from the first one of a new cluster.
    if plan.target == .chain, host === hosts.first, shown.contains("\(host.name); no data"),
      confirmation.contains("--replace-history=none")
    {
      timelines.isForced = true
    }
    let isStruck = isDisturbed && !world.nemesis.isHealed && chance.oneIn(2)
    if isStruck { world.operatorProcess.spawn { self.disturb(host) } }
    let before = timelines.all.count
    let result = Etcdctl(
      confirmation + ["--wait=30s"], at: host,
      patience: isStruck && chance.oneIn(4) ? chance.span(upTo: .seconds(3)) : .seconds(90))
    counts.add(result.code == 0 ? "completed \(words[0]) commands" : "failed \(words[0]) commands")
    expect(
      result.code != 0 || timelines.all.count > before || result.contains("already made the switch"),
      "the command reports a success without a new timeline")
    let histories = confirmation.compactMap {
      $0.hasPrefix("--replace-history=") ? $0.drop { $0 != "=" }.dropFirst() : nil
    }
    for name in histories.flatMap({ $0.split(separator: ",") }).map(String.init) {
      for line in result.lines where line.first == "Given" {
        timelines.noteGivenUp(through: Etcdctl.number(after: "revision", in: line) ?? 0, in: name)
      }
    }
    return result
  }

  /// Strikes shortly after a member has stopped for the command, because random faults would mostly miss that second.
  private func disturb(_ coordinator: MemberHost) {
    guard let trigger = chance.pick(hosts), trigger.replica != nil,
      poll(atMost: .seconds(5), every: .milliseconds(5), until: { trigger.replica == nil })
    else { return }
    sleep(chance.span(upTo: .milliseconds(chance.among(10, 300, 1_500))))
    guard !world.nemesis.isHealed else { return }
    counts.add("disturbed commands")
    let others = hosts.filter { $0 !== coordinator }
    if chance.oneIn(2) {
      let side = [coordinator] + others.filter { _ in chance.oneIn(4) }
      let rest = world.members.filter { host in !side.contains { $0 === host } }
      let cut = world.nemesis.both(.blackHole, side.map(\.machine), rest.map(\.machine))
      world.nemesis.later(within: .seconds(40), fabric.impair(cut))
    }
    for host in chance.among([], [coordinator], others, hosts) {
      host.kill(losesPower: chance.oneIn(2), downFor: chance.span(upTo: .seconds(3)))
    }
  }

  // MARK: Checks

  /// The name does not resolve, and one member has lost its peers. Both the restore and the proxies must get by.
  private func restoreWithoutOneMember() {
    guard let outcast = hosts.last(where: { !$0.isLeader }), let host = hosts.first(where: { $0 !== outcast })
    else { return }
    fabric.groups = [:]
    let reconnect = fabric.impair(
      world.nemesis.both(.blackHole, [outcast.machine], hosts.map(\.machine), port: 2380))
    sleep(.seconds(10))
    let result = run(["restore", Self.snapshotPath], at: host, isDisturbed: false)
    expect(result?.code == 0, "a majority cannot be restored: \(result?.text ?? "the plan is refused")")
    let hasGrown = poll(atMost: .seconds(40)) { host.replica?.releases.dataVoters.count == hosts.count - 1 }
    expect(hasGrown, "the stopped members do not join the restored one:\n\(world.summary)")
    expectProxiesToFollow(timelines.all.last?.history)
    reconnect()
    if plan.target == .name { fabric.groups[JoinPlan.name] = hosts.map(\.machine) }
  }

  /// The coordinator loses its peers before they have stopped, or just after it has begun the new timeline, and then they restart.
  private func restoreAtPartition() {
    let coordinator = hosts[0]
    let isEarly = chance.oneIn(2)
    let before = timelines.all.count
    let partition = world.operatorProcess.spawn { [self] in
      let isDue = poll(atMost: .seconds(30), every: .milliseconds(1)) {
        isEarly ? coordinator.replica == nil : timelines.all.count > before
      }
      guard isDue else { return }
      let reconnect = fabric.impair(
        world.nemesis.both(.blackHole, [coordinator.machine], world.members.map(\.machine), port: 2380))
      for host in hosts.dropFirst() where !isEarly { host.kill(losesPower: false, downFor: .zero) }
      sleep(.seconds(25))
      reconnect()
    }
    run(["restore", Self.snapshotPath], at: coordinator, isDisturbed: false)
    partition.join()
  }

  /// The coordinator crashes as soon as another member has joined it, while its disk is behind with the files that it saves in the background.
  private func restoreOnSlowDisk() {
    let coordinator = hosts[0]
    let former = hosts.compactMap(\.id)
    func isRenewed(_ host: MemberHost) -> Bool {
      host.replica.map { !former.contains($0.id.rawValue) } ?? false
    }
    let crash = world.operatorProcess.spawn { [self] in
      guard poll(atMost: .seconds(30), every: .milliseconds(1), until: { isRenewed(coordinator) }) else {
        return
      }
      coordinator.machine.drive.slowness = Int64(20 + chance.below(300))
      poll(atMost: .seconds(60), every: .milliseconds(5)) { hosts.dropFirst().contains(where: isRenewed) }
      coordinator.kill(losesPower: chance.oneIn(2), downFor: .seconds(1))
      coordinator.machine.drive.slowness = 1
    }
    run(["restore", Self.snapshotPath], at: coordinator, isDisturbed: false)
    crash.join()
    expect(
      poll(atMost: .seconds(90)) { commonHistory != nil },
      "the restored cluster does not form after a crash:\n\(world.summary)")
  }

  private func expectProxiesToFollow(_ history: History?) {
    let caller = Caller("the check of the proxies")
    for proxy in world.proxies {
      caller.use(proxy)
      let follows = poll(atMost: .seconds(60), every: .seconds(1)) {
        let (reply, _): (Reply<RangeResponse>, _) = caller.call("KV/Range", RangeRequest(key: Keys.random()))
        return reply.value?.header.map { $0.revision >= history?.firstRevision ?? .max && $0.staleSeconds == 0 }
          ?? false
      }
      expect(follows, "\(proxy.name) does not follow the new timeline:\n\(world.summary)")
    }
  }

  /// Unless volumes were lost or a command was forced, the cluster must become whole again without an operator.
  private func checkEnd() {
    var isWhole: Bool { poll(atMost: .seconds(90)) { commonHistory != nil } }
    let mayNeedHelp = timelines.isForced || timelines.all.contains(where: \.hasLostVolume)
    if !isWhole, mayNeedHelp {
      counts.add("unfinished runs")
      return
    }
    sleep(.seconds(10))
    guard isWhole, let history = commonHistory else {
      finding("there is no whole cluster in the end:\n\(world.summary)")
    }
    isWriting = false
    let doctor = Etcdctl(["doctor"], at: hosts[0])
    let reported = doctor.text.split(separator: " holds ").dropFirst().compactMap {
      rest -> ClosedRange<Int64>? in
      let numbers = rest.split(whereSeparator: \.isWhitespace).prefix(4).compactMap { Int64($0) }
      return numbers.first.map { $0...numbers[numbers.count - 1] }
    }
    timelines.checkLosses(beside: history, reported: reported)
    if let witness = world.members.first(where: \.isWitness), history.origin != .bootstrapped, !mayNeedHelp {
      expect(
        doctor.contains("witness \(witness.name)"), "the doctor does not miss the witness:\n\(doctor.text)")
    }
    for proxy in world.proxies { proxy.restartIfOutdated() }
    expectProxiesToFollow(history)
  }
}
