import Base
import Platform

/// The file that says to which history a folder of backups belongs:
///
///     0000000000000000.SYSTEM.TIMELINE.history
///
/// The name is enough to tell histories apart in a listing, and sorts before all other files. The content is the whole `History` as JSON.
/// Earlier releases ignore the file.
package struct BackupLabel: Hashable, Sendable {
  package var system: RandomID
  package var timeline: RandomID

  package init(_ history: History) { (system, timeline) = (history.system, history.timeline) }

  init(system: RandomID, timeline: RandomID) { (self.system, self.timeline) = (system, timeline) }

  /// Nil if this is not the name of a label.
  init?(name: some StringProtocol) {
    let parts = name.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 4, let system = RandomID(hex: parts[1]), let timeline = RandomID(hex: parts[2]) else {
      return nil
    }
    (self.system, self.timeline) = (system, timeline)
    guard self.name == name else { return nil }
  }

  package var name: String { "\(hex16(0)).\(system.hex).\(timeline.hex).history" }
  /// The same as `History.name`.
  package var text: String { "\(system.hex)/\(timeline.hex)" }

  static func write(_ history: History, in folder: String, of target: any BackupTarget, stop: AtomicFlag)
    throws(BackupError)
  {
    var content: Bytes? = Self.content(history)
    _ = try target.writeChecked("\(folder)/\(BackupLabel(history).name)", stop: stop) { content.take() }
  }

  package func read(in folder: String, of target: any BackupTarget) throws(BackupError) -> History {
    var bytes: Bytes = []
    try target.read("\(folder)/\(name)") { piece throws(BackupError) in
      guard bytes.count + piece.count <= Limits.Backup.labelBytes else {
        throw BackupError("the file is too long")
      }
      bytes += piece
    }
    guard let json: JSONValue = try? JSONValue(parsing: bytes), let record: JSONValue = json["history"],
      json["crc"]?.uint64 == Self.checksum(record), let history: History = History(json: record),
      BackupLabel(history) == self
    else { throw BackupError("the file is damaged") }
    return history
  }

  private static func content(_ history: History) -> Bytes {
    JSONValue(["history": history.json, "crc": .integer(checksum(history.json))]).serialized() + "\n".bytes
  }

  private static func checksum(_ record: JSONValue) -> UInt64 { UInt64(CRC32C.of(record.serialized())) }
}
