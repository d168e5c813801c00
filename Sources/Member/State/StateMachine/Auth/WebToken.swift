import EtcdBase

/// A JSON web token: its user, its expiry, and the part that is signed. Text only: `TokenKey` signs and verifies.
///
/// As RFC 7515 and 7519, and etcd 3.4: auth/jwt.go.
package struct WebToken: Equatable, Sendable {
  /// Whom a token was issued to.
  package struct Subject: Equatable, Sendable {
    package var credential: Credential
    /// `AuthStore.stamp` of the user's password. Go etcd neither writes nor reads this claim and the next.
    package var passwordStamp: UInt32?
    /// The timeline that the revision belongs to.
    package var timeline: RandomID?
    package init(_ credential: Credential, passwordStamp: UInt32? = nil, timeline: RandomID? = nil) {
      self.credential = credential
      self.passwordStamp = passwordStamp
      self.timeline = timeline
    }
  }

  package var algorithm: String
  package var subject: Subject
  /// Seconds since 1970. Nil if it never expires.
  package var expiry: Int64?
  /// Nil if it is valid at once.
  package var notBefore: Int64?
  /// The part that is signed: header and claims, encoded.
  package var signed: Bytes
  package var signature: Bytes

  // MARK: Writing

  /// The part of a new token that must be signed. Fields are in Go's order.
  package static func unsigned(_ subject: Subject, algorithm: String, expiry: Int64) -> Bytes {
    let header: JSONValue = JSONValue(["alg": .string(algorithm), "typ": .string("JWT")])
    let claims: JSONValue = JSONValue([
      "exp": .integer(expiry), "revision": .integer(subject.credential.revision),
      "stamp": subject.passwordStamp.map { .integer(UInt64($0)) },
      "timeline": subject.timeline.map { .string($0.hex) }, "username": .string(subject.credential.user),
    ])
    return encode(header.serialized()) + [0x2E] + encode(claims.serialized())
  }

  /// The token's text.
  package static func text(signed: Bytes, signature: Bytes) -> String {
    String(utf8: signed + [0x2E] + encode(signature))
  }

  // MARK: Reading

  /// Parses a token without verifying it. Nil if the text is no token, or names no user or revision. Before 3.4.25
  /// such a token stopped a member.
  package init?(_ text: String) {
    let parts = text.utf8.split(separator: 0x2E, omittingEmptySubsequences: false)
    guard parts.count == 3, text.utf8.count <= Limits.Auth.webTokenBytes else { return nil }
    guard let header = Self.object(parts[0]), let claims = Self.object(parts[1]),
      let signature = Self.decode(parts[2]), let algorithm = header["alg"]?.string,
      let user = claims["username"]?.string, let revision = claims["revision"]?.double,
      revision >= 0, revision < 0x1p63
    else { return nil }
    self.algorithm = algorithm
    self.signature = signature
    subject = Subject(
      Credential(user: user, revision: UInt64(revision)), passwordStamp: claims["stamp"]?.integer(UInt32.self),
      timeline: claims["timeline"]?.string.flatMap { RandomID(hex: $0) })
    signed = Bytes(parts[0]) + [0x2E] + Bytes(parts[1])
    for (name, field) in [("exp", \WebToken.expiry), ("nbf", \WebToken.notBefore)] {
      guard let claim = claims[name] else { continue }
      guard let seconds = claim.double, seconds.magnitude < 0x1p62 else { return nil }
      self[keyPath: field] = Int64(seconds)
    }
  }

  /// True if the token is valid at this time.
  package func isDue(unixSeconds now: Int64) -> Bool {
    now <= expiry ?? .max && now >= notBefore ?? .min
  }

  private static func object(_ part: Substring.UTF8View) -> JSONValue? {
    guard let bytes = decode(part), let value = try? JSONValue(parsing: bytes), value.members != nil else {
      return nil
    }
    return value
  }

  // MARK: Base64 without padding, with the alphabet for URLs

  private static func encode(_ content: Bytes) -> Bytes {
    var out = Base64.encode(content).bytes
    while out.last == 0x3D { out.removeLast() }
    for index in out.indices {
      if out[index] == 0x2B { out[index] = 0x2D } else if out[index] == 0x2F { out[index] = 0x5F }
    }
    return out
  }

  private static func decode(_ part: Substring.UTF8View) -> Bytes? {
    var text = Bytes()
    text.reserveCapacity(part.count + 3)
    for byte in part {
      switch byte {
      case 0x2D: text.append(0x2B)
      case 0x5F: text.append(0x2F)
      // These belong to the other alphabet.
      case 0x2B, 0x2F, 0x3D, 0x0A, 0x0D: return nil
      default: text.append(byte)
      }
    }
    while text.count % 4 != 0 { text.append(0x3D) }
    return try? Base64.decode(String(utf8: text))
  }
}
