import EtcdBase
import EtcdConfig
import EtcdStateMachine
import EtcdTLS

/// The kind of tokens that `--auth-token` selects, and their keys. As etcd 3.4: auth/store.go, NewTokenProvider.
package struct TokenProvider {
  package let kind: TokenKind
  /// Verifies signed tokens on the event loop; nil for other kinds.
  let key: TokenKey?
  /// One for each thread that signs; empty if the key can only verify.
  let signingKeys: [TokenKey]
  /// Lifetime of a signed token.
  let signedTTL: TimeSpan

  private struct InvalidOptions: Error, CustomStringConvertible {
    let description: String = "auth: invalid auth options"
  }

  package init(_ settings: Settings, _ log: Log) throws {
    switch settings.authTokenType {
    case .none:
      self.init(.none)
    case .simple:
      log(.warning, "simple token is not cryptographically signed")
      self.init(.simple(ttl: settings.authTokenTTL > .zero ? settings.authTokenTTL : .seconds(300)))
    case .signed(let options):
      if !options.unknown.isEmpty {
        log(.warning, "unknown JWT options: [\(options.unknown.joined(separator: " "))]")
      }
      guard let algorithm = TokenAlgorithm(rawValue: options.algorithm) else {
        throw InvalidOptions()
      }
      func key() throws(TLSError) -> TokenKey {
        try TokenKey(algorithm, publicFile: options.publicKeyFile, privateFile: options.privateKeyFile)
      }
      let first = try key()
      if let mark = first.secretMark {
        log(.warning, mark.warning(about: "the JWT secret in \(options.privateKeyFile)"))
      }
      let count = first.canSign ? PasswordPool.threadCount : 0
      self.init(.signed, key: first, signingKeys: try (0..<count).map { _ in try key() }, ttl: options.ttl)
    }
  }

  private init(_ kind: TokenKind, key: TokenKey? = nil, signingKeys: [TokenKey] = [], ttl: TimeSpan = .zero) {
    self.kind = kind
    self.key = key
    self.signingKeys = signingKeys
    signedTTL = ttl
  }
}

/// Verifies signed tokens. Valid ones are cached, so that a client's next call costs one look-up.
struct TokenVerifier {
  private let key: TokenKey
  private var verified: VerifiedTokens = VerifiedTokens()
  /// Signatures checked so far. Each takes up to a millisecond.
  private(set) var checkCount = 0

  init(_ key: TokenKey) { self.key = key }

  /// Nil for an invalid or expired token.
  mutating func subject(of text: String, unixSeconds now: Int64) -> WebToken.Subject? {
    let name = Key(text)
    if let known = verified.subject(of: name, unixSeconds: now) { return known }
    guard let token = WebToken(text), token.algorithm == key.algorithm.rawValue, token.isDue(unixSeconds: now)
    else { return nil }
    checkCount &+= 1
    guard key.isGood(token.signature, of: token.signed) else { return nil }
    verified.add(token, as: name)
    return token.subject
  }
}
