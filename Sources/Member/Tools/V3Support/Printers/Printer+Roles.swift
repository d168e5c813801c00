import EtcdBase
import EtcdCLI
import EtcdWire

extension Printer {
  package func role(_ role: String, _ reply: AuthRoleGetResponse) throws(Failure) {
    let fields: [String] = reply.perm.map {
      // As etcd 3.4: two blanks before the type.
      fieldLines([
        "PermType": " \($0.permType.name ?? "")", "Key": goQuoted($0.key), "RangeEnd": goQuoted($0.rangeEnd),
      ])
    }
    let showsAllKeys: Bool = version == .v37 && role == "root" && reply.perm.isEmpty
    let permissions: [Permission] =
      showsAllKeys ? [Permission(permType: .readwrite, rangeEnd: RangeEnd.open)] : reply.perm
    try show(reply, fields: headerFields(reply.header) + fields.joined()) {
      Output.line("Role \(role)")
      Output.line("KV Read:")
      for permission in permissions where permission.allowsReading { line(permission) }
      Output.line("KV Write:")
      for permission in permissions where permission.allowsWriting { line(permission) }
    }
  }

  package func revocation(_ role: String, _ key: Bytes, _ end: Bytes, _ reply: AuthRoleRevokePermissionResponse)
    throws(Failure)
  {
    try show(reply, fields: headerFields(reply.header)) {
      Output.write(
        end.isEmpty ? "Permission of key ".bytes + key : "Permission of range ".bytes + range(key, end))
      Output.line(" is revoked from role \(role)")
    }
  }

  private func line(_ permission: Permission) {
    let (key, end): (Bytes, Bytes) = (permission.key, permission.rangeEnd)
    Output.write("\t".bytes + (end.isEmpty ? key : range(key, end)))
    let isPrefix: Bool = RangeEnd.ofPrefix(key) == end && !(version == .v37 && key.isEmpty)
    Output.line(isPrefix ? " (prefix ".bytes + key + ")".bytes : [])
  }

  /// As etcd 3.4: an open range has no closing bracket.
  private func range(_ key: Bytes, _ end: Bytes) -> Bytes {
    let last: Bytes = end == RangeEnd.open ? "<open ended>".bytes : end + ")".bytes
    return "[".bytes + key + ", ".bytes + last
  }
}
