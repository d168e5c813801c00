import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdTLS
import Synchronization

/// A secret that encrypts backups.
struct BackupKey: Sendable {
  static let idBytes: Int = 8

  let secret: Bytes
  /// Names the key in files, folders and messages. It reveals nothing about the secret.
  let id: Bytes

  init(secret: Bytes) {
    self.secret = secret
    id = Bytes(AuthenticatedCipher.derive(from: secret, for: "etcd backup key id".bytes).prefix(Self.idBytes))
  }

  /// The end of the name of a folder whose files this key encrypts.
  var folderSuffix: String { "-k" + hex(id) }

  /// The ID in the name of a chain's folder, in hex digits. Nil if the folder is not encrypted.
  static func id(ofFolder path: String) -> String? {
    guard let last: Substring = lastPart(of: path).split(separator: "-").dropFirst().last, last.first == "k"
    else { return nil }
    return String(last.dropFirst())
  }
}

/// The file of `--backup-encryption-key-file`: one key per line, as 64 hex digits or in base64. The first key encrypts new backups. The
/// others only decrypt older ones. Empty lines and lines that start with `#` are ignored.
package final class BackupKeyFile: Sendable {
  let path: String
  /// Never empty.
  private let keys: Mutex<[BackupKey]>

  /// Nil if `path` is empty. Throws if the file cannot be read, or has a line that is not a key.
  package init?(path: String) throws(BackupError) {
    if path.isEmpty { return nil }
    self.path = path
    keys = Mutex(try Self.read(path))
  }

  var current: BackupKey { keys.withLock { $0[0] } }
  var all: [BackupKey] { keys.withLock { $0 } }

  /// Reads the file again. After an error the earlier keys stay in use.
  func reload() throws(BackupError) {
    let found: [BackupKey] = try Self.read(path)
    keys.withLock { $0 = found }
  }

  private static func read(_ path: String) throws(BackupError) -> [BackupKey] {
    let (bytes, failure): (Bytes, String?) = PipedFiles.read(path, limit: Limits.Backup.credentialsBytes)
    if let failure { throw BackupError("the encryption key file cannot be read: \(failure)") }
    let advice: String = "Create a key with `openssl rand -hex 32`"
    var keys: [BackupKey] = []
    let lines = ByteOrderMark.decode(bytes).split(separator: 0x0A, omittingEmptySubsequences: false)
    for (number, line) in lines.enumerated() {
      let words: [ArraySlice<UInt8>] = line.split { " \t\r".utf8.contains($0) }
      guard let word: ArraySlice<UInt8> = words.first, word.first != UInt8(ascii: "#") else { continue }
      // The line itself stays out of the message: it may be a key with one wrong character.
      guard words.count == 1 || words[1].first == UInt8(ascii: "#"), let secret: Bytes = secret(Bytes(word))
      else {
        throw BackupError(
          "line \(number + 1) of the encryption key file \(path) is not a key: 32 bytes are expected, as 64 hex digits or in base64. "
            + advice)
      }
      keys.append(BackupKey(secret: secret))
    }
    if keys.isEmpty { throw BackupError("the encryption key file \(path) has no key. \(advice)") }
    return keys
  }

  private static func secret(_ text: Bytes) -> Bytes? {
    let digits: Bytes = text.compactMap(hexValue)
    let decoded: Bytes? =
      digits.count == text.count && digits.count.isMultiple(of: 2)
      ? stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
      : try? Base64.decode(String(utf8: text))
    return decoded?.count == AuthenticatedCipher.keyBytes ? decoded : nil
  }
}
