import EtcdBase
import EtcdWire

extension Node {
  // MARK: - Proposals

  /// Handles proposed entries on the leader.
  mutating func handleProposal(of entries: some MutableCollection<Entry>) throws(RaftError) {
    // A leader that removed itself continues until its term ends, but accepts no proposals.
    if tracker.place(of: id) == nil { throw .proposalDropped }
    if transferee != 0 {
      logger(
        .debug,
        "\(hexID) [term \(term)] transfer leadership to \(transferee.hex) is in progress; dropping proposal")
      throw .proposalDropped
    }
    var entries = entries
    var index = log.lastIndex
    for place in entries.indices {
      index += 1
      if entries[place].type != .normal { guardChange(in: &entries[place], at: index) }
    }
    if !append(entries) { throw .proposalDropped }
    broadcastAppend()
  }

  /// Allows one membership change at a time. Another one becomes an empty entry, so that its proposer still gets a
  /// reply. As etcd 3.4: raft/raft.go, stepLeader.
  private mutating func guardChange(in entry: inout Entry, at index: UInt64) {
    guard let change = MemberChange(entry) else {
      // A change that cannot be decoded would stop every member that applies it.
      logger(.error, "\(hexID) ignoring conf change that cannot be decoded")
      entry = Entry()
      return
    }
    let isJoint = tracker.membership.voters.isJoint
    let wantsToLeave = change.asV2.changes.isEmpty
    var refused: String?
    if pendingChangeIndex > log.applied {
      refused =
        "possible unapplied conf change at index \(pendingChangeIndex) (applied to \(log.applied))"
    } else if isJoint && !wantsToLeave {
      refused = "must transition out of joint config first"
    } else if !isJoint && wantsToLeave {
      refused = "not in joint state; refusing empty conf change"
    } else if witness != 0 && change.removes(id) {
      refused = "a leader beside a witness must hand over before its removal"
    }
    if let refused {
      logger(
        .info,
        "\(hexID) ignoring conf change \(change.described) at config "
          + "\(tracker.membership.described): \(refused)")
      entry = Entry()
    } else {
      pendingChangeIndex = index
    }
  }

  /// Appends entries of this term. False if too much is uncommitted.
  mutating func append(_ entries: some Collection<Entry>) -> Bool {
    var bytes = 0
    for entry in entries { bytes += entry.data?.count ?? 0 }
    // A single proposal may be larger than the limit, if nothing else is uncommitted.
    if uncommittedBytes > 0 && bytes > config.maxUncommittedBytes - uncommittedBytes {
      logger(
        .debug,
        "\(hexID) appending new entries to log would exceed uncommitted entry size limit; dropping proposal")
      return false
    }
    uncommittedBytes += bytes
    var index = log.lastIndex
    for entry in entries {
      index += 1
      log.append(Entry(type: entry.type, term: term, index: index, data: entry.data))
    }
    // With `.behind`, these entries count when they are durable.
    if writesBehind { return true }
    acknowledgeOwn()
    // The caller broadcasts a new commit index.
    _ = maybeCommit()
    return true
  }

  /// Counts this member's own log toward the quorum. With `.behind` only the durable part counts, so that no commit,
  /// and no reply that follows from it, precedes the sync.
  mutating func acknowledgeOwn() {
    guard let place = tracker.place(of: id) else { return }
    _ = tracker.members[place].acknowledge(ownMatch)
  }

  /// Advances the commit index as far as a quorum allows.
  mutating func maybeCommit() -> Bool {
    if reliesOnWitness { feedWitness(evenIfEmpty: false) }
    guard log.commit(through: tracker.committed, ofTerm: term) else { return false }
    startEarlyReads()
    return true
  }

  // MARK: - Sending

  /// With `.behind`, the appends wait for the next `ready()`. Then one message and one response serve all proposals and
  /// commits of a turn. Go's raft sends a message for each.
  mutating func broadcastAppend() {
    if writesBehind { return owesAppend = tracker.members.count > 1 }
    for place in tracker.members.indices where tracker.members[place].id != id {
      sendAppend(at: place, evenIfEmpty: true)
    }
  }

  mutating func sendOwedAppends() {
    owesAppend = false
    guard role == .leader else { return }
    for place in tracker.members.indices where tracker.members[place].id != id {
      // A probe or a snapshot pauses the member. Otherwise the entries may need several messages.
      while sendAppend(at: place, evenIfEmpty: true), tracker.members[place].next <= log.lastIndex {}
    }
  }

