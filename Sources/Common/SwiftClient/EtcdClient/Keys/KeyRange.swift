#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

extension Etcd {
  /// One key, or a contiguous range of keys.
  public struct KeyRange: Hashable, Sendable {
    enum End: Hashable, Sendable {
      case single
      case before(Bytes)
      case unbounded
    }

    let start: Bytes
    let end: End

    /// Every key, or every key of the namespace.
    public static let all: KeyRange = KeyRange(start: "", end: .unbounded)

    /// Exactly this key.
    public static func key(_ key: some BytesConvertible) -> KeyRange {
      KeyRange(start: key.etcdBytes, end: .single)
    }

    /// The keys that begin with a prefix.
    public static func prefix(_ prefix: some BytesConvertible) -> KeyRange {
      KeyRange(
        start: prefix.etcdBytes,
        end: KeySpace.end(ofPrefix: prefix.etcdBytes.data).map { .before(Bytes($0)) } ?? .unbounded)
    }

    /// This key and all that follow it.
    public static func from(_ start: some BytesConvertible) -> KeyRange {
      KeyRange(start: start.etcdBytes, end: .unbounded)
    }

    /// The keys from `start` up to, but not including, `end`.
    public static func from(_ start: some BytesConvertible, to end: some BytesConvertible) -> KeyRange {
      KeyRange(start: start.etcdBytes, end: .before(end.etcdBytes))
    }
  }
}

extension Etcd.KeyRange {
  /// The range of a `key` and a `range_end` as etcd reports them.
  init(key: Data, end: Data) {
    self.init(
      start: Etcd.Bytes(key == KeySpace.zero && !end.isEmpty ? Data() : key),
      end: end.isEmpty ? .single : end == KeySpace.zero ? .unbounded : .before(Etcd.Bytes(end)))
  }
}

/// Translates between the keys of a namespace and those of the cluster.
struct KeySpace: Sendable {
  /// The smallest key. As a `range_end`, it means that the range has no end.
  static let zero: Data = Data([0])

  var prefix: Data = Data()

  /// The first key after all that have this prefix; nil if there is none.
  static func end(ofPrefix prefix: Data) -> Data? {
    guard let last = prefix.lastIndex(where: { $0 != 0xFF }) else { return nil }
    return Data(prefix[..<last]) + [prefix[last] + 1]
  }

  func encode(_ key: Etcd.Bytes) throws(EtcdError) -> Data {
    guard !key.data.isEmpty else { throw EtcdError(.invalidArgument, "a key must not be empty") }
    return prefix.isEmpty ? key.data : prefix + key.data
  }

  func encode(_ range: Etcd.KeyRange) throws(EtcdError) -> (key: Data, end: Data) {
    if range.end == .single { return (try encode(range.start), Data()) }
    let start = range.start.data.isEmpty ? Etcd.Bytes(Self.zero) : range.start
    guard case .before(let end) = range.end else {
      return (prefix + start.data, Self.end(ofPrefix: prefix) ?? Self.zero)
    }
    // etcd would take an empty end for a single key, and a zero byte for no end at all.
    guard start < end else {
      throw EtcdError(
        .invalidArgument, "the range ends at \"\(end)\", which is not after its start \"\(range.start)\"")
    }
    return (prefix + start.data, prefix + end.data)
  }

  func decode(_ key: Data) -> Etcd.Bytes {
    Etcd.Bytes(prefix.isEmpty ? key : Data(key.dropFirst(prefix.count)))
  }
}
