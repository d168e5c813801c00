import EtcdBase
import EtcdWire

/// The cluster's record of a member. It is written as JSON in Go's order of fields, in three forms: whole (bucket
/// `members`, a peer's `/members`, membership changes) and as the two parts in the v2 tree. As etcd 3.4:
/// membership/member.go.
package struct MemberRecord: Sendable, Equatable {
  package var id: MemberID
  package var peerURLs: [String]
  package var isLearner: Bool
  /// Added as a witness. Go members drop this, so `ClusterReleases` also goes by what the member tells.
  package var isWitness: Bool = false
  /// Empty until the member has published itself.
  package var name: String
  package var clientURLs: [String]

  package init(
    id: MemberID, peerURLs: [String], isLearner: Bool = false, name: String = "", clientURLs: [String] = []
  ) {
    self.id = id
    self.peerURLs = peerURLs
    self.isLearner = isLearner
    self.name = name
    self.clientURLs = clientURLs
  }

  /// A member counts as started when it has published its name.
  package var isStarted: Bool { !name.isEmpty }

  /// The name for people; the id of a member that has not published a name yet.
  package var shownName: String { name.isEmpty ? id.hex : name }

  /// As the Cluster service returns it.
  package var message: ClusterMember {
    ClusterMember(
      id: id.rawValue, name: name, peerURLs: peerURLs, clientURLs: clientURLs, isLearner: isLearner,
      isWitness: isWitness)
  }

  // MARK: Ids

  /// A new member's record with its id: the start of the SHA-1 of the sorted peer URLs, the cluster's token and, for
  /// members added at run time (whose token is empty), the Unix seconds of the request.
  package init(
    name: String, peerURLs: [String], clusterToken: String, unixSeconds: Int64? = nil, isLearner: Bool = false
  ) {
    let urls = peerURLs.sorted { compareBytes($0.bytes, $1.bytes) < 0 }
    let time = unixSeconds.map { String($0) } ?? ""
    let id = MemberID(SHA1.prefix64((urls.joined() + clusterToken + time).bytes))
    self.init(id: id, peerURLs: urls, isLearner: isLearner, name: name)
  }

  /// The cluster's id, from the ids of its first members; it never changes.
  package static func clusterID(of members: [MemberID]) -> ClusterID {
    let bytes = members.sorted().flatMap { id in Bytes(bigEndian: id.rawValue) }
    return ClusterID(SHA1.prefix64(bytes))
  }

  // MARK: JSON

  /// The whole record: `{"id":…,"peerURLs":[…],"isLearner":true,"name":…,"clientURLs":[…]}`. Empty fields among the
  /// last three are left out.
  package var json: Bytes { JSONValue.object(fields).serialized() }

  /// The context of a membership change that adds or promotes at run time. As etcd 3.4:
  /// membership.ConfigChangeContext.
  package func changeContext(isPromotion: Bool) -> Bytes {
    JSONValue.object(fields + [.init("isPromote", .bool(isPromotion))]).serialized()
  }

  /// The context that adds this member. That of a learner carries the proposer's `--max-learners`, so that members with another value and
  /// tools that replay the log reach the same verdict. Go etcd ignores the field.
  package func additionContext(maxLearners: Int) -> Bytes {
    isLearner
      ? JSONValue.object(fields + [.init("maxLearners", .integer(Int64(maxLearners)))]).serialized() : json
  }

  /// Stored at `/0/members/<id>/raftAttributes`.
  var raftAttributesJSON: String { String(utf8: JSONValue.object(raftAttributes).serialized()) }

  /// Stored at `/0/members/<id>/attributes`, and the value of the request with which a member publishes itself.
  package var attributesJSON: String { String(utf8: JSONValue.object(attributes).serialized()) }

  /// The body of a peer's `/members`: all records, ascending by id. Go ends it with a line feed.
  package static func list(_ members: [MemberRecord]) -> Bytes {
    JSONValue.array(members.sorted { $0.id < $1.id }.map { .object($0.fields) }).serialized()
  }

  private var fields: [JSONValue.Member] { [.init("id", .integer(id.rawValue))] + raftAttributes + attributes }

  private var raftAttributes: [JSONValue.Member] {
    var fields: [JSONValue.Member] = [.init("peerURLs", JSONValue(strings: peerURLs))]
    if isLearner { fields.append(.init("isLearner", .bool(true))) }
    if isWitness { fields.append(.init("isWitness", .bool(true))) }
    return fields
  }

  private var attributes: [JSONValue.Member] {
    var fields: [JSONValue.Member] = []
    if !name.isEmpty { fields.append(.init("name", .string(name))) }
    if !clientURLs.isEmpty { fields.append(.init("clientURLs", JSONValue(strings: clientURLs))) }
    return fields
  }

  /// Reads a whole record, including the context of a membership change. Nil if the JSON is none.
  package init?(_ json: JSONValue) {
    guard let id = json["id"]?.uint64, json.members != nil else { return nil }
    self.init(id: MemberID(id), peerURLs: [])
    guard readRaftAttributes(json), readAttributes(json) else { return nil }
  }

  /// Reads the body of a peer's `/members`. Nil if it is none.
  package static func readList(_ json: Bytes) -> [MemberRecord]? {
    guard let values = (try? JSONValue(parsing: json))?.array else { return nil }
    let members = values.compactMap { MemberRecord($0) }
    return members.count == values.count ? members : nil
  }

  mutating func readRaftAttributes(_ json: JSONValue) -> Bool {
    guard json.members != nil, let urls = MemberRecord.texts(json["peerURLs"]) else { return false }
    peerURLs = urls
    isLearner = json["isLearner"]?.bool ?? false
    isWitness = json["isWitness"]?.bool ?? false
    return true
  }

  mutating func readAttributes(_ json: JSONValue) -> Bool {
    guard json.members != nil, let urls = MemberRecord.texts(json["clientURLs"]) else { return false }
    name = json["name"]?.string ?? ""
    clientURLs = urls
    return true
  }

  /// Go reads a missing list and null as an empty list.
  private static func texts(_ json: JSONValue?) -> [String]? {
    guard let json, !json.isNull else { return [] }
    return json.strings
  }
}