  /// Sends the member at `place` the entries that it lacks, or a snapshot if the log no longer has them.
  /// - Parameter evenIfEmpty: an append without entries still carries the commit index.
  /// - Returns: true if anything was sent.
  @discardableResult
  mutating func sendAppend(at place: Int, evenIfEmpty: Bool) -> Bool {
    guard tracker.members[place].id == witness else {
      return sendEntries(at: place, through: log.lastIndex, evenIfEmpty: evenIfEmpty)
    }
    if reliesOnWitness { feedWitness(evenIfEmpty: evenIfEmpty && tracker.members[place].state == .probe) }
    return false
  }

  mutating func sendEntries(at place: Int, through limit: UInt64, evenIfEmpty: Bool) -> Bool {
    let progress = tracker.members[place]
    if progress.isPaused { return false }
    guard
      let entries = progress.next > limit
        ? [] : log.entries(progress.next..<limit + 1, maxBytes: config.maxMessageBytes)
    else { return evenIfEmpty && sendSnapshot(at: place) }
    if entries.isEmpty && !evenIfEmpty { return false }
    let previous = progress.next &- 1
    if let last = entries.last {
      switch progress.state {
      case .replicate:
        tracker.members[place].next = last.index + 1
        tracker.members[place].inflights.add(last.index)
      case .probe: tracker.members[place].isProbeSent = true
      case .snapshot: broken("entries sent to a member that awaits a snapshot")
      }
    }
    send(
      RaftMessage(
        type: .app, to: progress.id, logTerm: log.term(at: previous), index: previous, entries: entries,
        commit: log.committed))
    return true
  }

  mutating func broadcastHeartbeat(context: Bytes?, except spared: UInt64 = 0) {
    if writesBehind { replicatedIndex = tracker.members.reduce(log.committed) { min($0, $1.match) } }
    for progress in tracker.members where progress.id != id && progress.id != spared {
      // Never send a commit index beyond what the member is known to hold.
      send(
        RaftMessage(
          type: .heartbeat, to: progress.id, index: replicatedIndex, commit: min(progress.match, log.committed),
          context: context))
    }
  }

  // MARK: - Answers to the leader

  mutating func handleAppendResponse(_ m: RaftMessage, at place: Int) {
    tracker.members[place].isRecentlyActive = true
    if m.reject { return handleRejectedAppend(m, at: place) }
    // No follower can have more entries of this term than its leader.
    if m.index > log.lastIndex {
      logger(
        .error,
        "\(hexID) ignored MsgAppResp from \(m.from.hex) for index \(m.index) beyond the log's end \(log.lastIndex)"
      )
      return
    }
    let wasPaused = tracker.members[place].isPaused
    // The response to a probe without entries may only repeat what is known.
    guard
      tracker.members[place].acknowledge(m.index)
        || awaitsProbeResponse(at: place) && m.index == tracker.members[place].match
    else { return }
    noteProgress(at: place)
    let progress = tracker.members[place]
    switch progress.state {
    case .probe: tracker.members[place].becomeReplicate()
    case .snapshot where progress.match >= progress.pendingSnapshot:
      logger(
        .debug,
        "\(hexID) recovered from needing snapshot, resumed sending replication messages to \(m.from.hex) "
          + "[\(progress)]")
      tracker.members[place].becomeProbe()
      tracker.members[place].becomeReplicate()
    case .snapshot: break
    case .replicate: tracker.members[place].inflights.free(through: m.index)
    }
    if maybeCommit() {
      broadcastAppend()
    } else if wasPaused {
      // It may have missed the newest commit index while it was paused.
      sendAppend(at: place, evenIfEmpty: true)
    }
    // The window may have space for several messages now.
    while !owesAppend, sendAppend(at: place, evenIfEmpty: false) {}
    if m.from == transferee && tracker.members[place].match == log.lastIndex {
      logger(.info, "\(hexID) sent MsgTimeoutNow to \(m.from.hex) after received MsgAppResp")
      send(RaftMessage(type: .timeoutNow, to: m.from))
    }
  }

