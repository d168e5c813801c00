import CEtcdOpenSSL
import EtcdBase
import EtcdPlatform

/// Cryptographically secure random bytes, for tokens and for passwords that nobody needs to know. The state machine must not use
/// them: it must decide the same on every member.
package func secureRandomBytes(_ count: Int) -> Bytes { secureRandomSource.value(count) }

/// OpenSSL's generator, which the simulator replaces.
package let secureRandomSource: PerProcess<(_ count: Int) -> Bytes> = PerProcess {
  { count in
    var bytes = Bytes(repeating: 0, count: count)
    invariant(RAND_bytes(&bytes, Int32(count)) == 1, "the system has no randomness to give")
    return bytes
  }
}

/// Cryptographically secure random letters. All 52 are equally likely.
package func secureRandomLetters(_ count: Int) -> String {
  let letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ".bytes
  var text = Bytes()
  while text.count < count {
    // 208 is the largest multiple of 52 in a byte. Using larger values would make some letters more likely.
    for byte in secureRandomBytes(count) where byte < 208 && text.count < count {
      text.append(letters[Int(byte) % 52])
    }
  }
  return String(utf8: text)
}

/// A random bcrypt hash, for which nobody knows a password. A user without any hash could not be given a password later.
package func unusablePasswordHash(cost: Int) -> String {
  "$2a$\(cost / 10)\(cost % 10)$" + secureRandomLetters(53)
}
