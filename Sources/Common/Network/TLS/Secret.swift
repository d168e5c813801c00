import EtcdBase

/// A password or join secret, as it was read from a file or from standard input. However an editor has saved it, it has the same bytes.
///
/// The JWT secret of the `HS` methods is the exception: it must equal that of Go etcd members, which use the file's unchanged content.
package struct Secret: Equatable, Sendable {
  /// In UTF-8, without a byte order mark and without the end of the line.
  package let bytes: Bytes
  /// Nil unless the content starts with a byte order mark. Release 0.6.0 and Go's `etcdctl` take the mark for a part of the secret, so
  /// a stored password or another member may have this form.
  package let markedBytes: Bytes?

  /// - Parameter trailing: the characters that are ignored at the end.
  package init(_ content: Bytes, ignoring trailing: String = "\r\n") {
    func trimmed(_ bytes: Bytes) -> Bytes {
      var rest: Bytes = bytes
      while let last = rest.last, trailing.utf8.contains(last) { rest.removeLast() }
      return rest
    }
    let isMarked: Bool = ByteOrderMark(startOf: content) != nil
    bytes = trimmed(isMarked ? ByteOrderMark.decode(content) : content)
    markedBytes = isMarked ? trimmed(content) : nil
  }

  package var text: String { String(utf8: bytes) }

  /// Nil for UTF-16 too, in which no password can have been stored.
  package var markedText: String? { markedBytes.flatMap { String(validating: $0, as: UTF8.self) } }
}
