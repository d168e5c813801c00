import EtcdBase
import EtcdPlatform
import Foundation
import Testing

@testable import EtcdBackup

@Suite struct EncryptionTests {
  private let home: TemporaryDirectory = TemporaryDirectory()
  private let stored: MemoryTarget = MemoryTarget()
  private static let secret: String = String(repeating: "0f", count: 32)
  private static let chunk: Int = EncryptedFile.chunkBytes

  private func keys(_ text: String = secret) throws -> BackupKeyFile {
    let path: String = home.path + "/" + UUID().uuidString
    try text.write(toFile: path, atomically: false, encoding: .utf8)
    return try #require(try BackupKeyFile(path: path))
  }

  /// Returns the path.
  private func write(_ content: Bytes, folder: String = "a", name: String = "f") throws -> String {
    let keys: BackupKeyFile = try keys()
    let path: String = "\(folder)\(keys.current.folderSuffix)/\(name)"
    var rest: ArraySlice<UInt8> = content[...]
    try EncryptingTarget(stored, keys: keys).write(path) {
      defer { rest = rest.dropFirst(50_000) }
      return rest.isEmpty ? nil : Bytes(rest.prefix(50_000))
    }
    return path
  }

  private func read(_ path: String, from target: EncryptingTarget? = nil) throws -> Bytes {
    var content: Bytes = []
    try (target ?? EncryptingTarget(stored, keys: keys())).read(path) { content += $0 }
    return content
  }

  @Test(arguments: [0, 1, chunk - 1, chunk, chunk + 1, 2 * chunk])
  func `a file of any size is read back`(count: Int) throws {
    let content: Bytes = Bytes(repeating: 7, count: count)
    let path: String = try write(content)
    #expect(try read(path) == content)
    #expect(stored.files[path]?.count == Int(EncryptedFile.size(of: UInt64(count))))
    let first: Bytes? = stored.files[path]
    #expect(try stored.files[write(content)]?.suffix(16) != first?.suffix(16))
  }

  /// Computed with Python's `hmac` and `cryptography`, from the description of the format.
  @Test func `version 1 of the format stays readable`() throws {
    stored.files["any/f"] = try Base64.decode(
      "RVRDREVOQwGnSG6+8lOZCwABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4fICEiIyQlJicoKSorLC0uLw0THAUr21Xe6ZZPO57/OWS0+zcGEAQ="
    )
    #expect(try read("any/f") == "backup".bytes)
  }

  @Test func `every change of a file is noticed`() throws {
    let path: String = try write(Bytes(repeating: 7, count: 2 * Self.chunk))
    let good: Bytes = try #require(stored.files[path])
    let (head, size): (Int, Int) = (EncryptedFile.headerBytes, EncryptedFile.sealedChunkBytes)
    let (header, end): (Bytes, Bytes) = (Bytes(good[..<head]), Bytes(good[(head + 2 * size)...]))
    let (one, two): (Bytes, Bytes) = (
      Bytes(good[head..<head + size]), Bytes(good[head + size..<head + 2 * size])
    )
    var changes: [Bytes] = [[], Bytes(good.prefix(20)), Bytes(good.dropLast()), good + [0]]
    let rearranged: [[Bytes]] = [[], [one], [one, two], [one, end], [two, one, end], [one, one, end]]
    changes += rearranged.map { header + $0.joined() }
    for place in Array(0...head) + [good.count - 1] {
      changes.append(good)
      changes[changes.count - 1][place] ^= 1
    }
    let target: EncryptingTarget = EncryptingTarget(stored, keys: try keys())
    for (number, changed) in changes.enumerated() {
      stored.files[path] = changed
      #expect(throws: BackupError.self, "change \(number)") { try read(path, from: target) }
    }
  }

  @Test func `a folder can be renamed, but not a file, and folders cannot be mixed`() throws {
    stored.files["copy/f"] = try stored.files[write([1])]
    stored.files["copy/renamed"] = stored.files["copy/f"]
    stored.files["copy/g"] = try stored.files[write([2], folder: "b", name: "g")]
    let target: EncryptingTarget = EncryptingTarget(stored, keys: try keys())
    #expect(try read("copy/f", from: target) == [1])
    for path in ["copy/renamed", "copy/g"] {
      #expect(throws: BackupError.self) { try read(path, from: target) }
    }
  }

  @Test func `with a key nothing is written in clear text`() throws {
    #expect(throws: BackupError.self) { try EncryptingTarget(stored, keys: keys()).write("plain/f") { nil } }
    #expect(stored.files.isEmpty)
  }

  @Test func `a key file has keys in hex or base64, and comments`() throws {
    let other: Bytes = Bytes(repeating: 1, count: 32)
    let found: BackupKeyFile = try keys(
      "# new\r\n \(Base64.encode(other))\r\n\n\(Self.secret.uppercased()) # old")
    #expect(found.all.map(\.secret) == [other, Bytes(repeating: 15, count: 32)])
  }

  @Test(arguments: [
    "", "# none", "password", secret + "0f", String(secret.dropLast()), secret + "\nx", secret + " " + secret,
  ])
  func `a malformed key file is refused`(text: String) {
    #expect(throws: BackupError.self) { try keys(text) }
  }
}
