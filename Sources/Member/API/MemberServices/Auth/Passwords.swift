import EtcdBase
import EtcdCrypt
import EtcdTLS
import EtcdWire

/// Password hashes as etcd stores them: bcrypt, `$2a$`, 60 bytes. They are slow on purpose, so they run on other threads. The
/// only exception is a clear-text password that a member of 3.4 wrote into the Raft log.
package enum Passwords {
  private static let longest = 72

  /// - Parameter cost: the binary logarithm of the work, 4 to 31.
  /// - Parameter salt: at least 16 bytes, of which the first 16 are used.
  package static func hash(_ password: String, cost: Int, salt: Bytes = secureRandomBytes(16)) throws(RPCStatus)
    -> Bytes
  {
    let bytes = Array(password.utf8)
    if bytes.count > longest { throw .passwordTooLong }
    if bytes.contains(0) { throw .passwordHoldsZero }
    guard let setting = bcryptSetting(cost: cost, entropy: Bytes(salt.prefix(16))),
      let hash = bcrypt(bytes, setting)
    else { throw .unmapped("auth: the password cannot be hashed") }
    return "$2a$".bytes + hash.dropFirst(4)
  }

  /// True for a hash that Go's bcrypt and `matches` both read, such as `$2a$10$` and 53 characters of salt and checksum.
  static func isHash(_ hash: Bytes, costs: ClosedRange<Int>) -> Bool {
    let parts: [ArraySlice<UInt8>] = hash.split(separator: UInt8(ascii: "$"), omittingEmptySubsequences: false)
    guard parts.map(\.count) == [0, 2, 2, 53], ["2a", "2b", "2y"].contains(String(utf8: parts[1])),
      let cost = Int(String(utf8: parts[2])), parts[2].first != UInt8(ascii: "+")
    else { return false }
    let alphabet: Bytes = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".bytes
    return costs.contains(cost) && parts[3].allSatisfy { alphabet.contains($0) }
  }

  /// The bytes that decide a comparison: the first 72. Passwords with a zero byte match nothing, so they are all alike.
  static func significant(_ password: String) -> Bytes {
    password.utf8.contains(0) ? [0] : Bytes(password.utf8.prefix(longest))
  }

  static func matches(_ password: String, _ hash: Bytes) -> Bool {
    let bytes = significant(password)
    guard hash.count == 60, hash[0] == 0x24, hash[1] == 0x32, hash[3] == 0x24, !bytes.contains(0) else {
      return false
    }
    // Go's 2a is libcrypt's 2b. libcrypt's 2a works around a bug that Go never had.
    guard let own = bcrypt(bytes, "$2b$".bytes + hash.dropFirst(4)), own.count == hash.count
    else {
      return false
    }
    var difference: UInt8 = 0
    for index in 4..<hash.count { difference |= own[index] ^ hash[index] }
    return difference == 0
  }
}

extension RPCStatus {
  /// bcrypt would ignore all but the first 72 bytes. The text is that of Go's bcrypt, as in etcd 3.4.45.
  static let passwordTooLong = RPCStatus.unmapped("bcrypt: password length exceeds 72 bytes")
  /// libcrypt would stop at the zero byte.
  static let passwordHoldsZero = RPCStatus(.invalidArgument, "etcdserver: a password may hold no zero byte")
}
