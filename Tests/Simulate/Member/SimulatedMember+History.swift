import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine

// Carries statements between members, and does what their `HistoryKeeper` asks for.

/// What a process has exchanged with its peers and saved.
struct HistoryState {
  struct Greeting: Equatable {
    var process: UInt32
    var editions: [UInt64]
  }

  /// By the peer's place.
  var greetings: [Int: Greeting] = [:]
  var savedEdition: UInt64?
  /// Ticks since the member has had a reason to stop.
  var doomedTicks: Int = 0
}

extension SimulatedMember {
  private var keeper: HistoryKeeper { replica.history }

  /// Whether a message gets past the transport: by a stream, which began with a greeting, or by a request with a statement.
  func admits(from sender: Host, process: UInt32) -> Bool {
    if world.plan.hasGoMembers || histories.greetings[sender.place]?.process == process { return true }
    guard let peer = sender.member, peer.process == process, sender.clusterID == host.clusterID else {
      return false
    }
    return greet(peer) || replica.statement.conflict(with: peer.replica.statement) == nil
  }

  func isLinked(with peer: SimulatedMember) -> Bool {
    world.plan.hasGoMembers
      || histories.greetings[peer.host.place]?.process == peer.process && keeper.disputes[peer.id] == nil
  }

  /// Reads a peer's statement if either side has news. Returns false if the two have no link.
  @discardableResult
  private func greet(_ peer: SimulatedMember) -> Bool {
    // A real member that joins has fetched the list of members before it starts.
    let knowsPeer = stateMachine.membership[peer.id] != nil || stateMachine.membership.count == 0
    guard knowsPeer, peer.stateMachine.membership[id] != nil,
      peer.host.clusterID == host.clusterID
    else { return false }
    let greeting = HistoryState.Greeting(
      process: peer.process, editions: [keeper.edition, peer.keeper.edition])
    guard histories.greetings.updateValue(greeting, forKey: peer.host.place) != greeting else { return true }
    meet(peer.host)
    guard let statement = CopyStatement(text: peer.replica.statement.text) else {
      finding("the statement of \(peer.name) cannot be read back")
    }
    if let conflict = keeper.hear(statement) {
      expect(!world.hasOneHistory, "\(name) takes \(peer.name) for a stranger: \(conflict)")
      world.count(
        conflict == .forked ? .forkRefused : conflict == .otherHistory ? .historyRefused : .emptyRefused)
      world.say("\(name) refuses \(peer.name): \(conflict)")
    }
    return true
  }

  /// May end the process.
  func keepHistory() {
    guard !world.plan.hasGoMembers else { return }
    keeper.noteParticipants()
    for other in world.hosts where other !== host && world.reaches(host, other) {
      if let peer = other.member { greet(peer) }
    }
    if keeper.current == nil { replica.proposeHistory(now: now, unixSeconds: 0) { world.random.next() } }
    if histories.savedEdition != keeper.edition, let record = replica.recordToSave,
      (try? HistoryFile(disk, member: Host.directory.member).write(record.json)) != nil
    {
      histories.savedEdition = keeper.edition
    }
    if keeper.current != nil, host.peers.isEmpty || isPublished && ticks % 10 == 0 {
      host.peers = replica.releases.members
    }
    expect(!world.hasOneHistory || keeper.forkedLeader == nil, "\(name) takes its leader's log for a fork")
    histories.doomedTicks = keeper.mustStop ? histories.doomedTicks + 1 : 0
    guard histories.doomedTicks > World.electionTicks else { return }
    world.count(.stoppedByHistory)
    world.kill(host, losesPower: false)
  }
}
