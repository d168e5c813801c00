import EtcdBase
import EtcdEvent

/// The header of the PROXY protocol, by which a load balancer tells whose connection it forwards. Versions 1 (text) and 2 (binary).
///
/// The specification is HAProxy's: doc/proxy-protocol.txt.
package enum ProxyHeader: Equatable {
  /// The bytes are the beginning of a header.
  case incomplete
  /// The bytes do not begin with a header.
  case absent
  /// - Parameter client: nil if the load balancer speaks for itself, as in health checks, or does not know the client.
  case complete(byteCount: Int, client: SocketAddress?)
  case malformed(String)

  private static let textStart = "PROXY ".bytes
  private static let signature: Bytes = [
    0x0D, 0x0A, 0x0D, 0x0A, 0x00, 0x0D, 0x0A, 0x51, 0x55, 0x49, 0x54, 0x0A,
  ]
  /// With its line end, as specified.
  private static let longestText = 107

  package init(parsing bytes: Bytes) {
    if Self.begins(bytes, with: Self.signature) {
      self = Self.parseBinary(bytes)
    } else if Self.begins(bytes, with: Self.textStart) {
      self = Self.parseText(bytes)
    } else {
      self = .absent
    }
  }

  /// True too if `bytes` is only the beginning of `start`.
  private static func begins(_ bytes: Bytes, with start: Bytes) -> Bool {
    bytes.starts(with: start) || start.starts(with: bytes)
  }

  // MARK: Version 1

  /// `PROXY TCP4 192.0.2.1 192.0.2.2 40022 2379`, and a line end.
  private static func parseText(_ bytes: Bytes) -> ProxyHeader {
    guard let end = bytes.prefix(longestText).firstIndex(of: 0x0A) else {
      return bytes.count < longestText ? .incomplete : .malformed("its line does not end")
    }
    guard bytes[end - 1] == 0x0D else { return .malformed("its line does not end with CR LF") }
    let line = String(utf8: bytes[..<(end - 1)])
    let words = line.split(separator: " ", omittingEmptySubsequences: false).map(String.init)
    if words[1] == "UNKNOWN" { return .complete(byteCount: end + 1, client: nil) }
    guard words.count == 6, let client = address(words[2], words[4], words[1]),
      address(words[3], words[5], words[1]) != nil
    else { return .malformed(goQuoted(line)) }
    return .complete(byteCount: end + 1, client: client)
  }

  private static func address(_ host: String, _ port: String, _ family: String) -> SocketAddress? {
    guard let number = UInt16(port), String(number) == port, host.utf8.first.map({ $0 != 0x5B }) == true,
      let address = SocketAddress(literal: host, port: number), case .ip(let bytes, _, _) = address.kind,
      family == (bytes.count == 4 ? "TCP4" : "TCP6")
    else { return nil }
    return address
  }

  // MARK: Version 2

  private static let headBytes = 16

  private static func parseBinary(_ bytes: Bytes) -> ProxyHeader {
    guard bytes.count >= headBytes else { return .incomplete }
    let length = Int(bytes[14]) << 8 | Int(bytes[15])
    let end = headBytes + length
    if end > Limits.Connection.proxyHeaderBytes { return .malformed("it has \(end) bytes") }
    if bytes.count < end { return .incomplete }
    switch (bytes[12], bytes[13]) {
    case (0x20, _), (0x21, 0x00): return .complete(byteCount: end, client: nil)
    // The addresses of unix sockets say nothing about the client.
    case (0x21, 0x31): return .complete(byteCount: end, client: nil)
    case (0x21, 0x11) where length >= 12:
      return .complete(byteCount: end, client: client(bytes, addressBytes: 4))
    case (0x21, 0x21) where length >= 36:
      return .complete(byteCount: end, client: client(bytes, addressBytes: 16))
    default:
      return .malformed("version and command \(bytes[12]), family \(bytes[13]), \(length) bytes of addresses")
    }
  }

  /// The client's address, the server's, and then their ports.
  private static func client(_ bytes: Bytes, addressBytes count: Int) -> SocketAddress {
    let port = headBytes + 2 * count
    return .ip(
      Bytes(bytes[headBytes..<(headBytes + count)]), port: UInt16(bytes[port]) << 8 | UInt16(bytes[port + 1]))
  }

  /// A header of version 2 that names no client, so that the server uses the connection's own addresses.
  package static var withoutAddresses: Bytes { signature + [0x21, 0x00, 0, 0] }

  /// A header of version 2 for a connection that `client` opened to `local`.
  package static func encoded(client: SocketAddress, local: SocketAddress) -> Bytes {
    guard case .ip(let source, let sourcePort, _) = client.kind,
      case .ip(let target, let targetPort, _) = local.kind, source.count == target.count
    else { return withoutAddresses }
    var out = signature + [0x21, source.count == 4 ? 0x11 : 0x21, 0, UInt8(2 * source.count + 4)]
    out += source + target
    for port in [sourcePort, targetPort] { out += [UInt8(port >> 8), UInt8(port & 0xFF)] }
    return out
  }
}