  private mutating func handleRejectedAppend(_ m: RaftMessage, at place: Int) {
    logger(
      .debug,
      "\(hexID) received MsgAppResp(MsgApp was rejected, lastindex: \(m.rejectHint)) from \(m.from.hex) "
        + "for index \(m.index)")
    // The member's entries up to the hint have at most `logTerm`, so ours of later terms cannot match. Members of 3.4
    // send no term.
    let hint: UInt64 = m.logTerm > 0 ? log.possibleMatch(through: m.rejectHint, term: m.logTerm) : m.rejectHint
    guard tracker.members[place].refuse(m.index, hint: hint) else { return }
    logger(.debug, "\(hexID) decreased progress of \(m.from.hex) to [\(tracker.members[place])]")
    if tracker.members[place].state == .replicate { tracker.members[place].becomeProbe() }
    sendAppend(at: place, evenIfEmpty: true)
  }

  mutating func handleHeartbeatResponse(_ m: RaftMessage, at place: Int) {
    let awaitsProbe: Bool = awaitsProbeResponse(at: place)
    tracker.members[place].isRecentlyActive = true
    tracker.members[place].isProbeSent = false
    tracker.members[place].isFit = m.rejectHint == 0
    if tracker.members[place].state == .replicate && tracker.members[place].inflights.isFull {
      tracker.members[place].inflights.freeFirst()
    }
    if tracker.members[place].match == log.lastIndex {
      noteProgress(at: place)
    } else if m.from == witness {
      feedWitness(evenIfEmpty: true)
    } else if awaitsProbe, tracker.members[place].next >= log.firstIndex {
      _ = sendEntries(at: place, through: tracker.members[place].next - 1, evenIfEmpty: true)
      tracker.members[place].isProbeSent = true
    } else {
      sendAppend(at: place, evenIfEmpty: true)
    }
    confirmRead(m)
  }

  /// With `.behind`, such a probe is repeated without its entries, which may still be on their way. Every read causes a heartbeat, so
  /// copies of them could occupy a slow link for minutes.
  private func awaitsProbeResponse(at place: Int) -> Bool {
    writesBehind && tracker.members[place].isProbeSent && tracker.members[place].id != witness
  }

  mutating func handleUnreachable(at place: Int) {
    // Messages sent ahead are probably lost.
    if tracker.members[place].state == .replicate { tracker.members[place].becomeProbe() }
    let progress = tracker.members[place]
    logger(
      .debug,
      "\(hexID) failed to send message to \(progress.id.hex) because it is unreachable [\(progress)]")
  }

  // MARK: - Following

  mutating func handleAppend(_ m: RaftMessage) {
    if m.index < log.committed {
      send(RaftMessage(type: .appResp, to: m.from, index: log.committed))
      return
    }
    let committed = log.committed
    if let last = log.append(m.entries, after: m.index, term: m.logTerm, committed: m.commit) {
      // A response to a new commit index would only repeat the last acknowledgement. If that was lost, the leader sends another append
      // after each heartbeat, and the first one without a new commit index gets a response.
      if writesBehind, m.entries.isEmpty, log.committed > committed { return }
      send(RaftMessage(type: .appResp, to: m.from, index: last))
      return
    }
    logger(
      .debug,
      "\(hexID) [logterm: \(log.term(at: m.index)), index: \(m.index)] rejected MsgApp "
        + "[logterm: \(m.logTerm), index: \(m.index)] from \(m.from.hex)")
    // The leader's entries up to `m.index` have at most `m.logTerm`, so ours of later terms cannot match. With both
    // sides skipping, a probe passes a whole term. As etcd 3.5: raft/raft.go, handleAppendEntries.
    let hint: UInt64 = log.possibleMatch(through: m.index, term: m.logTerm)
    send(
      RaftMessage(
        type: .appResp, to: m.from, logTerm: log.term(at: hint), index: m.index, reject: true, rejectHint: hint)
    )
  }

  /// Handles a heartbeat. A leader never sends a commit index that this member has not acknowledged. If the log ends
  /// before it, the disk lost acknowledged entries, or the message is not from the leader. The owner decides which.
  mutating func handleHeartbeat(_ m: RaftMessage) throws(RaftError) {
    if m.commit > log.lastIndex { throw .logCutShort }
    log.commit(through: m.commit)
    if writesBehind { replicatedIndex = m.index }
    send(RaftMessage(type: .heartbeatResp, to: m.from, rejectHint: isUnfit ? 1 : 0, context: m.context))
  }
}
