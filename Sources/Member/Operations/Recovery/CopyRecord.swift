import EtcdBase

/// What a data directory records about itself, in `member/snap/history`.
package struct CopyRecord: Equatable, Sendable {
  /// The history that the directory belongs to, or will belong to.
  package enum Claim: Equatable, Sendable {
    /// One of the first members of a new cluster, which has not drawn its identity yet.
    case bootstrapping
    /// Restored or forced, and the new timeline has no identity yet.
    case branching(Branch)
    /// The data comes from Go etcd or an earlier release, or the member joins a cluster that has not told its identity.
    case unknown
    case known(History)
  }

  package var directory: RandomID
  /// The directory was created empty or by a restore when it got its identity. Otherwise it already held data then, and may
  /// be known to the peers under an earlier identity.
  package var isNew: Bool
  package var claim: Claim
  package var lineage: LogLineage = LogLineage()
  /// The members that have taken part in this history, with their directories where they have told them.
  package var participants: [MemberID: RandomID?] = [:]
  /// The member has caught up at least once, so `participants` was complete then.
  package var hasServed: Bool = false
  /// The state was derived from the log here, or has matched all other copies since it was copied from one. Only such a copy counts in a vote.
  package var isIndependent: Bool
  /// A hash of the data with which this directory was restored. Snapshots with equal revisions may still differ, for example by a lease.
  package var restoredContent: UInt64?
  /// Nil unless the cluster began with a restore.
  package var restoredStart: RestoredStart?
  package var peerPort: PeerPortRecord = .open

  package init(directory: RandomID, isNew: Bool, claim: Claim) {
    self.directory = directory
    self.isNew = isNew
    self.claim = claim
    isIndependent = isNew
  }

  package var history: History? { if case .known(let history) = claim { history } else { nil } }
  package var branch: Branch? { if case .branching(let branch) = claim { branch } else { nil } }
  var isRestored: Bool { (history?.origin ?? branch?.origin) == .restored }

  /// Whether both copies are known to be of one timeline. An unknown history is never a match.
  package func sharesHistory(with other: CopyRecord) -> Bool {
    guard let history, let theirs = other.history else { return false }
    return history.isSameTimeline(as: theirs)
  }

  /// The record of an empty directory.
  ///
  /// - Parameter founderCount: the members that bootstrap the cluster together; 0 for a member that joins a running one.
  package init(founderCount: Int, unixSeconds: Int64, draw: () -> UInt64) {
    let claim: Claim =
      switch founderCount {
      case 0: .unknown
      // Nobody else has to agree, and without the entry the log has the same indexes as that of Go etcd.
      case 1: .known(History(bootstrappedAt: unixSeconds, draw: draw))
      default: .bootstrapping
      }
    self.init(directory: RandomID(draw()), isNew: true, claim: claim)
  }

  /// The record of a member that starts with an existing log.
  ///
  /// - Parameters:
  ///   - stored: the content of the file; nil if it is missing or damaged.
  ///   - hasRun: the log has an entry of an elected leader.
  ///   - restoredRevision: the store's revision, if the log begins at a snapshot.
  package init(stored: JSONValue?, hasRun: Bool, restoredRevision: Int64?, newDirectory: RandomID) {
    let record = stored.flatMap { CopyRecord(json: $0) }
    // The file may be a leftover, if somebody has moved a restored log and store into an old directory.
    if let record, hasRun || restoredRevision == nil || record.lineage.end.term <= 1 {
      self = record
    } else if !hasRun, let revision = restoredRevision {
      // The restore tools of Go etcd and of earlier releases leave no file. All tools agree on the revision of the store.
      var branch = stored?["branch"].flatMap { Branch(json: $0) }
      branch?.firstRevision = revision
      let fallback = Branch(origin: .restored, parent: nil, revision: revision, firstRevision: revision)
      self.init(directory: newDirectory, isNew: true, claim: .branching(branch ?? fallback))
    } else {
      let branch = stored?["branch"].flatMap { Branch(json: $0) }
      self.init(directory: newDirectory, isNew: false, claim: branch.map { .branching($0) } ?? .unknown)
    }
  }

  /// Begins a new timeline for `--force-new-cluster`. Its branch point is known only after the log is replayed.
  ///
  /// - Parameter replacesParent: false for the flag itself, which also serves to start a copy beside its running original.
  package mutating func force(replacesParent: Bool = false) {
    if branch == nil {
      var new = Branch(origin: .forced, parent: history, revision: 0, firstRevision: 0)
      if replacesParent, let history {
        new.replaced = Array(
          ([History.Ancestor(timeline: history.timeline, revision: 0)] + history.replaced).prefix(
            Limits.History.ancestors))
      }
      claim = .branching(new)
    }
    (lineage, participants, hasServed, isIndependent) = (LogLineage(), [:], false, true)
    restoredContent = nil
    restoredStart = nil
    peerPort = peerPort.inNewTimeline
  }

  /// Records the revision bump of a forced start. If a restore or an earlier bump began the branch, its branch point stays.
  package mutating func bump(from branchPoint: Int64, to revision: Int64) {
    guard var branch else { broken("a revision bump outside a forced start") }
    if branch.awaitsRevisions { branch.revision = branchPoint }
    branch.firstRevision = revision
    claim = .branching(branch)
  }

  /// The timeline began above its branch point, so the log alone does not lead to its revisions.
  package var isBumped: Bool {
    if let branch { return branch.firstRevision > branch.revision }
    guard let history, let parent = history.ancestors.first else { return false }
    return history.firstRevision > parent.revision
  }
}

extension CopyRecord {
  /// Nil unless the value names a directory.
  package init?(json: JSONValue) {
    guard let directory = RandomID(json: json["directory"]) else { return nil }
    let claim: Claim =
      json["history"].flatMap { History(json: $0) }.map { .known($0) }
      ?? json["branch"].flatMap { Branch(json: $0) }.map { .branching($0) }
      ?? (json["isBootstrapping"]?.bool == true ? .bootstrapping : .unknown)
    self.init(directory: directory, isNew: json["isNew"]?.bool ?? false, claim: claim)
    lineage = LogLineage(json: json["log"])
    for member in json["participants"]?.members ?? [] {
      guard let id = UInt64(member.name, radix: 16) else { continue }
      participants.updateValue(RandomID(json: member.value), forKey: MemberID(id))
    }
    hasServed = json["hasServed"]?.bool ?? false
    isIndependent = json["isIndependent"]?.bool ?? false
    restoredContent = json["restoredContent"]?.uint64
    restoredStart = json["restoredStart"].flatMap { RestoredStart(json: $0) }
    peerPort = PeerPortRecord(json: json["peerPort"])
  }

  package var json: JSONValue {
    let members = participants.sorted { $0.key < $1.key }.map {
      JSONValue.Member($0.key.hex, $0.value?.json ?? .null)
    }
    return JSONValue([
      "history": history?.json, "branch": branch?.json,
      "isBootstrapping": claim == .bootstrapping ? .bool(true) : nil, "directory": directory.json,
      "isNew": .bool(isNew), "log": lineage.json, "participants": .object(members),
      "hasServed": .bool(hasServed), "isIndependent": .bool(isIndependent),
      "restoredContent": restoredContent.map { .integer($0) }, "restoredStart": restoredStart?.json,
      "peerPort": peerPort.json,
    ])
  }
}

extension History {
  init(bootstrappedAt unixSeconds: Int64, draw: () -> UInt64) {
    self.init(
      system: RandomID(draw()), timeline: RandomID(draw()), origin: .bootstrapped, beganSeconds: unixSeconds)
  }
}
