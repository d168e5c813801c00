import CEtcdXattr
import EtcdBase
import EtcdCLI
import EtcdPlatform
import Glibc

/// The owner, the mode and the extended attributes of a file, which include its ACL and its security label.
struct FilePermissions {
  private let status: stat
  private var attributes: [(name: [CChar], value: Bytes)] = []

  private static let accessList: String = "system.posix_acl_access"
  /// The kernel derives these from the content and the inode, so those of another file would be invalid.
  private static let digests: [String] = ["security.ima", "security.evm"]

  init(of path: String, _ status: stat) throws(Failure) {
    self.status = status
    var names = [CChar](repeating: 0, count: Limits.Agent.attributeBytes)
    let length: Int = listxattr(path, &names, names.count)
    guard length >= 0 || errno == ENOTSUP else { throw Self.failure("the extended attributes") }
    for name in names.prefix(max(0, length)).split(separator: 0).map({ Array($0) + [0] }) {
      guard !Self.digests.contains(Self.text(name)) else { continue }
      guard let value = Self.value({ getxattr(path, name, &$0, $1) }) else {
        if errno == ENODATA { continue }
        throw Self.failure("the attribute \(Self.text(name))")
      }
      attributes.append((name, value))
    }
  }

  /// The first step, for an empty file with mode 0600. The content is then never under another label.
  func applyLabels(to descriptor: Int32) throws(Failure) {
    for (name, value) in attributes where !Self.isAppliedLast(name) { try set(name, value, descriptor) }
  }

  /// The last step, because a write or a change of the owner clears the capabilities and the set-user-ID bit. At no point does anybody
  /// have access that the old file denies.
  func applyAccess(to descriptor: Int32) throws(Failure) {
    // The file may have inherited the directory's default ACL, whose entries the final mode would enable.
    if fgetxattr(descriptor, Self.accessList, nil, 0) > 0, fremovexattr(descriptor, Self.accessList) != 0 {
      throw Self.failure("the ACL")
    }
    guard fchmod(descriptor, status.st_mode & 0o600) == 0, fchown(descriptor, status.st_uid, status.st_gid) == 0
    else { throw Self.failure("the owner and mode") }
    // With an ACL, the group bits of the mode are its mask. Without it, they would let the group in.
    for (name, value) in attributes where Self.isAppliedLast(name) { try set(name, value, descriptor) }
    // Even a redundant chmod can rewrite an NFSv4 ACL.
    var present = stat()
    if fstat(descriptor, &present) == 0, present.st_mode == status.st_mode { return }
    guard fchmod(descriptor, status.st_mode & 0o7777) == 0 else { throw Self.failure("the owner and mode") }
  }

  private func set(_ name: [CChar], _ value: Bytes, _ descriptor: Int32) throws(Failure) {
    // A policy may forbid setting a label, even the one that the file has.
    guard Self.value({ fgetxattr(descriptor, name, &$0, $1) }) != value else { return }
    guard fsetxattr(descriptor, name, value, value.count, 0) == 0 else {
      throw Self.failure("the attribute \(Self.text(name))")
    }
  }

  private static func isAppliedLast(_ name: [CChar]) -> Bool {
    text(name).hasPrefix("system.") || text(name) == "security.capability"
  }

  private static func value(_ read: (inout Bytes, Int) -> Int) -> Bytes? {
    var buffer = Bytes(repeating: 0, count: Limits.Agent.attributeBytes)
    let length: Int = read(&buffer, Limits.Agent.attributeBytes)
    return length < 0 ? nil : Bytes(buffer[..<length])
  }

  private static func text(_ name: [CChar]) -> String {
    String(utf8: name.dropLast().map { UInt8(truncatingIfNeeded: $0) })
  }

  private static func failure(_ part: String) -> Failure {
    Failure(.error, "cannot keep \(part): \(systemText(errno))")
  }
}
