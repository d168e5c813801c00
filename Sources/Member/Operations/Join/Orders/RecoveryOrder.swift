import EtcdBase
import EtcdDiagnosis

/// A request of `etcdctl cluster recover`, `restore`, `rejoin` or `set-aside`.
///
/// A GET of `path` returns a `RecoveryReply` with a challenge. A PUT carries the order as one line of JSON, followed by the bytes of an upload.
package struct RecoveryOrder: Equatable, Sendable, JSONRecord {
  package static let path: String = "/cluster/recovery"
  /// Signs the challenge and the body with the join secret.
  package static let signatureField: String = "x-recovery-signature"
  /// For `etcdctl cluster init`. A GET returns a challenge here too. A PUT has no body, so its signature covers `bootstrapTarget`.
  package static let bootstrapPath: String = "/cluster/init"

  package static func bootstrapTarget(isForced: Bool) -> String { "\(bootstrapPath)?force=\(isForced)" }

  /// For `etcdctl cluster peer-port`, which is signed in the same way.
  package static let peerPortPath: String = "/cluster/peer-port"

  package static func peerPortTarget(isClosed: Bool) -> String {
    "\(peerPortPath)?state=\(isClosed ? "closed" : "open")"
  }

  package enum Action: String, Sendable, JSONConvertible {
    case inspect, listCopies, deleteCopy, recover, rejoin, upload
    case surveyCopies, surveyBackups, prepare, discard, install

    package var changesData: Bool { ![.inspect, .listCopies, .surveyCopies, .surveyBackups].contains(self) }
  }

  /// Nil for an action that this release does not know.
  package var action: Action?
  /// The `Presence.process` that must carry it out, so that the order cannot hit a process that has restarted or taken over the address.
  package var process: UInt64?
  /// Without it, the process only reports whether it would refuse.
  package var isConfirmed: Bool = false
  package var isForced: Bool = false
  /// A recovery must leave no old quorum. It takes the place of `isForced`, which release 0.6.0 neither sets nor reads for a recovery.
  package var needsMajority: Bool = true
  /// The command makes several members rejoin. The first ones must not return to the cluster that the last ones are about to leave.
  package var leavesCluster: Bool = false
  package var bump: Int64?
  /// The name of the `DataCopy` to delete or restore.
  package var copy: String?
  /// Identifies a snapshot that is uploaded in parts.
  package var upload: UInt64?
  /// The bytes of the upload that were sent before this order.
  package var offset: Int64 = 0
  /// Flags of `snapshot restore`, by their names in `restoreOptions`.
  package var options: [String: String] = [:]
  /// A random number that ties the orders of one restore together.
  package var ticket: UInt64?
  /// The histories that the operator has agreed to replace.
  package var replaces: [String] = []
  /// See `RollCall.revisions`: as the plan has shown them.
  package var shownRevisions: [String: Int64] = [:]
  /// The highest revision in any source that the command has surveyed.
  package var highestRevision: Int64 = 0
  /// See `JoinRecord.receipt`.
  package var receipt: String?

  package static let restoreOptions: [String] = [
    "at", "revision", "history", "allow-unencrypted", "skip-hash-check",
  ]

  package init() {}
  package init(_ action: Action, for target: Presence? = nil) {
    (self.action, process) = (action, target?.process)
  }

  package func body(with payload: Bytes = []) -> Bytes { json.serialized() + [UInt8(ascii: "\n")] + payload }

  package static func read(_ body: Bytes) -> (order: RecoveryOrder, payload: Bytes)? {
    let line = body.prefix { $0 != UInt8(ascii: "\n") }
    return (try? JSONValue(parsing: Bytes(line))).flatMap { RecoveryOrder(json: $0) }.map {
      ($0, Bytes(body.dropFirst(line.count + 1)))
    }
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("action", \.action), JSONField("process", \.process), JSONField("isConfirmed", \.isConfirmed),
      JSONField("isForced", \.isForced), JSONField("leavesCluster", \.leavesCluster), JSONField("bump", \.bump),
      JSONField("copy", \.copy),
      JSONField("upload", \.upload),
      JSONField("offset", \.offset), JSONField("options", \.options),
      JSONField("ticket", \.ticket), JSONField("replaces", \.replaces),
      JSONField("highestRevision", \.highestRevision), JSONField("receipt", \.receipt),
      JSONField("needsMajority", \.needsMajority), JSONField("shownRevisions", \.shownRevisions),
    ]
  }
}

package struct RecoveryReply: Sendable, JSONRecord {
  /// It changes with each order that changes data, so a signed order cannot be replayed.
  package var challenge: String?
  /// Comes with the challenge, because a process without data cannot check root's credentials.
  package var isEmpty: Bool = false
  /// Comes with the challenge: the process is about to carry out `recover` or `rejoin`, or has just recovered the cluster.
  package var isRecovering: Bool = false
  /// Why the order was not carried out.
  package var refusal: String?
  package var roll: RollCall?
  package var copies: [DataCopy] = []
  package var restore: RestoreReport?
  package var sources: [RecoverySource] = []
  /// On the volume of the data directory.
  package var freeBytes: Int64?
  /// The receipt of a completed switch. It comes with the challenge, because the restored data may lack the operator's user.
  package var receipt: String?

  package init() {}
  package init(refusal: String?) { self.refusal = refusal }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("challenge", \.challenge), JSONField("isEmpty", \.isEmpty), JSONField("refusal", \.refusal),
      JSONField("isRecovering", \.isRecovering), JSONField("roll", \.roll), JSONField("copies", \.copies),
      JSONField("restore", \.restore), JSONField("sources", \.sources), JSONField("freeBytes", \.freeBytes),
      JSONField("receipt", \.receipt),
    ]
  }
}

/// Data that a member has set aside or quarantined.
package struct DataCopy: Equatable, Sendable, JSONRecord {
  package var name: String = ""
  package var bytes: Int64 = 0
  /// Empty if it was not recorded.
  package var reason: String = ""
  package var paths: [String] = []
  /// The path of its store, if it has one.
  package var store: String?

  package init() {}

  package static var fields: [JSONField<Self>] {
    [
      JSONField("name", \.name), JSONField("bytes", \.bytes), JSONField("reason", \.reason),
      JSONField("paths", \.paths),
      JSONField("store", \.store),
    ]
  }
}

/// The result of the last restore in a process.
package struct RestoreReport: Sendable, JSONRecord {
  package var hasFailed: Bool = false
  /// The warnings and errors of `snapshot restore`.
  package var messages: [String] = []
  /// Of the data that was restored; nil if it is unknown.
  package var history: String?
  package var lastChange: String?
  package var revision: Int64 = 0
  /// Of the new timeline.
  package var firstRevision: Int64 = 0
  package var keys: Int64 = 0
  package var v2Keys: Int64 = 0
  /// The names of the alarms that the data contains.
  package var alarms: [String] = []
  package var storeBytes: Int64 = 0
  /// Of the member; nil if it has none.
  package var quotaBytes: Int64?
  package var member: MemberID = .none

  package init() {}

  package static var fields: [JSONField<Self>] {
    [
      JSONField("hasFailed", \.hasFailed), JSONField("messages", \.messages), JSONField("history", \.history),
      JSONField("lastChange", \.lastChange), JSONField("revision", \.revision),
      JSONField("firstRevision", \.firstRevision), JSONField("keys", \.keys),
      JSONField("storeBytes", \.storeBytes), JSONField("member", \.member), JSONField("v2Keys", \.v2Keys),
      JSONField("alarms", \.alarms), JSONField("quotaBytes", \.quotaBytes),
    ]
  }
}
