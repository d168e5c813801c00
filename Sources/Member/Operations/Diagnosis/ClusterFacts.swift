import EtcdBase

/// What one program learned about all members: the JSON of `/diagnosis/cluster`, together with `findings`.
package struct ClusterFacts: Hashable, Sendable {
  package var members: [Member] = []
  /// Time since 1970 by the clock of the program that asked.
  package var clock: TimeSpan?
  /// Endpoints that do not reply and belong to no member, with the reason. Only `etcdctl doctor` knows such.
  package var strangers: [String: String] = [:]
  /// Endpoints that reply for another cluster, with the evidence. Only `etcdctl doctor` knows such.
  package var foreigners: [String: String] = [:]
  /// How the commands in remedies reach the cluster.
  package var etcdctl = EtcdctlCall()
  /// A linearizable read has just succeeded. So there is a quorum, however few members reply to the program that asked.
  package var hasProvenQuorum: Bool = false
  /// What cannot be checked on this cluster or by this way, with the reason. Nothing is wrong with that.
  package var omissions: [String] = []
  /// The newest events, oldest first.
  package var events: [ClusterEvent] = []

  package init() {}

  /// A row of the member list, with the member's reply.
  package struct Member: Hashable, Sendable {
    /// Empty if the member has not started yet.
    package var name = ""
    package var id = MemberID.none
    package var isLearner = false
    package var isWitness: Bool = false
    package var peerURLs: [String] = []
    package var clientURLs: [String] = []
    /// Nil: the member did not reply, and `error` says why.
    package var facts: MemberFacts?
    package var error = ""
    /// Instead of `facts`: the status of a process at the member's address that does not take part in Raft yet.
    package var process: MemberStatus?
    package var roundTrip: TimeSpan?
    /// How far the member's clock is ahead of the asking program's. Exact to half a round trip.
    package var clockOffset: TimeSpan?
    /// Client URLs that do not answer, with the reason. Only `etcdctl doctor` asks them.
    package var unreachable: [String: String] = [:]
    /// Hash of the keys at a revision that all members have. Only `etcdctl doctor` asks for it.
    package var hash: KeyHash?
    /// It is behind, and has applied nothing while `etcdctl doctor` waited.
    package var isStuck: Bool = false
    /// Checks that were refused or got no answer, with the reason.
    package var unchecked: [String: String] = [:]

    package init() {}

    /// The name, or the ID of a member without one.
    package var title: String { name.isEmpty ? id.hex : name }
    package var reachableURLs: [String] { clientURLs.filter { unreachable[$0] == nil } }
  }

  package struct KeyHash: Hashable, Sendable {
    package var hash: Int64 = 0
    package var revision: Int64 = 0
    /// Hashes with different compact revisions cannot be compared.
    package var compactRevision: Int64 = 0
    package init() {}
    package init(hash: Int64, revision: Int64, compactRevision: Int64 = 0) {
      self.hash = hash
      self.revision = revision
      self.compactRevision = compactRevision
    }
  }
}

extension ClusterFacts.Member: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("name", \.name), JSONField("id", \.id), JSONField("isLearner", \.isLearner),
      JSONField("peerURLs", \.peerURLs), JSONField("clientURLs", \.clientURLs), JSONField("facts", \.facts),
      JSONField("error", \.error), JSONField("roundTripSeconds", \.roundTrip),
      JSONField("clockOffsetSeconds", \.clockOffset), JSONField("unreachable", \.unreachable),
      JSONField("hash", \.hash), JSONField("unchecked", \.unchecked), JSONField("isWitness", \.isWitness),
      JSONField("isStuck", \.isStuck), JSONField("process", \.process),
    ]
  }
}

extension ClusterFacts.KeyHash: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("hash", \.hash), JSONField("revision", \.revision),
      JSONField("compactRevision", \.compactRevision),
    ]
  }
}

extension ClusterFacts {
  /// `{"members":[…],"findings":[…],"mergedFindings":[…],"omissions":[…],"events":[…],"failureTolerance":1}`
  package var json: JSONValue { json(with: symptoms()) }

  /// `findings` has one for each member, for programs. `mergedFindings` is for people.
  package func json(with symptoms: [Symptom]) -> JSONValue {
    JSONValue([
      "members": members.json, "findings": symptoms.map(renderer.finding).json,
      "mergedFindings": merged(symptoms).json,
      "omissions": omissions.json, "events": events.json,
      "failureTolerance": failureTolerance.map { .integer($0) },
    ])
  }
}
