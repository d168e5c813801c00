import EtcdBase

/// `member/snap/history`: the identity of a data directory and of the history in it, as JSON.
///
/// Go etcd ignores the file. It lies beside the store, so that it goes wherever an operator moves that.
package struct HistoryFile {
  private let file: RecordFile
  package var path: String { file.path }
  package static let nameInWAL: String = ".history"

  /// - Parameter member: the `member` or `witness` folder of a data directory.
  package init(_ disk: any Disk, member: String) { file = RecordFile(disk, in: member + "/snap", "history") }

  /// The copy beside the WAL. It is hidden, because scripts expect only segments in that directory.
  package init(_ disk: any Disk, wal: String) { file = RecordFile(disk, in: wal, Self.nameInWAL) }

  /// Nil if the file is missing or damaged. The identity is then unknown, which is safe: it never counts as a match.
  package func read() -> JSONValue? { file.read() }

  /// Durable when it returns.
  package func write(_ record: JSONValue) throws(DiskError) { try file.write(record) }

  /// For tools that read a stopped member's directory. Nil if the history is unknown.
  package var history: History? { read()?["history"].flatMap { History(json: $0) } }

  /// Nil once the timeline has an identity.
  package var branch: Branch? { read()?["branch"].flatMap { Branch(json: $0) } }

  /// For tools that create a data directory from a snapshot or a backup. Its first start continues from here.
  package func write(branch: Branch) throws(DiskError) { try write(JSONValue(["branch": branch.json])) }
}
