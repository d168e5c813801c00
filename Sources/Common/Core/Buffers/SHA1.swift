import CEtcdShim
import EtcdRuntime

/// SHA-1, for the IDs of members and clusters, and for the WebSocket handshake. Never use it for security: SHA-1 can be forged.
package enum SHA1 {
  package static func digest(_ message: Bytes) -> Bytes {
    var digest: Bytes = Bytes(repeating: 0, count: 20)
    cshim_sha1(message, message.count, &digest)
    return digest
  }

  /// The first eight bytes, most significant first.
  package static func prefix64(_ message: Bytes) -> UInt64 {
    digest(message).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
  }
}
