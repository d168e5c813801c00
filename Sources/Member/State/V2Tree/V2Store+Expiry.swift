import EtcdBase

/// An entry of the expiry queue.
final class V2Due: Comparable {
  let at: Int64
  let path: String
  /// Weak: the removal of a directory does not visit the nodes below it.
  weak var node: V2Node?

  init(at: Int64, path: String, node: V2Node) {
    (self.at, self.path) = (at, path)
    self.node = node
  }

  /// False if a later entry has replaced this one, or the node was freed.
  var isCurrent: Bool { node?.due === self }

  /// The path breaks ties, because a snapshot does not record the order of the writes. The order matters: a directory that expires before its
  /// content uses up fewer indexes, and indexes become the names of in-order keys.
  static func < (a: V2Due, b: V2Due) -> Bool { a.at != b.at ? a.at < b.at : a.path.precedesBytes(of: b.path) }
  static func == (a: V2Due, b: V2Due) -> Bool { a === b }
}

extension V2Store {
  /// The time up to which one request should remove expired nodes. This is now, unless there are very many: one
  /// request is one step.
  package func expiryCutoff(now: Int64) -> Int64 {
    let limit = Limits.V2.expiriesPerRequest
    guard expiries.count > limit, let first = expiries.first else { return now }
    // Use an evenly spread sample of a large set.
    let sample = expiries.sample(1_000)
    let due = sample.map(\.at).filter { $0 <= now }.sorted()
    let place = limit * sample.count / expiries.count
    return place < due.count ? max(first.at, due[place]) : now
  }

  /// Removes every node that expires at or before `cutoff` (nanoseconds since 1970, from the replicated request).
  package func deleteExpired(cutoff: Int64) {
    while let due: V2Due = expiries.first, due.at <= cutoff {
      expiries.pop()
      // A removed node may still be in memory, on some members longer than on others. So the tree decides.
      guard let node: V2Node = try? find(due.path), node.due === due, let expiry: Int64 = node.expiry else {
        continue
      }
      if expiry > due.at {
        schedule(node, at: due.path)
      } else {
        _ = removeAndRecord(node, .expire, key: due.path)
        stats.expireCount &+= 1
      }
    }
  }

  /// Sets or clears the expiry of the writable node at a path.
  func setExpiry(of node: V2Node, at path: String, to expiry: Int64?) {
    let change: Int = (expiry == nil ? 0 : 1) - (node.expiry == nil ? 0 : 1)
    if change != 0 { writable(path, adding: V2Node.Counts(expiring: change)) }
    node.expiry = expiry
    // A later time needs no new entry: the old one checks the node when it is due.
    if let queued: Int64 = node.due?.at, let expiry, queued <= expiry { return }
    schedule(node, at: path)
  }

  /// Queues a node by its expiry, if it has one.
  func schedule(_ node: V2Node, at path: String) {
    guard let expiry: Int64 = node.expiry else { return node.due = nil }
    dueNumber += 1
    let due: V2Due = V2Due(at: expiry, path: path, node: node)
    node.due = due
    expiries.push(due)
    expiries.weed(seed: dueNumber, keeping: \.isCurrent)
  }
}
