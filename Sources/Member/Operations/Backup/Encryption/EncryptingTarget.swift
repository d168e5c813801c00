import EtcdBase
import EtcdDisk

/// Encrypts what is written to a target, and decrypts what is read. Readers get only bytes that have been authenticated.
///
/// It is used without keys too, so that an encrypted file is reported as such and not as damage. With keys it refuses unencrypted files,
/// because anyone with access to the target could have written those.
final class EncryptingTarget: BackupTarget {
  private let stored: any BackupTarget
  private let keys: BackupKeyFile?
  private let allowsUnencrypted: Bool
  /// `EncryptedFile.origin` of the files in each folder.
  private var origins: [String: Bytes] = [:]

  init(_ stored: any BackupTarget, keys: BackupKeyFile?, allowsUnencrypted: Bool = false) {
    self.stored = stored
    self.keys = keys
    self.allowsUnencrypted = allowsUnencrypted
  }

  var text: String { stored.text }
  func scan(_ folder: String) throws(BackupError) -> [BackupObject] { try stored.scan(folder) }
  func remove(_ path: String) throws(BackupError) { try stored.remove(path) }
  func discardUnfinished(in folder: String) { stored.discardUnfinished(in: folder) }

  // MARK: Writing

  /// Uses the key that the folder's name gives, so that a folder has only one key even while the key is rotated.
  func write(_ path: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError) {
    let folder: String = parentPath(of: path)
    let id: String? = BackupKey.id(ofFolder: folder)
    if keys == nil, id == nil { return try stored.write(path, next) }
    guard let key: BackupKey = keys?.all.first(where: { hex($0.id) == id }) else {
      throw BackupError("\(text)/\(folder) belongs to another encryption key", kind: .key)
    }
    var file: EncryptedFile = EncryptedFile(writing: path, key: key)
    origins[folder] = file.origin
    var (header, pending, isAtEnd): (Bytes?, Bytes, Bool) = (file.header, [], false)
    try stored.write(path) { () throws(BackupError) in
      if isAtEnd { return nil }
      var sealed: Bytes = header.take() ?? []
      guard let piece: Bytes = try next() else {
        isAtEnd = true
        return sealed + file.seal(pending[...])
      }
      pending += piece
      var rest: ArraySlice<UInt8> = pending[...]
      while rest.count >= EncryptedFile.chunkBytes {
        sealed += file.seal(rest.prefix(EncryptedFile.chunkBytes))
        rest = rest.dropFirst(EncryptedFile.chunkBytes)
      }
      pending = Bytes(rest)
      return sealed
    }
  }

  // MARK: Reading

  private enum Reading {
    case header
    case plaintext
    case encrypted(EncryptedFile)
  }

  func read(_ path: String, _ receive: (ByteSpan) throws(BackupError) -> Void) throws(BackupError) {
    var (state, pending): (Reading, Bytes) = (.header, [])
    try stored.read(path) { piece throws(BackupError) in
      if case .plaintext = state { return try receive(piece) }
      pending += piece
      if case .header = state, pending.count < EncryptedFile.headerBytes { return }
      try consume(&pending, &state, of: path, isAtEnd: false, receive)
    }
    try consume(&pending, &state, of: path, isAtEnd: true, receive)
  }

  /// Passes on as much of `pending` as can be authenticated, and leaves the rest there.
  private func consume(
    _ pending: inout Bytes, _ state: inout Reading, of path: String, isAtEnd: Bool,
    _ receive: (ByteSpan) throws(BackupError) -> Void
  ) throws(BackupError) {
    func deliver(_ bytes: Bytes) throws(BackupError) {
      if bytes.isEmpty { return }
      try bytes.withSpan { buffer throws(BackupError) in
        try receive(buffer)
      }
    }
    if case .header = state { state = try begin(path, with: &pending) }
    guard case .encrypted(var file) = state else { return try deliver(exchange(&pending, with: [])) }
    var start: Int = 0
    while pending.count - start >= EncryptedFile.sealedChunkBytes {
      try deliver(open(pending[start..<start + EncryptedFile.sealedChunkBytes], of: &file, at: path))
      start += EncryptedFile.sealedChunkBytes
    }
    pending.removeFirst(start)
    if isAtEnd { try deliver(open(pending[...], of: &file, at: path)) }
    state = .encrypted(file)
  }

  /// Decides how the file is read, and removes its header from `start`.
  private func begin(_ path: String, with start: inout Bytes) throws(BackupError) -> Reading {
    guard EncryptedFile.begins(start) else {
      if keys == nil || allowsUnencrypted { return .plaintext }
      throw BackupError(
        "it is not encrypted, so it cannot be authenticated. If it was written before encryption was turned on, "
          + "add --allow-unencrypted", kind: .key)
    }
    guard start.count >= EncryptedFile.headerBytes else { throw Self.tampered }
    let header: Bytes = Bytes(start.prefix(EncryptedFile.headerBytes))
    start.removeFirst(header.count)
    let version: UInt8 = header[EncryptedFile.magic.count]
    guard version == EncryptedFile.version else {
      throw BackupError(
        "it is damaged or of a later release: its encryption has version \(version), and this release reads \(EncryptedFile.version)",
        kind: .damage)
    }
    return .encrypted(EncryptedFile(header: header, path: path, key: try key(EncryptedFile.keyID(in: header))))
  }

  private func key(_ id: Bytes) throws(BackupError) -> BackupKey {
    guard let keys else {
      throw BackupError(
        "it is encrypted with the key \(hex(id)): name the file with that key by --encryption-key-file",
        kind: .key)
    }
    if let key: BackupKey = keys.all.first(where: { $0.id == id }) { return key }
    throw BackupError(
      "wrong encryption key: it is encrypted with the key \(hex(id)), but \(keys.path) has only "
        + keys.all.map { hex($0.id) }.joined(separator: ", "), kind: .key)
  }

  private func open(_ chunk: ArraySlice<UInt8>, of file: inout EncryptedFile, at path: String)
    throws(BackupError) -> Bytes
  {
    guard let plaintext: Bytes = file.open(chunk) else { throw Self.tampered }
    // The origin can be trusted only now that a chunk has authenticated the header.
    let folder: String = parentPath(of: path)
    guard origins[folder] ?? file.origin == file.origin else {
      throw BackupError("it was not written to the same folder as the files beside it", kind: .damage)
    }
    origins[folder] = file.origin
    return plaintext
  }

  private static let tampered: BackupError = BackupError(
    "it fails authentication: it was damaged, truncated, renamed or tampered with", kind: .damage)
}
