import EtcdBase

// Users and roles are keys below `/2`. As etcd 3.4: api/v2auth/auth_requests.go.
extension V2Store {
  package static let authRoot: String = "/2"

  package var isAuthEnabled: Bool {
    guard let text = value(at: Self.authRoot + "/enabled") else { return false }
    return (try? JSONValue(parsing: text))?.bool ?? false
  }

  /// Nil if there is no such user, or it cannot be read. A name such as `../../1/key` must not make a client's key count as a user.
  package func user(_ name: String) -> V2User? {
    if name.utf8.contains(UInt8(ascii: "/")) { return nil }
    return value(at: "\(Self.authRoot)/users/\(name)").flatMap { V2User(stored: $0) }
  }
}
