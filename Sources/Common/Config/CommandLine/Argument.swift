import EtcdBase
import EtcdPlatform

/// One word of the command line. Bytes, not text: keys and values may hold any bytes.
package struct Argument: Equatable, Sendable, ExpressibleByStringLiteral {
  package let bytes: Bytes

  package init(_ bytes: Bytes) { self.bytes = bytes }
  package init(_ text: String) { bytes = text.bytes }
  package init(stringLiteral text: String) { self.init(text) }

  /// Invalid UTF-8 becomes replacement characters.
  package var text: String { String(utf8: bytes) }

  /// Arguments of this process, without the program's name.
  package static func ofThisProcess() -> [Argument] { ProcessArguments.words.dropFirst().map { Argument($0) } }
}
