import EtcdBase
import EtcdConfig
import Testing

@testable import EtcdTenancy

struct TenantsFileTests {
  private let blue = "tenants:\n  - {name: blue, users: [b], prefix: /blue/, max-bytes: 2GiB}\n"

  @Test func `shared keys have the owner's prefix and quota`() throws {
    let file = try TenantsFile((blue + "  - {name: r, users: [d], same-keys-as: blue, readonly: true}").bytes)
    #expect(file.entries.map(\.prefix) == ["/blue/".bytes, "/blue/".bytes])
    #expect(file.entries[1].quota == Amount(bytes: 2 << 30, keys: 0, leases: 10_000))
    #expect(file.entries.map(\.isReadOnly) == [false, true])
    #expect(file.admins == ["root"])
  }

  @Test(arguments: [
    ("name: g, users: [g], prefix: /blue/x", "overlaps the prefix \"/blue/\" of blue on line 2"),
    ("name: g, users: [g], prefix: /b", "overlaps"),
    ("name: g, users: [g], prefix: /blue/", "overlaps"),
    ("name: g, users: [g], prefix: ''", "must not be empty"),
    ("name: blue, users: [g], prefix: /g/", "appears twice"),
    ("name: g, users: [b], prefix: /g/", "already belongs to the tenant blue"),
    ("name: g, prefix: /g/", "needs a list of users"),
    ("name: g, users: [g]", "needs a prefix"),
    ("name: g, users: [g], same-keys-as: g", "must name a tenant that has a prefix"),
    ("name: g, users: [g], same-keys-as: blue, max-keys: 1", "max-keys cannot be used with same-keys-as"),
    ("name: g, users: [g], prefix: /g/, max-byte: 1", "unknown key"),
    ("name: g, users: [g], prefix: /g/, max-bytes: lots", "such as 500MB"),
    ("name: g, users: [g], prefix: /g/, max-keys: -1", "not negative"),
    ("name: g, users: [g], prefix: /g/, weight: 0", "between 1 and"),
  ])
  func `a mistake names its line`(entry: String, reason: String) throws {
    let failure = try #require(throws: YAMLFailure.self) { try TenantsFile((blue + "  - {\(entry)}").bytes) }
    #expect(failure.text.hasPrefix("line 3: "))
    #expect(failure.text.contains(reason))
  }

  @Test(arguments: ["", "tenants:", "admins: [a]"])
  func `a truncated file is rejected`(text: String) {
    #expect(throws: YAMLFailure.self) { try TenantsFile(text.bytes) }
  }

  @Test func `prefixes with the same lease checksum are rejected`() throws {
    let text =
      "tenants:\n  - {name: a, users: [a], prefix: /f8746dba8a/}\n  - {name: b, users: [b], prefix: /d8a1f58e0d/}"
    let failure = try #require(throws: YAMLFailure.self) { try TenantsFile(text.bytes) }
    #expect(failure.text.contains("the same lease checksum"))
  }
}
