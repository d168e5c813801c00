import EtcdBackup
import EtcdBase
import EtcdMemberServices
import EtcdWire

/// Members of Go's etcd 3.4 write passwords into the log as clear text. Backups get their hashes instead: nobody shall find a password
/// there, and the tool that restores cannot hash it.
enum ClearPasswords {
  /// The tags of the requests that add a user or change a password, as the log has them.
  private static let tags: [Bytes] = [[0xE2, 0x44], [0xFA, 0x44]]
  /// A request with a user's name and password is short. Longer entries are not searched.
  private static let longestRequest = 4_096

  static func hash(in batch: inout BackupBatch, cost: Int) {
    for place in batch.entries.indices where mayHaveOne(batch.entries[place]) {
      if let data = hashed(batch.entries[place].data ?? [], cost: cost) { batch.entries[place].data = data }
    }
  }

  private static func mayHaveOne(_ entry: Entry) -> Bool {
    guard let data = entry.data, data.count <= longestRequest else { return false }
    return data.withSpan { bytes in
      for place in 1..<max(bytes.count, 1) where bytes[place] == 0x44 {
        if tags.contains(where: { $0[0] == bytes[place - 1] }) { return true }
      }
      return false
    }
  }

  /// Nil if there is no clear text in the request.
  private static func hashed(_ data: Bytes, cost: Int) -> Bytes? {
    guard var request = try? InternalRaftRequest(decoding: data) else { return nil }
    switch request.body {
    case .authUserAdd(var user)? where user.hashedPassword.isEmpty && user.options?.noPassword != true:
      guard let hash = try? Passwords.hash(user.password, cost: cost) else { return nil }
      (user.password, user.hashedPassword) = ("", String(utf8: hash))
      request.body = .authUserAdd(user)
    case .authUserChangePassword(var change)? where change.hashedPassword.isEmpty:
      guard let hash = try? Passwords.hash(change.password, cost: cost) else { return nil }
      (change.password, change.hashedPassword) = ("", String(utf8: hash))
      request.body = .authUserChangePassword(change)
    default: return nil
    }
    return request.encoded()
  }
}
