import EtcdBase
import EtcdPlatform
import Glibc

/// The facts about this machine from which `--join` derives its defaults.
enum ThisHost {
  static var name: String? { System.current.hostName.isEmpty ? nil : System.current.hostName }

  /// For a host without an IPv4 default route: its only IPv4 address, or else its only IPv6 address. Nil if the choice would be a guess.
  static var onlyAddress: String? {
    let found: [Bytes] = addresses
    let preferred = found.contains { $0.count == 4 } ? found.filter { $0.count == 4 } : found
    return preferred.count == 1 ? addressText(preferred[0]) : nil
  }

  /// Without loopback and link-local addresses.
  static var addresses: [Bytes] {
    var list: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&list) == 0, let first = list else { return [] }
    defer { freeifaddrs(first) }
    return sequence(first: first) { $0.pointee.ifa_next }
      .filter { $0.pointee.ifa_flags & UInt32(IFF_UP | IFF_LOOPBACK) == UInt32(IFF_UP) }
      .compactMap { $0.pointee.ifa_addr.flatMap { bytes(of: $0) } }
      .filter { !$0.starts(with: $0.count == 4 ? [169, 254] : [0xFE, 0x80]) }
  }

  private static func bytes(of address: UnsafePointer<sockaddr>) -> Bytes? {
    switch Int32(address.pointee.sa_family) {
    case AF_INET:
      withUnsafeBytes(of: UnsafeRawPointer(address).load(as: sockaddr_in.self).sin_addr) { Bytes($0) }
    case AF_INET6:
      withUnsafeBytes(of: UnsafeRawPointer(address).load(as: sockaddr_in6.self).sin6_addr) { Bytes($0) }
    default: nil
    }
  }
}
