#if canImport(FoundationEssentials)
  public import FoundationEssentials
#else
  public import Foundation
#endif

extension Etcd {
  /// A key or a value. etcd stores both as bytes, and orders keys bytewise.
  public struct Bytes: Hashable, Comparable, Sendable, ExpressibleByStringInterpolation, CustomStringConvertible
  {
    /// The bytes.
    public let data: Data

    /// Wraps binary data.
    public init(_ data: Data) { self.data = data }

    /// Encodes text as UTF-8.
    public init(stringLiteral text: String) { data = Data(text.utf8) }

    /// Encodes a value as JSON with sorted keys, so that equal values have equal bytes.
    public init(json value: some Encodable) throws {
      let encoder = JSONEncoder()
      encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
      do { data = try encoder.encode(value) } catch {
        throw EtcdError(.invalidData, "the value cannot be encoded as JSON: \(error)")
      }
    }

    /// The bytes as UTF-8 text. Invalid sequences become U+FFFD.
    public var string: String { String(decoding: data, as: UTF8.self) }

    /// The same as ``string``.
    public var description: String { string }

    /// Compares bytewise, as etcd does.
    public static func < (a: Bytes, b: Bytes) -> Bool { a.data.lexicographicallyPrecedes(b.data) }
  }

  /// A type that can be passed as a key or a value: `String`, `Substring`, `Data`, `[UInt8]` and ``Bytes``.
  public protocol BytesConvertible: Sendable {
    /// The bytes to store.
    var etcdBytes: Bytes { get }
  }
}

extension Etcd.Bytes: Etcd.BytesConvertible {
  /// These bytes.
  public var etcdBytes: Etcd.Bytes { self }
}

extension String: Etcd.BytesConvertible {
  /// The text in UTF-8.
  public var etcdBytes: Etcd.Bytes { Etcd.Bytes(Data(utf8)) }
}

extension Substring: Etcd.BytesConvertible {
  /// The text in UTF-8.
  public var etcdBytes: Etcd.Bytes { Etcd.Bytes(Data(utf8)) }
}

extension Data: Etcd.BytesConvertible {
  /// These bytes.
  public var etcdBytes: Etcd.Bytes { Etcd.Bytes(self) }
}

extension [UInt8]: Etcd.BytesConvertible {
  /// These bytes.
  public var etcdBytes: Etcd.Bytes { Etcd.Bytes(Data(self)) }
}
