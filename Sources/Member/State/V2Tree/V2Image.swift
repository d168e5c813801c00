import EtcdBase

/// The v2 store at one time, as `.snap` files hold it. Go's members and ours load each other's. As etcd 3.4:
/// store.Save. Keys are sorted. The statistics are this member's.
package struct V2Image: Sendable {
  let root: V2Node
  let history: V2History
  let index: UInt64
  let stats: V2Stats

  /// True if encoding it would block the loop.
  package var isLarge: Bool {
    root.hasMore(than: Limits.V2.listedNodes - history.valueBytes / Limits.Range.rowBytes, recursive: true)
  }

  package var json: Bytes {
    var writer = JSONWriter()
    writer.raw("{\"Root\":")
    write(root, to: &writer)
    writer.raw(",\"WatcherHub\":{\"EventHistory\":")
    writeHistory(to: &writer)
    writer.raw("},\"CurrentIndex\":\(index),\"Stats\":")
    stats.write(to: &writer)
    writer.raw(",\"CurrentVersion\":2}")
    return writer.bytes
  }

  /// A hash of the clients' keys, users and roles. Not of indexes and statistics: those count the member's own requests too.
  ///
  /// Nodes whose name had invalid UTF-8 are left out. A snapshot merges names that differ only in their invalid bytes, so members
  /// legitimately disagree about such nodes.
  package var digest: UInt64 {
    ["1", "2"].compactMap { root.children?[V2Name($0)] }.reduce(0) { $0 &+ digest(below: $1) }
  }

  private func digest(below node: V2Node) -> UInt64 {
    (node.children ?? [:]).values.reduce(0) { sum, child in
      if child.path.hasReplacementCharacter { return sum }
      let content: Bytes = child.isDirectory ? [0] : [1] + child.value.comparableBytes
      return sum &+ UInt64(CRC32C.of(child.path.bytes + content)) &+ digest(below: child)
    }
  }

  private func write(_ node: V2Node, to writer: inout JSONWriter) {
    writer.raw("{\"Path\":")
    writer.string(node.path)
    writer.raw(",\"CreatedIndex\":")
    writer.integer(node.createdIndex)
    writer.raw(",\"ModifiedIndex\":")
    writer.integer(node.modifiedIndex)
    writer.raw(",\"ExpireTime\":")
    writer.string(node.expiry.map(V2Time.text) ?? V2Time.permanentText)
    writer.raw(",\"Value\":")
    writer.string(node.value)
    writer.raw(",\"Children\":")
    writeChildren(of: node, to: &writer)
    writer.raw("}")
  }

  private func writeChildren(of node: V2Node, to writer: inout JSONWriter) {
    guard let children = node.children else { return writer.null() }
    var isFirst = true
    for (name, child) in children.sorted(by: { $0.key < $1.key }) {
      writer.raw(isFirst ? "{" : ",")
      isFirst = false
      writer.string(name.text)
      writer.raw(":")
      write(child, to: &writer)
    }
    writer.endObject(isFirst)
  }

  /// The ring starts with its oldest event and is padded with nulls to its capacity.
  private func writeHistory(to writer: inout JSONWriter) {
    let events: [V2Event] = history.inOrder
    let capacity = Limits.V2.historyEvents
    writer.raw("{\"Queue\":{\"Events\":[")
    for place in 0..<capacity {
      if place > 0 { writer.raw(",") }
      if place < events.count { events[place].write(to: &writer) } else { writer.null() }
    }
    writer.raw("],\"Size\":\(events.count),\"Front\":0,\"Back\":\(events.count % capacity)")
    writer.raw(",\"Capacity\":\(capacity)},\"StartIndex\":\(history.startIndex)")
    writer.raw(",\"LastIndex\":\(history.lastIndex)}")
  }
}
