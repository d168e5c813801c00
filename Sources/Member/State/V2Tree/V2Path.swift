import EtcdBase

/// Paths of the v2 tree, handled bytewise as Go's package `path` does.
package enum V2Path {
  private static var slash: UInt8 { UInt8(ascii: "/") }

  /// The parts between slashes, without empty ones.
  package static func parts(_ path: String) -> [Substring] {
    path.utf8.split(separator: slash).map { Substring($0) }
  }

  /// The same, one at a time and without an array.
  struct Names: Sequence, IteratorProtocol {
    private let path: String
    private var offset: Int = 0

    init(_ path: String) { self.path = path }

    mutating func next() -> V2Name? {
      path.withSpan { bytes in
        while offset < bytes.count, bytes[offset] == slash { offset += 1 }
        let start: Int = offset
        while offset < bytes.count, bytes[offset] != slash { offset += 1 }
        return start == offset ? nil : V2Name(String(utf8: bytes.extracting(start..<offset)))
      }
    }
  }

  static func isTooDeep(_ path: String) -> Bool {
    path.utf8.count > Limits.V2.pathDepth && Names(path).count { _ in true } > Limits.V2.pathDepth
  }

  static func join(_ parent: String, _ name: String) -> String {
    parent == "/" ? "/" + name : parent + "/" + name
  }

  /// Directory (with its slash) and name of a clean path.
  package static func split(_ path: String) -> (directory: String, name: String) {
    (path.withSpan { String(utf8: $0.extracting(0..<nameStart($0))) }, name(path).text)
  }

  /// The last part of a clean path.
  static func name(_ path: String) -> V2Name {
    V2Name(path.withSpan { String(utf8: $0.extracting(nameStart($0)...)) })
  }

  /// The directory of a clean path, without a trailing slash.
  static func parent(_ path: String) -> String {
    path.withSpan { bytes in
      let start: Int = nameStart(bytes)
      return String(utf8: bytes.extracting(0..<(start > 1 ? start - 1 : start)))
    }
  }

  private static func nameStart(_ path: ByteSpan) -> Int {
    var start: Int = path.count
    while start > 0, path[start - 1] != slash { start -= 1 }
    return start
  }

  /// The path itself and every directory above it, from the root down.
  static func ancestry(_ path: String) -> [String] {
    Names(path).reduce(into: ["/"]) { paths, name in paths.append(join(paths[paths.count - 1], name.text)) }
  }

  /// True if the path from `watched` to `key` has a part that starts with an underscore. As etcd 3.4:
  /// v2store/watcher_hub.go, isHidden.
  package static func isHidden(_ key: String, from watched: String) -> Bool {
    if watched.utf8.count > key.utf8.count { return false }
    let rest = Bytes(key.utf8.dropFirst(watched.utf8.count))
    return rest.split(separator: slash).contains { $0.first == UInt8(ascii: "_") }
  }

  /// `path` without `prefix`, if it has it. As Go: strings.TrimPrefix.
  package static func trimmed(_ path: String, prefix: String) -> String {
    guard path.startsWithBytes(of: prefix) else { return path }
    return path.withSpan { String(utf8: $0.extracting(prefix.utf8.count...)) }
  }
}
