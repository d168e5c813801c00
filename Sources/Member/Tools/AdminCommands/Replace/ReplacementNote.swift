import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdStateMachine

/// The member that is being replaced, in a file of the user. Once it is removed, the cluster knows neither its name nor its URLs, and
/// an interrupted command needs both to go on.
struct ReplacementNote {
  /// Nil without a home directory.
  private let path: String?
  private let disk = SystemDisk()

  init(cluster: UInt64) {
    func variable(_ name: String) -> String? { ProcessEnvironment[name].flatMap { $0.isEmpty ? nil : $0 } }
    let directory = variable("XDG_STATE_HOME") ?? variable("HOME").map { $0 + "/.local/state" }
    path = directory.map { "\($0)/etcdctl/replace-\(hex16(cluster)).json" }
  }

  func read() -> MemberRecord? {
    guard let path, let bytes: Bytes = try? disk.contents(of: path) else { return nil }
    return MemberRecord.readList(bytes)?.first
  }

  /// Returns false if the note cannot be kept.
  func write(_ member: MemberRecord) -> Bool {
    guard let path else { return false }
    do throws(DiskError) {
      try disk.makeDirectories(parentPath(of: path))
      try disk.writeAtomically("[".bytes + member.json + "]\n".bytes, to: path)
      return true
    } catch { return false }
  }

  func remove() { if let path { try? disk.remove(path) } }
}
