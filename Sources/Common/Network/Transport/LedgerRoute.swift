import EtcdBase
import EtcdHTTP

/// The endpoints at which members serve the proxies that have tenants. No proxy forwards them for a client.
///
/// They are not part of the API, but are framed as unary gRPC calls. They therefore pass wherever gRPC does, and Go etcd answers
/// "unimplemented" instead of closing the connection. In the messages, a number is a varint, and a string or a list begins with its
/// length. Readers ignore what follows the fields below, so that a later release can append more.
package enum LedgerRoute: String, CaseIterable {
  /// Request: a list of (prefix, lease tag), and a list of keys. Reply: the revision and the compacted revision; for each prefix 0, or 1
  /// and its bytes, keys, leases and compacted revision; for each key 0, or its value's size plus 1.
  case usage = "/tenants/usage"
  /// Request: the prefix, the revision, the user, and a list of all prefixes. Reply: an encoded `ResponseHeader`, as a string.
  case compact = "/tenants/compact"
  /// Request: the token. Reply: the user, who is empty while authentication is off.
  case user = "/tenants/user"

  package init?(_ exchange: Exchange) {
    // The path of every RPC is longer, so RPCs allocate no string here.
    guard exchange.isGRPC, exchange.target.count <= 16 else { return nil }
    self.init(rawValue: String(utf8: exchange.target))
  }
}

extension ByteWriter {
  /// Appends a string of a `LedgerRoute`'s message.
  package mutating func append(counted bytes: Bytes) {
    append(varint: UInt64(bytes.count))
    append(bytes)
  }

  /// Appends a number of a `LedgerRoute`'s message.
  package mutating func append(number: some SignedInteger) {
    append(varint: UInt64(truncatingIfNeeded: number))
  }
}
