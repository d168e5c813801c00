import EtcdBase

/// Checks the rules of the Raft paper on one node.
///
/// Tests and the simulator run them after every step. They stand here because they read its private state.
/// The node checks the cheap ones itself, where the fields change.
package enum Invariants {
  /// Checks what must always hold for a node.
  package static func check(_ node: Node) {
    checkWithoutLog(node)
    checkTerms(node)
  }

  /// The part of `check` that does not read the log.
  package static func checkWithoutLog(_ node: Node) {
    let log = node.log
    let name = node.hexID
    invariant(
      log.applied <= log.applying && log.applying <= log.committed && log.committed <= log.lastIndex,
      "\(name): applied \(log.applied), applying \(log.applying), committed \(log.committed), "
        + "last \(log.lastIndex) are out of order")
    invariant(
      log.unstable.first <= log.unstable.next && log.unstable.next <= log.unstable.end,
      "\(name): the unwritten log's marks are out of order")
    invariant(log.unstable.end == log.lastIndex + 1, "\(name): the last index is not the log's")
    checkMembers(node)
    if node.role == .leader { checkLeader(node) }
    if node.writesBehind {
      invariant(
        log.applying <= log.stableIndex || log.isAwaitingSnapshot,
        "\(name): entry \(log.applying) was given out for applying before it was durable")
    }
  }

  /// Terms never fall along the log, and never exceed the node's own.
  private static func checkTerms(_ node: Node) {
    let log = node.log
    var index = log.firstIndex - 1
    var term = log.term(at: index)
    while index < log.lastIndex {
      index += 1
      let next = log.term(at: index)
      invariant(next >= term && next > 0, "\(node.hexID): the term falls at index \(index)")
      term = next
    }
    invariant(
      term <= node.term || log.lastIndex == log.firstIndex - 1,
      "\(node.hexID): the log holds term \(term), the node is in \(node.term)")
  }

  private static func checkMembers(_ node: Node) {
    let ids = node.tracker.members.map(\.id)
    invariant(ids == ids.sorted() && Set(ids).count == ids.count, "\(node.hexID): members out of order")
    for progress in node.tracker.members {
      // A new member starts with next 0 if the log is empty (raft/confchange).
      invariant(
        progress.match < progress.next || progress.next == 0,
        "\(node.hexID): match \(progress.match) not below next \(progress.next) of \(progress.id.hex)")
      if node.role == .leader {
        invariant(
          progress.match <= node.log.lastIndex, "\(node.hexID): \(progress.id.hex) is ahead of its leader")
      }
    }
  }

  private static func checkLeader(_ node: Node) {
    invariant(node.lead == node.id, "\(node.hexID) leads and does not know it")
    if let own = node.tracker[node.id] {
      invariant(
        own.match <= node.ownMatch, "\(node.hexID) counts its own log beyond what is durable")
    }
  }
}
