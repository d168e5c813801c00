import EtcdBase
import EtcdPlatform

/// The file that says to which history a folder of backups belongs:
///
///     0000000000000000.SYSTEM.TIMELINE.history
///
/// The name is enough to tell histories apart in a listing, and sorts before all other files. The content is the whole `History` as JSON.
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
    try target.writeRecord(
      history.json, as: "history", to: "\(folder)/\(BackupLabel(history).name)", stop: stop)
  }

  package func read(in folder: String, of target: any BackupTarget) throws(BackupError) -> History {
    guard let history: History = History(json: try target.readRecord("history", from: "\(folder)/\(name)")),
      BackupLabel(history) == self
    else { throw .damagedRecord }
    return history
  }
}
