/// Visits the nodes below a directory, depth first and in the order of their names, and can pause at any node.
///
/// The nodes must not change meanwhile: they are frozen or removed. The walk releases what it has passed, so if it holds the last reference
/// to a large directory, it frees that directory gradually.
struct V2Walk {
  enum Visit {
    case child(V2Children.Entry)
    /// All children of the directory that was entered last have been visited.
    case end
  }

  private struct Level {
    /// Last first.
    var laterChunks: [[V2Children.Entry]]
    var chunk: [V2Children.Entry] = []
    var slot: Int = 0

    mutating func next() -> V2Children.Entry? {
      if slot == chunk.count {
        guard let following: [V2Children.Entry] = laterChunks.popLast() else { return nil }
        chunk = following
        slot = 0
      }
      slot += 1
      return chunk[slot - 1]
    }
  }

  private var levels: [Level] = []

  /// The children of `directory` are visited next.
  mutating func enter(_ directory: V2Node) {
    levels.append(Level(laterChunks: directory.children?.reversedChunks ?? []))
  }

  /// Nil after the end of the outermost directory.
  mutating func next() -> Visit? {
    guard !levels.isEmpty else { return nil }
    if let entry: V2Children.Entry = levels[levels.count - 1].next() { return .child(entry) }
    levels.removeLast()
    return .end
  }
}
