import EtcdBase

/// What a member tells its peers about its copy: in a header of every link, and at `/history` on the peer port.
package struct CopyStatement: Equatable, Sendable {
  package var member: MemberID
  package var cluster: ClusterID
  package var record: CopyRecord
  /// The copy has nothing that an elected leader wrote.
  package var isBlank: Bool = false
  package var isWitness: Bool = false
  package var revision: Int64 = 0
  /// The member's current Raft term.
  package var term: UInt64 = 0
  /// The terms in the part of the member's log that it found at its start, and does not know to be committed.
  var uncommitted: LogLineage = LogLineage()
  /// The voters in the member's current membership.
  package var voters: [MemberID] = []
  /// Changes whenever the peers should read the statement again.
  package var edition: UInt64 = 0

  package init(member: MemberID, cluster: ClusterID, record: CopyRecord) {
    self.member = member
    self.cluster = cluster
    self.record = record
  }

  /// Why the two members must not exchange Raft messages; nil if they may. Both sides reach the same result.
  package func conflict(with other: CopyStatement) -> HistoryConflict? {
    if record.history != nil, other.record.history != nil, !record.sharesHistory(with: other.record) {
      return .otherHistory
    }
    return objection(to: other) ?? other.objection(to: self)
      ?? (record.lineage.contradicts(other.record.lineage) ? .forked : nil)
  }

  /// Whether this member's state may replace that of `other`: both are known to be of one history, and their logs agree.
  package func mayRepair(_ other: CopyStatement) -> Bool {
    record.sharesHistory(with: other.record) && conflict(with: other) == nil
  }

  private func objection(to other: CopyStatement) -> HistoryConflict? {
    // Its first log entries match those of a restored member, so Raft would take its empty store for up to date.
    if isRestored, other.record.claim == .bootstrapping, !other.isWitness { return .missingData(other.member) }
    if remembersOtherDirectory(of: other) {
      let isEmptied = other.record.branch == nil && (other.isBlank || record.sharesHistory(with: other.record))
      return isEmptied ? .missingData(other.member) : .otherHistory
    }
    if let branch = other.record.branch, !admits(branch) { return .otherHistory }
    if let own = record.restoredContent, let theirs = other.record.restoredContent, own != theirs {
      return .otherHistory
    }
    // The other copy has no identity to compare, but it has served in a cluster, and never in this one.
    if record.history != nil, record.hasServed, other.record.claim == .unknown, other.hasTakenPart,
      record.participants[other.member] == nil
    {
      return .otherHistory
    }
    return nil
  }

  var hasTakenPart: Bool { record.participants[member] != nil }

  package var isRestored: Bool { record.isRestored }

  private func remembersOtherDirectory(of other: CopyStatement) -> Bool {
    guard other.record.isNew, let directory = record.participants[other.member] else { return false }
    return directory.map { $0 != other.record.directory } ?? other.isBlank
  }

  private func admits(_ branch: Branch) -> Bool {
    switch record.claim {
    case .bootstrapping, .unknown: true
    case .known(let history): branch.leads(to: history)
    case .branching(let own): branch.leads(to: own.history(drawn: RandomID(0), system: RandomID(0), at: 0))
    }
  }
}

/// Why two members do not belong together.
package enum HistoryConflict: Equatable, Sendable {
  /// Their data comes from different bootstraps, restores or forced starts.
  case otherHistory
  /// Both have committed entries that the other's log contradicts. A majority has lost or rolled back its data.
  case forked
  /// This member has an empty directory, and is expected to have data.
  case missingData(MemberID)
}

extension Branch {
  /// A forced start has not replayed its log yet.
  var awaitsRevisions: Bool { origin == .forced && firstRevision == 0 }

  /// The history that begins here.
  ///
  /// - Parameter system: used only if the parent is unknown.
  func history(drawn timeline: RandomID, system: RandomID, at seconds: Int64) -> History {
    let ancestors =
      [History.Ancestor(timeline: parent?.timeline, revision: revision)] + (parent?.ancestors ?? [])
    var history = History(
      system: parent?.system ?? system, timeline: timeline, origin: origin,
      ancestors: Array(ancestors.prefix(Limits.History.ancestors)), firstRevision: firstRevision,
      beganSeconds: seconds)
    history.replaced = replaced
    // A recovery gives up nothing that this member has, and learns its last revision only by replaying the log.
    if origin == .forced, !replaced.isEmpty { history.replaced[0].revision = revision }
    return history
  }

  /// Whether `history` may have begun with the same data as this branch.
  func leads(to history: History) -> Bool {
    let theirs = history.ancestors.first?.timeline
    if origin == .forced { return history.origin == .forced && theirs == parent?.timeline }
    // The other members were restored together with this one, but first ran a release that records no restores.
    if history.origin == .upgraded { return true }
    return history.origin == origin && history.firstRevision == firstRevision
      && (theirs == nil || parent == nil || theirs == parent?.timeline)
  }
}

extension CopyStatement {
  /// The name of the header.
  package static let header: String = "x-etcd-copy"

  /// Nil if the text is missing or is no statement, as from Go etcd.
  package init?(text: String?) {
    guard let text else { return nil }
    self.init(json: text.bytes)
  }

  package init?(json bytes: Bytes) {
    guard bytes.count <= Limits.History.statementBytes, let json = try? JSONValue(parsing: bytes),
      let member = json["member"]?.string.flatMap({ UInt64($0, radix: 16) }),
      let cluster = json["cluster"]?.string.flatMap({ UInt64($0, radix: 16) }),
      let record = CopyRecord(json: json)
    else { return nil }
    self.init(member: MemberID(member), cluster: ClusterID(cluster), record: record)
    isBlank = json["isBlank"]?.bool ?? false
    isWitness = json["isWitness"]?.bool ?? false
    revision = json["revision"]?.int64 ?? 0
    term = json["term"]?.uint64 ?? 0
    edition = json["edition"]?.uint64 ?? 0
    uncommitted = LogLineage(json: json["uncommitted"])
    voters = (json["voters"]?.array ?? []).compactMap { MemberID(hex: $0.string ?? "") }
  }

  package var text: String {
    let own = JSONValue([
      "cluster": .string(cluster.hex), "member": .string(member.hex), "isBlank": .bool(isBlank),
      "isWitness": .bool(isWitness), "revision": .integer(revision), "term": .integer(term),
      "edition": .integer(edition), "uncommitted": uncommitted.json,
      "voters": .array(voters.map { .string($0.hex) }),
    ])
    return String(utf8: JSONValue.object((own.members ?? []) + (record.json.members ?? [])).serialized())
  }
}
