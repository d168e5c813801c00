import EtcdBase
import EtcdMVCC
import EtcdMirror
import EtcdTLS

/// One credential, and what the cluster last said about it.
final class KnownClient {
  /// A password and a certificate of the same name are separate, because members may accept only one of them.
  enum ID: Hashable, Comparable {
    case anonymous
    /// The ID is empty if the certificate has none.
    case certificate(user: Key, id: String)
    case password(user: Key)
    case token(digest: Key)
  }

  /// The state of the mirror before it asked a member. If the member then allows a read, every value up to this revision was written
  /// before the client's access ended.
  struct Stamp: Comparable {
    var time: Instant
    var copy: Permitted
    /// The cluster's last known auth revision; nil if members do not report it.
    var authRevision: UInt64?

    static func < (a: Stamp, b: Stamp) -> Bool { (a.time, a.copy.revision) < (b.time, b.copy.revision) }
  }

  let id: ID
  /// The credential was valid at this time.
  let seenAt: Instant
  /// Nil for a token whose user is not known.
  var name: String?
  var grant: (permissions: ReadPermissions, stamp: Stamp)?
  /// Why the client could not read in an outage, although it may read now.
  var problem: String?
  /// A bcrypt hash of the password, and the key that verifies its `OutageToken`s. Release 0.6.0 stored no key.
  var verifier: (hash: Bytes, key: Bytes?)?
  /// When a token lapses, in seconds since 1970.
  var expiry: Int64?
  var activeAt: Instant?

  // The rest is only in memory.
  /// The client's token, or for a password that of the proxy's own login. Empty if there is none.
  var token: String = ""
  var isFromLogin: Bool = false
  var password: String?
  var signingKey: SigningKey?
  /// The first review that has not confirmed the grant.
  var dueSince: Instant?
  /// The last fetch that also looked for new permissions.
  var explored: Stamp?
  var fetch: PermissionFetch?

  init(_ id: ID, name: String?, seenAt: Instant) {
    self.id = id
    self.name = name
    self.seenAt = seenAt
  }

  /// For a login with a password that may differ from that of `old`.
  convenience init(replacing old: KnownClient, at now: Instant) {
    self.init(old.id, name: old.name, seenAt: now)
    activeAt = now
    guard old.isUsable else { return }
    grant = old.grant
    verifier = old.verifier
  }

  var isToken: Bool { if case .token = id { true } else { false } }
  var isPassword: Bool { if case .password = id { true } else { false } }
  var isCertificate: Bool { if case .certificate = id { true } else { false } }
  var isUsable: Bool { grant != nil && problem == nil && (verifier != nil || !isPassword) }
  /// The proxy can call a member in this client's name. After a restart, that needs the client to show its secret again.
  var canFetch: Bool { isToken ? !token.isEmpty : !isPassword || signingKey != nil }
  var ranges: [KeyRange] { grant?.permissions.readable.keyRanges ?? [] }
  var byteCount: Int { grant?.permissions.readable.byteCount ?? 0 }
  func mayRead(_ keys: KeyRange) -> Bool {
    grant?.permissions.readable.contains(key: keys.key, rangeEnd: keys.rangeEnd) == true
  }

  /// A token's user has another field than `name`, which release 0.6.0 would take for a certificate user.
  func json(asOf time: Instant) -> JSONValue {
    let validAt: Instant = isToken ? seenAt : grant?.stamp.time ?? seenAt
    func base64(_ bytes: Bytes?) -> JSONValue? { bytes.map { .string(Base64.encode($0)) } }
    let digest: Bytes? = if case .token(let digest) = id { digest.bytes } else { nil }
    let certificate: String? = if case .certificate(_, let id) = id, !id.isEmpty { id } else { nil }
    return JSONValue([
      isToken ? "user" : "name": name.map { .string($0) }, "certificateID": certificate.map { .string($0) },
      "hash": verifier.map { .string(String(utf8: $0.hash)) }, "key": base64(verifier?.key),
      "digest": base64(digest), "expiry": expiry.map { .integer($0) },
      "age": .integer((time - validAt).nanoseconds),
      "authRevision": grant?.stamp.authRevision.map { .integer($0) },
      "idle": isToken ? nil : activeAt.map { .integer((time - $0).nanoseconds) },
      "partial": grant?.permissions.isComplete == false ? .bool(true) : nil,
      "readable": .array(
        ranges.map { JSONValue(strings: [Base64.encode($0.key), Base64.encode($0.rangeEnd)]) }),
    ])
  }

  convenience init?(_ json: JSONValue, _ stamp: Stamp) {
    let name: String? = (json["name"] ?? json["user"])?.string
    let validAt: Instant = json["age"]?.instant(before: stamp.time) ?? stamp.time
    if let digest = json["digest"]?.base64Bytes {
      self.init(.token(digest: Key(digest)), name: name, seenAt: validAt)
    } else if let name {
      let certificate: ID = .certificate(user: Key(name), id: json["certificateID"]?.string ?? "")
      self.init(json["hash"] == nil ? certificate : .password(user: Key(name)), name: name, seenAt: validAt)
    } else {
      return nil
    }
    let ranges: [KeyRange] = (json["readable"]?.array ?? []).compactMap { pair in
      let ends: [Bytes] = pair.array?.compactMap(\.base64Bytes) ?? []
      return ends.count == 2 ? KeyRange(ends[0], ends[1]) : nil
    }
    grant = (ReadPermissions(ranges, isComplete: json["partial"] == nil), stamp)
    grant?.stamp.time = validAt
    grant?.stamp.authRevision = json["authRevision"]?.uint64
    verifier = json["hash"]?.string.map { ($0.bytes, json["key"]?.base64Bytes) }
    expiry = json["expiry"]?.int64
    activeAt = json["idle"]?.instant(before: stamp.time)
  }
}
