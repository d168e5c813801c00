import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdTLS

/// The format of an encrypted backup file, and the cipher for one such file.
///
///     "ETCDENC"  version (1)  key ID (8)  origin (16)  salt (32)      the header
///     ciphertext (65,536)  tag (16)                                   any number of full chunks
///     ciphertext (0 to 65,535)  tag (16)                              the last chunk, which is never full
///
/// Whoever can write to the target may change, shorten, reorder, rename or exchange files. A reader notices all of that:
///
/// - Each file has its own AES-256-GCM key, derived from the secret, the header and the file's name. A changed header or name gives
///   another key, so no chunk opens.
/// - A chunk's nonce is its number and whether it is the last, so chunks cannot be moved, repeated or dropped.
/// - The origin is a hash of the folder to which the file was written. All files in one folder must have the same origin, so files of
///   other members or clusters cannot be mixed in, while a folder can still be copied or renamed as a whole.
///
/// Names and sizes are not secret, and the removal of whole files is not prevented.
package struct EncryptedFile {
  static let magic: Bytes = "ETCDENC".bytes
  static let version: UInt8 = 1
  static let headerBytes: Int = 64
  static let chunkBytes: Int = 65_536
  static let sealedChunkBytes: Int = chunkBytes + AuthenticatedCipher.tagBytes
  private static let keyIDRange: Range<Int> = 8..<16
  private static let originRange: Range<Int> = 16..<32

  let header: Bytes
  private let cipher: AuthenticatedCipher
  private var chunkNumber: UInt64 = 0

  /// Begins a new file.
  init(writing path: String, key: BackupKey) {
    let folder: Bytes = parentPath(of: path).bytes.withSpan { Digest256.of($0) }
    let start: Bytes = Self.magic + [Self.version] + key.id + folder.prefix(Self.originRange.count)
    self.init(header: start + secureRandomBytes(Self.headerBytes - start.count), path: path, key: key)
  }

  init(header: Bytes, path: String, key: BackupKey) {
    self.header = header
    let purpose: Bytes = "etcd backup file".bytes + header + lastPart(of: path).bytes
    cipher = AuthenticatedCipher(key: AuthenticatedCipher.derive(from: key.secret, for: purpose))
  }

  var origin: Bytes { Bytes(header[Self.originRange]) }
  static func keyID(in header: Bytes) -> Bytes { Bytes(header[keyIDRange]) }

  /// Whether a file that starts with these bytes is encrypted.
  package static func begins(_ bytes: Bytes) -> Bool { bytes.starts(with: magic) }

  /// The size of the file that holds so many bytes.
  static func size(of plaintext: UInt64) -> UInt64 {
    plaintext + UInt64(headerBytes) + (plaintext / UInt64(chunkBytes) + 1)
      * UInt64(AuthenticatedCipher.tagBytes)
  }

  /// Encrypts the next chunk. One that is not full ends the file.
  mutating func seal(_ chunk: ArraySlice<UInt8>) -> Bytes {
    let nonce: Bytes = nextNonce(isLast: chunk.count < Self.chunkBytes)
    return cipher.seal(chunk, nonce: nonce)
  }

  /// Decrypts the next chunk. Nil if it is not the one that was written at this place.
  mutating func open(_ chunk: ArraySlice<UInt8>) -> Bytes? {
    let nonce: Bytes = nextNonce(isLast: chunk.count < Self.sealedChunkBytes)
    return cipher.open(chunk, nonce: nonce)
  }

  private mutating func nextNonce(isLast: Bool) -> Bytes {
    defer { chunkNumber += 1 }
    return Bytes(bigEndian: chunkNumber) + [0, 0, 0, isLast ? 1 : 0]
  }
}
