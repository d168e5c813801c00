import EtcdBase

/// The file that says which member writes a folder, and with which `--backup-retention`, so that other members can respect it:
///
///     0000000000000000.MEMBER.MILLISECONDS.retention
///
/// Only the name is read, which needs no encryption key.
struct RetentionRecord: Hashable {
  let member: UInt64
  /// Zero: everything is kept.
  let milliseconds: Int64

  var name: String { "\(hex16(0)).\(hex16(member)).\(milliseconds).retention" }
}

extension RetentionRecord {
  /// Nil if this is not the name of such a file.
  init?(name: String) {
    let parts = name.split(separator: ".")
    guard parts.count == 4, let member = UInt64(parts[1], radix: 16), let milliseconds = Int64(parts[2]),
      milliseconds >= 0
    else { return nil }
    self.init(member: member, milliseconds: milliseconds)
    guard self.name == name else { return nil }
  }
}
