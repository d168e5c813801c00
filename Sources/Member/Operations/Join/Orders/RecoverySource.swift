import EtcdBase
import EtcdDiagnosis

/// Data that no process is using: one folder of the backups, or a copy that was set aside.
package struct RecoverySource: Equatable, Sendable, JSONRecord {
  package var member: String = ""
  /// The name of the `DataCopy`; nil for backups.
  package var copy: String?
  package var history: String?
  /// Of backups: the cluster ID.
  package var cluster: String?
  /// Of a copy: the revision at which its timeline began. Its store may be damaged, so the survey does not open it.
  package var revision: Int64 = 0
  /// Of a copy.
  package var lastTerm: UInt64 = 0
  package var lastIndex: UInt64 = 0
  /// Of backups: the time of the newest file or checkpoint, and its age by the clock of the process that has listed it.
  package var time: String = ""
  package var age: TimeSpan = .zero

  package init() {}

  /// Whether this source has writes that the survivor lacks.
  package func isAhead(of survivor: Presence) -> Bool {
    guard let history, let theirs = survivor.cluster?.history, isSameSystem(history, theirs) else {
      return false
    }
    guard history == theirs else {
      return copy == nil && !survivor.superseded.contains(history) && revision > survivor.revision ?? .max
    }
    if copy != nil { return (lastTerm, lastIndex) > survivor.endOfLog }
    return lastIndex > survivor.endOfLog.index && revision > survivor.revision ?? 0
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("member", \.member), JSONField("copy", \.copy), JSONField("history", \.history),
      JSONField("cluster", \.cluster), JSONField("revision", \.revision), JSONField("lastTerm", \.lastTerm),
      JSONField("lastIndex", \.lastIndex), JSONField("time", \.time), JSONField("age", \.age),
    ]
  }
}

/// Whether two values of `History.name` are timelines of one cluster.
package func isSameSystem(_ a: String, _ b: String) -> Bool { a.prefix { $0 != "/" } == b.prefix { $0 != "/" } }
