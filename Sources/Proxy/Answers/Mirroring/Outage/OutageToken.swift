import EtcdBackend
import EtcdBase
import EtcdTLS

/// The token of a login during an outage: a user and a time, signed with a key that is derived from the user's password.
///
/// Each mirror that has saved the user has the same public key, so it accepts the tokens of the others, but cannot create one without
/// the password. The text has no dot, so that no member waits for a Raft index in it.
struct OutageToken {
  static let prefix: String = "offline-"
  let user: String
  /// Nanoseconds since 1970.
  let issuedAt: Int64
  private let signed: Bytes
  private let signature: Bytes

  /// The salt for deriving the key. It is the same at all mirrors of a cluster.
  static func salt(user: String, cluster: UInt64) -> Bytes {
    "etcd outage token \(cluster) \(user)".bytes.withSpan { Digest256.of($0) }
  }

  static func text(user: String, issuedAt: Int64, _ key: SigningKey) -> String {
    let signed: Bytes = "\(issuedAt) \(user)".bytes
    let text: String = Base64.encode(key.signature(of: signed) + signed)
    return prefix + String(text.compactMap { $0 == "=" ? nil : $0 == "+" ? "-" : $0 == "/" ? "_" : $0 })
  }

  init?(_ text: String) {
    guard text.hasPrefix(Self.prefix),
      let bytes = try? Base64.decodeAnyForm(String(text.dropFirst(Self.prefix.count)))
    else { return nil }
    signature = Bytes(bytes.prefix(64))
    signed = Bytes(bytes.dropFirst(64))
    guard let space = signed.firstIndex(of: 0x20), let time = Int64(String(utf8: signed[..<space])) else {
      return nil
    }
    issuedAt = time
    user = String(utf8: signed[(space + 1)...])
  }

  func isSigned(by publicKey: Bytes) -> Bool {
    SigningKey.verifies(signature, of: signed, publicKey: publicKey)
  }
}
