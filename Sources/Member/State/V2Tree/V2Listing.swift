import EtcdBase

/// A large directory or value as it was at one index. Taking it costs nothing, and later writes do not change it.
package struct V2Listing {
  /// What a client has asked for. The reply depends on nothing else in the request, and not on who sent it.
  package struct Query: Hashable {
    let path: V2Name
    let isRecursive: Bool
  }

  package let query: Query
  /// The store's index.
  package let index: UInt64
  let node: V2Node

  /// True if printing takes more than about a millisecond.
  package var isLong: Bool { node.hasMore(than: Limits.V2.listedNodes, recursive: query.isRecursive) }
}

/// Prints a listing for clients, in steps. The text is the `clientLine` of the event that `V2Store.get` returns.
package final class V2ListingPrinter {
  /// The listings and the times for which a printed text is the exact reply.
  package struct Validity {
    fileprivate let query: V2Listing.Query
    /// A write replaces all frozen nodes above it, so the same node has the same content.
    fileprivate weak var node: V2Node?
    fileprivate let since: Int64
    /// When the first `ttl` in the text changes.
    fileprivate var until: Int64 = .max

    package func covers(_ listing: V2Listing, unixNow: Int64) -> Bool {
      listing.query == query && listing.node === node && (until == .max || since <= unixNow && unixNow < until)
    }
  }

  /// Complete once `step` has returned the text.
  package private(set) var validity: Validity
  private var walk: V2Walk = V2Walk()
  /// The nodes whose text is begun, outermost first, and whether it has any child yet.
  private var open: [(view: V2NodeView, hasChildren: Bool)] = []
  private var writer: JSONWriter = JSONWriter()
  /// A long text is printed in pieces and joined in steps, because a growing buffer would be copied all at once.
  private var pieces: [Bytes] = []
  private var joinedPieces: Int = 0
  private var text: Bytes = []

  /// - Parameter unixNow: the wall clock in nanoseconds, from which all times to live are computed.
  package init(_ listing: V2Listing, unixNow: Int64) {
    validity = Validity(query: listing.query, node: listing.node, since: unixNow)
    writer.raw(#"{"action":"get","node":"# as StaticString)
    var view: V2NodeView = view(of: listing.node)
    view.key = listing.query.path.text
    enter(listing.node, view)
  }

  /// Prints about `nodes` nodes. Returns the text when it is complete.
  package func step(nodes: Int) -> Bytes? {
    if open.isEmpty { return joinPiece() }
    for _ in 0..<max(1, nodes) where writer.bytes.count < Limits.V2.pieceBytes {
      switch walk.next() {
      case .child(let entry)?: if !entry.name.isHidden { print(entry.node) }
      case .end?, nil: leave()
      }
      if open.isEmpty { return finish() }
    }
    if writer.bytes.count >= Limits.V2.pieceBytes {
      pieces.append(exchange(&writer, with: JSONWriter()).bytes)
      writer.reserve(Limits.V2.pieceBytes + Limits.V2.pieceBytes / 16)
    }
    return nil
  }

  private func print(_ node: V2Node) {
    let isFirst: Bool = !exchange(&open[open.count - 1].hasChildren, with: true)
    writer.raw(isFirst ? #","nodes":["# as StaticString : "," as StaticString)
    let view: V2NodeView = view(of: node)
    if view.isDirectory, validity.query.isRecursive { return enter(node, view) }
    view.write(to: &writer, forClient: true)
  }

  private func enter(_ node: V2Node, _ view: V2NodeView) {
    var isFirst: Bool = true
    view.writeHead(to: &writer, forClient: true, &isFirst)
    open.append((view, false))
    walk.enter(node)
  }

  private func leave() {
    let (view, hasChildren) = open.removeLast()
    if hasChildren { writer.raw(UInt8(ascii: "]")) }
    // The head of a node in the tree has `value` or `dir`.
    var isFirst: Bool = false
    view.writeTail(to: &writer, &isFirst)
  }

  private func view(of node: V2Node) -> V2NodeView {
    if let expiry: Int64 = node.expiry {
      let (left, isFar) = expiry.subtractingReportingOverflow(validity.since)
      let lasts: Int64 = isFar || left <= 0 ? 1 : (left - 1) % 1_000_000_000 + 1
      validity.until = min(validity.until, validity.since &+ lasts)
    }
    return node.view(now: validity.since)
  }

  private func finish() -> Bytes? {
    writer.raw("}\n" as StaticString)
    pieces.append(exchange(&writer, with: JSONWriter()).bytes)
    if pieces.count == 1 { return pieces[0] }
    text.reserveCapacity(pieces.reduce(0) { $0 + $1.count })
    return nil
  }

  private func joinPiece() -> Bytes? {
    text += exchange(&pieces[joinedPieces], with: [])
    joinedPieces += 1
    return joinedPieces == pieces.count ? text : nil
  }
}
