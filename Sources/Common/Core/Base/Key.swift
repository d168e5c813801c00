/// A key of the store: bytes that are hashed and compared as a whole.
///
/// As a dictionary key, `[UInt8]` is hashed byte by byte and is four times slower.
package struct Key: Hashable, Comparable, Sendable {
  package var bytes: Bytes
  package init(_ bytes: Bytes) { self.bytes = bytes }
  package init(_ text: String) { bytes = Bytes(text.utf8) }

  package func hash(into hasher: inout Hasher) {
    bytes.withSpan { hasher.combine(bytes: $0) }
  }
  package static func == (a: Key, b: Key) -> Bool { a.bytes == b.bytes }
  package static func < (a: Key, b: Key) -> Bool { compareBytes(a.bytes, b.bytes) < 0 }
}

extension Key {
  /// Length of a key's prefix: up to its second slash, where a slash at the very beginning does not count; else the whole key.
  /// At most `Limits.Page.prefixBytes`.
  package static func prefixLength(_ key: ByteSpan) -> Int {
    let end = min(key.count, Limits.Page.prefixBytes)
    var slashes = 0
    for place in 1..<max(end, 1) where key[place] == 0x2F {
      slashes += 1
      if slashes == 2 { return place + 1 }
    }
    return end
  }

  /// Length of the part of a key up to the slash at this depth, or up to its last slash if there are fewer: `/registry/pods/` of
  /// `/registry/pods/a/b` at a depth of two. A slash at the very beginning does not count.
  package static func folderLength(_ key: ByteSpan, depth: Int) -> Int {
    var end = 0
    var found = 0
    for place in key.indices where key[place] == UInt8(ascii: "/") {
      end = place + 1
      if place > 0 { found += 1 }
      if found == depth { break }
    }
    return end
  }
}
