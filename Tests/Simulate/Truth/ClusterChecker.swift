import EtcdBase
import EtcdMemoryStore
import EtcdRaft
import EtcdWire

/// Checks the rules of the Raft paper on a cluster over time.
struct ClusterChecker {
  /// The leader of each term. Election safety: there is at most one.
  private var leaders: [UInt64: UInt64] = [:]
  /// Each committed entry, as first seen. State machine safety: no member commits another one at this index.
  private var committed: [UInt64: Entry] = [:]
  private var marks: [UInt64: (term: UInt64, commit: UInt64)] = [:]
  private(set) var highestCommitted: UInt64 = 0
  /// Their entries have no data, and are compared by index, term and type.
  var witnesses: Set<UInt64> = []

  /// Checks all running nodes.
  /// - Parameter thoroughly: also compares whole logs, which is slow.
  mutating func check(_ nodes: [Node], thoroughly: Bool = true) {
    for node in nodes {
      checkProgress(node)
      if node.isLeader { checkLeaderOfTerm(node) }
      checkCommitted(node)
      if thoroughly { Invariants.check(node) } else { Invariants.checkWithoutLog(node) }
    }
    if thoroughly { checkLogMatching(nodes) }
  }

  /// A member restarted from its disk. What was only in memory is gone.
  mutating func restarted(_ id: UInt64) { marks[id] = nil }

  /// Records a committed entry when the state machine gets it.
  mutating func applied(_ entry: Entry, by id: UInt64) {
    if let known = committed[entry.index] {
      invariant(
        agree(known, entry, hasData: !witnesses.contains(id)),
        "\(hex(id)) applies another entry at \(entry.index)")
    } else {
      // Every founder commits the first entries by itself.
      invariant(
        entry.term == 1 || !witnesses.contains(id), "only the witness \(hex(id)) has committed \(entry.index)")
      committed[entry.index] = entry
    }
  }

  private func agree(_ a: Entry?, _ b: Entry?, hasData: Bool) -> Bool {
    hasData ? a == b : a?.index == b?.index && a?.term == b?.term && a?.type == b?.type
  }

  private mutating func checkProgress(_ node: Node) {
    let now = (term: node.term, commit: node.log.committed)
    if let before = marks[node.id] {
      invariant(before.term <= now.term, "\(hex(node.id)): the term fell")
      invariant(before.commit <= now.commit, "\(hex(node.id)): the commit index fell")
    }
    marks[node.id] = now
  }

  private mutating func checkLeaderOfTerm(_ node: Node) {
    if let known = leaders[node.term] {
      invariant(known == node.id, "term \(node.term) has two leaders: \(hex(known)) and \(hex(node.id))")
    } else {
      leaders[node.term] = node.id
      // Leader completeness: an elected leader holds everything that was committed before.
      for (index, entry) in committed where index >= node.log.firstIndex && entry.term < node.term {
        invariant(
          node.log.term(at: index) == entry.term,
          "\(hex(node.id)) leads term \(node.term) without the committed entry \(index)")
      }
    }
  }

  private mutating func checkCommitted(_ node: Node) {
    let log = node.log
    var index = max(log.firstIndex, min(highestCommitted, log.committed))
    while index <= log.committed {
      guard let entry = log.entries(index..<index + 1, maxBytes: .max)?.first else { break }
      applied(entry, by: node.id)
      index += 1
    }
    highestCommitted = max(highestCommitted, log.committed)
  }

  /// Log matching: two logs that agree on the term at an index agree on everything before it.
  private func checkLogMatching(_ nodes: [Node]) {
    for (i, a) in nodes.enumerated() {
      for b in nodes[(i + 1)...] {
        let hasData: Bool = !witnesses.contains(a.id) && !witnesses.contains(b.id)
        var index = min(a.log.lastIndex, b.log.lastIndex)
        let first = max(a.log.firstIndex, b.log.firstIndex)
        while index >= first && a.log.term(at: index) != b.log.term(at: index) { index -= 1 }
        while index >= first {
          let (own, other) = (
            a.log.entries(index..<index + 1, maxBytes: .max)?.first,
            b.log.entries(index..<index + 1, maxBytes: .max)?.first
          )
          invariant(
            agree(own, other, hasData: hasData),
            "\(hex(a.id)) and \(hex(b.id)) differ at \(index) and agree above it")
          index -= 1
        }
      }
    }
  }

  private func hex(_ id: UInt64) -> String { String(id, radix: 16) }
}
