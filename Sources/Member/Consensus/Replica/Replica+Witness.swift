import EtcdBackend
import EtcdBase
import EtcdRaft
import EtcdStateMachine
import EtcdWire

// The witness: what a leader sends to it, and what it keeps. `Node+Witness` decides when.

extension Replica {
  package var isWitness: Bool { options.role == .witness }
  /// On a witness: a leader of Go's relies on it. A leader of ours tells that itself.
  package var isReliedOn: Bool { waiters.appends?.isNeeded(in: node.term) == true }

  /// Notes the release and role that a member tells. Returns true if that is news.
  package func note(_ release: MemberRelease, of member: MemberID) -> Bool {
    guard releases.note(release, of: member) else { return false }
    noteRoles()
    return true
  }

  /// Tells Raft what its own configuration does not say: which member is the witness, and whether this one was removed.
  func noteRoles() {
    node.witness = releases.witness?.rawValue ?? 0
    node.isRemoved = stateMachine.membership.isRemoved(id)
  }

  /// Passes Raft's messages to the owner. Keys never reach the witness from here.
  func send(_ messages: [RaftMessage]) {
    guard node.witness != 0 else { return output.messages.append(contentsOf: messages) }
    for var message in messages {
      if message.type == .app, message.to == node.witness {
        message.entries = message.entries.map(\.forWitness)
      }
      output.messages.append(message)
    }
  }

  /// As `captureState`, for the snapshot of another member. A witness gets index, term and members, at once.
  package func captureState(for receiver: MemberID, _ done: @escaping (CapturedState) -> Void) {
    // While a snapshot is installed, the log no longer has the applied entry. The witness then drops the keys itself.
    guard releases.role(of: receiver) == .witness, !snapshots.isInstalling else { return captureState(done) }
    // As in any other snapshot, the members are both in the tree and in the store.
    let store: MemoryBackend = MemoryBackend()
    let tree: Bytes = stateMachine.membership.stored.tree(alsoWritingTo: store)
    done(CapturedState(snapshot: RaftSnapshot(data: tree, metadata: appliedPlace), view: store.frozenView()))
  }

  /// Removes the keys from a message to this witness: a leader of Go's sends them. Nil if the message has to wait.
  func admitAsWitness(_ message: RaftMessage) throws(RaftError) -> RaftMessage? {
    var message: RaftMessage = message
    if message.type == .snap {
      guard let tree = try? ClusterMembership.treeForWitness(message.snapshot.data ?? []) else {
        throw .malformed
      }
      message.snapshot.data = tree
    }
    guard message.type == .app else { return message }
    message.entries = message.entries.map(\.forWitness)
    guard message.isValid, !releases.runsSwift(MemberID(message.from)) else { return message }
    // An append of a new term passes Raft's checks first, so that a stranger cannot hold up the leader's. The leader sends its entries again.
    guard message.term == node.term else {
      message.entries.removeAll { [commit = message.commit] in $0.index > commit }
      return message
    }
    return waiters.appends?.delay(message) == true ? nil : message
  }

  func releaseDelayedAppends() {
    for message in waiters.appends?.tick(hearsLeader: node.hearsLeader) ?? [] where !isStalled {
      do throws(RaftError) { try node.step(message) } catch {
        log(.debug, "an append of \(MemberID(message.from).hex) was refused: \(error)")
      }
    }
  }
}
