import EtcdBase

@testable import EtcdMVCC

// Only a debug build shows the nodes of the tree to other modules. Unit tests and fuzzers are debug builds.
#if DEBUG
  @testable import EtcdStateMachine

  extension KeyIndex {
    /// Checks all invariants of the tree, and stops the process if one is broken.
    package func checkStructure() {
      var leaves: [KeyNode] = []
      let (keys, live) = check(root, depth: 0, from: nil, before: nil, leaves: &leaves)
      invariant(keys == keyCount, "\(keys) keys in the tree, \(keyCount) counted")
      invariant(live == liveCount, "\(live) living keys in the tree, \(liveCount) counted")
      for (left, right) in zip(leaves, leaves.dropFirst()) {
        invariant(left.next == right && right.previous == left, "leaves are not linked in order")
        invariant(left.count > 0 && right.count > 0, "an empty leaf")
      }
      invariant(leaves.first?.previous == nil && leaves.last?.next == nil, "links beyond the leaves")
    }

    private func check(
      _ node: KeyNode, depth: Int, from: UnsafeRawBufferPointer?, before: UnsafeRawBufferPointer?,
      leaves: inout [KeyNode]
    ) -> (keys: Int, live: Int) {
      invariant(node.isLeaf == (depth == height), "a leaf at depth \(depth) of \(height)")
      checkOrder(node, from: from, before: before)
      if node.isLeaf {
        for index in 0..<node.count {
          if node.isLive(index) {
            invariant(!node.record(index).isDead, "a dead record is live")
          } else if !node.record(index).isDead {
            _ = deletion(of: node.record(index))
          }
        }
        leaves.append(node)
        return (node.count, node.liveTotal)
      }
      var keys = 0
      var live = 0
      for index in 0..<node.count {
        let lower = index == 0 ? from : node.key(index - 1)
        let upper = index == node.count - 1 ? before : node.key(index)
        let below = check(node.child(index), depth: depth + 1, from: lower, before: upper, leaves: &leaves)
        invariant(
          below.live == node.counts[index], "a child's count \(node.counts[index]) is not \(below.live)")
        keys += below.keys
        live += below.live
      }
      return (keys, live)
    }

    private func checkOrder(_ node: KeyNode, from: UnsafeRawBufferPointer?, before: UnsafeRawBufferPointer?) {
      for index in 0..<node.keyCount {
        let key = node.key(index)
        if index > 0 { invariant(compareBytes(node.key(index - 1), key) < 0, "keys of a node out of order") }
        if let from { invariant(compareBytes(key, from) >= 0, "a key below its node's range") }
        if let before { invariant(compareBytes(key, before) < 0, "a key above its node's range") }
        let found = node.lowerBound(key)
        invariant(found.isEqual && found.position == index, "a key is not found at its place")
      }
    }
  }
#else
  import EtcdStateMachine

  extension KeyIndex {
    package func checkStructure() { broken("the check of the key index needs a debug build") }
  }
#endif
