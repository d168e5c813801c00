import EtcdBase
import EtcdWire
import Testing

@testable import EtcdMemberServices

@Suite struct PasswordTests {
  @Test func `a hash is the one of etcd: 2a, its cost, 60 bytes`() throws {
    let hash = try Passwords.hash("secret", cost: 4)
    #expect(String(utf8: hash.prefix(7)) == "$2a$04$")
    #expect(hash.count == 60)
    #expect(Passwords.matches("secret", hash))
    #expect(!Passwords.matches("Secret", hash))
    #expect(try Passwords.hash("secret", cost: 4) != hash)
  }

  @Test func `the first 16 bytes of a given salt determine the hash`() throws {
    let hash = try Passwords.hash("secret", cost: 4, salt: Bytes(0..<16))
    #expect(Passwords.matches("secret", hash))
    #expect(try Passwords.hash("secret", cost: 4, salt: Bytes(0..<32)) == hash)
    #expect(try Passwords.hash("secret", cost: 4, salt: Bytes(1..<17)) != hash)
  }

  /// Made by Go's golang.org/x/crypto/bcrypt through Debian's etcd.
  @Test(arguments: [
    ("secret", "$2a$04$JlQvadTf.5KVXV6Z48mnQOgnrz5K0tB742XyC6jeBNzRPvkrPklsS"),
    ("pässwört", "$2a$04$pHZ6o4nF0SmGmGjc7s0You7T53InBwf2aBHLbLHrx15wt2qA9HLde"),
    ("", "$2a$04$IbRzQGfqdb23Db5pAilayuBe0uo1WSaQsNVTHnDd8KoWm1obn0dny"),
  ])
  func `hashes of Go are understood`(password: String, hash: String) {
    #expect(Passwords.matches(password, hash.bytes))
    #expect(!Passwords.matches(password + "x", hash.bytes))
  }

  @Test func `what cannot be kept faithfully is refused`() {
    #expect(throws: RPCStatus.passwordTooLong) {
      try Passwords.hash(String(repeating: "a", count: 73), cost: 4)
    }
    #expect(throws: RPCStatus.passwordHoldsZero) { try Passwords.hash("a\0b", cost: 4) }
  }

  @Test(arguments: ["a\0b", "a\0"])
  func `a zero byte does not end a password`(password: String) throws {
    let hash = try Passwords.hash("a", cost: 4)
    #expect(!Passwords.matches(password, hash))
  }

  @Test(arguments: ["", "*", "$2a$", "$1$salt$hash", "hash of x"])
  func `what is no hash matches nothing`(hash: String) { #expect(!Passwords.matches("x", hash.bytes)) }
}
