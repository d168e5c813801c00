import EtcdBase
import EtcdMVCC
import EtcdMirror
import EtcdTLS
import Testing

@testable import EtcdMirroring

@Suite struct KnownClientTests {
  private let stamp = KnownClient.Stamp(
    time: Instant(nanoseconds: 100), copy: Permitted(revision: 7, freshSince: nil))

  private func client(_ text: String) throws -> KnownClient {
    try #require(KnownClient(try JSONValue(parsing: text.bytes), stamp))
  }

  @Test func `a record without a certificate ID, as release 0.6.0 writes it, fits no certificate that has one`()
    throws
  {
    let record = try client(#"{"name":"shop","authRevision":3,"age":1,"readable":[["YQ==","Yg=="]]}"#)
    #expect(record.id == .certificate(user: Key("shop"), id: ""))
    #expect(record.mayRead(KeyRange("a1".bytes, [])) && !record.mayRead(KeyRange("b".bytes, [])))
    #expect(record.grant?.stamp.authRevision == 3)
  }

  @Test func `a password of release 0.6.0 is usable without a key`() throws {
    let record = try client(#"{"name":"shop","hash":"$2b$x","age":1,"readable":[]}"#)
    #expect(record.id == .password(user: Key("shop")))
    #expect(record.isUsable && !record.canFetch && record.verifier?.key == nil)
  }

  @Test(arguments: [
    KnownClient.ID.certificate(user: Key("shop"), id: "a1"), .password(user: Key("shop")),
    .token(digest: Key("d")),
  ])
  func `a client survives the disk, and its secrets do not reach it`(id: KnownClient.ID) throws {
    let old = KnownClient(id, name: "shop", seenAt: stamp.time)
    old.grant = (ReadPermissions([KeyRange("a".bytes, "b".bytes)], isComplete: false), stamp)
    old.token = "secret"
    old.password = "secret"
    old.expiry = 9
    old.activeAt = Instant(nanoseconds: 60)
    if old.isPassword { old.verifier = ("hash".bytes, "key".bytes) }
    let text = String(utf8: old.json(asOf: stamp.time).serialized())
    let new = try client(text)
    #expect(new.id == id && new.name == "shop" && new.expiry == 9)
    #expect(new.grant?.permissions == old.grant?.permissions && new.verifier?.key == old.verifier?.key)
    #expect(new.activeAt == (old.isToken ? nil : old.activeAt))
    #expect(!text.contains("secret"))
    // Release 0.6.0 would take a token with this field for a certificate.
    #expect((old.json(asOf: stamp.time)["name"] == nil) == old.isToken)
  }

  @Test func `an outage token verifies only with its own key, user and time`() throws {
    let key = try #require(SigningKey(seed: Bytes(repeating: 1, count: 32)))
    let other = try #require(SigningKey(seed: Bytes(repeating: 2, count: 32)))
    let text = OutageToken.text(user: "a b.c", issuedAt: 5, key)
    let token = try #require(OutageToken(text))
    #expect(token.user == "a b.c" && token.issuedAt == 5 && !text.contains("."))
    #expect(token.isSigned(by: key.publicKey) && !token.isSigned(by: other.publicKey))
    let later = OutageToken.text(user: "a b.c", issuedAt: 6, other)
    #expect(OutageToken(String(text.prefix(93) + later.dropFirst(93)))?.isSigned(by: key.publicKey) != true)
    for bad in ["offline-", "offline-!", "offline-AAAA", "abc.1"] { #expect(OutageToken(bad) == nil) }
  }
}
