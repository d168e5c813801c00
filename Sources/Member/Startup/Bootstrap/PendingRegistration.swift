import EtcdBase
import EtcdDisk

/// A file that shows that this data directory registered with a v2 discovery service, and has never had a WAL in use.
///
/// The service cannot tell a member that was restarted while it waited from one that has voted and then lost its data. Only the former has
/// this file: it is durable before the registration is sent, and durably removed before the member takes part in Raft. It is outside
/// `member`, because the process becomes a proxy if the cluster turns out to be full.
struct PendingRegistration {
  let disk: any Disk
  let directory: DataDirectory

  private var path: String { directory.path + "/" + DataDirectory.pendingRegistration }

  /// - Parameter text: identifies the registration. The member ID in it depends on the token.
  func matches(_ text: String) throws(DiskError) -> Bool {
    guard try disk.exists(path) else { return false }
    return try disk.contents(of: path) == text.bytes
  }

  /// A torn write matches nothing, and its registration was never sent.
  func record(_ text: String) throws(DiskError) {
    try disk.makeDirectories(directory.path)
    try disk.write(text.bytes, to: path)
    try disk.syncDirectory(directory.path)
  }

  func remove() throws(DiskError) {
    guard try disk.exists(path) else { return }
    try disk.remove(path)
    try disk.syncDirectory(directory.path)
  }
}
