import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdInternalClient
import EtcdStateMachine
import EtcdV3Support
import EtcdWire

/// Finds an endpoint for each member of the cluster: one of `--endpoints`, or one that the member advertises.
package enum ClusterPlaces {
  package struct Place {
    var member: ClusterMember
    /// Nil: no reply, for the reason in `problem`.
    var response: (endpoint: String, status: StatusResponse)?
    var problem = ""

    var endpoint: String { response?.endpoint ?? member.clientURLs.first ?? "" }
    /// A gRPC proxy lists itself instead of the members, with the ID 0.
    var isProxy: Bool { member.id == 0 }
    var isLeader: Bool { response.map { $0.status.leader == member.id } ?? false }
  }

  /// Returns the members sorted by ID.
  ///
  /// - Parameter waitsForStopped: a member that refuses connections has until `--command-timeout` to come back.
  package static func find(_ invocation: Invocation, waitsForStopped: Bool = true) throws(Failure) -> [Place] {
    let wait =
      waitsForStopped
      ? nil
      : ClientSettings.ConnectWait(longest: invocation.flags.duration("command-timeout"), duringOutage: .zero)
    var known: [UInt64: (endpoint: String, status: StatusResponse)] = [:]
    for endpoint in try invocation.endpoints() {
      // A member that is cut off cannot authenticate anybody. If the password is wrong, the member list reports that.
      guard case .success(let status) = try? status(invocation, endpoint, connectWait: wait) else { continue }
      let id = status.header?.memberID ?? 0
      if known[id] == nil { known[id] = (endpoint, status) }
    }
    var places: [Place] = []
    // A request to any other endpoint could wait until its timeout.
    let serving: [String] = known.values.filter {
      $0.status.leader != 0 && !$0.status.isLearner && $0.status.dbSize > 0
    }.map(\.endpoint)
    let members =
      serving.isEmpty
      ? try invocation.reply(EtcdRPC.memberList, MemberListRequest()).members
      : try LearnerWait.members(invocation, invocation.client(for: serving))
    for member in members {
      var place = Place(member: member, response: known[member.id])
      if place.response == nil { try findEndpoint(for: &place, invocation, connectWait: wait) }
      places.append(place)
    }
    let endpoints: [String] = places.compactMap(\.response?.endpoint)
    for index in places.indices where places[index].member.mayBeWitness {
      let row: ClusterFacts.Member = try ClusterVisit(invocation, comparesData: false).visit(
        places[index].member, through: endpoints)
      places[index].member.isWitness = row.isWitness
    }
    return places.sorted { $0.member.id < $1.member.id }
  }

  static func refuseProxy(among places: [Place]) throws(Failure) {
    guard places.contains(where: \.isProxy) else { return }
    throw Failure(.error, "a gRPC proxy hides the list of members; set --endpoints to a member instead")
  }

  /// Members of Go etcd do not know the rule, and would add it.
  package static func refuseSecondWitness(among places: [Place]) throws(Failure) {
    guard let other: ClusterMember = places.first(where: \.member.isWitness)?.member else { return }
    throw Failure(.error, secondWitnessRefusal(beside: other.title))
  }

  private static func findEndpoint(
    for place: inout Place, _ invocation: Invocation, connectWait: ClientSettings.ConnectWait?
  ) throws(Failure) {
    guard !place.isProxy else { return place.problem = "it is a gRPC proxy, not a member" }
    place.problem = "it has not started yet"
    for url in invocation.callable(place.member.clientURLs) {
      switch try? status(invocation, url, connectWait: connectWait) {
      case .success(let status) where status.header?.memberID == place.member.id:
        place.response = (url, status)
        return
      case nil: place.problem = "authentication has failed at \(url)"
      case .success: place.problem = "another member answers at \(url)"
      case .failure(let failure): place.problem = failure.description
      }
    }
  }

  static func status(
    _ invocation: Invocation, _ endpoint: String, connectWait: ClientSettings.ConnectWait? = nil
  ) throws(Failure) -> Result<StatusResponse, RPCFailure> {
    let client = try invocation.client(for: [endpoint], connectWait: connectWait)
    return try invocation.call(EtcdRPC.status, StatusRequest(), on: client, deadline: invocation.deadline)
      .rejectingStale(\.header)
  }

  static let quotaMetric: String = "etcd_server_quota_backend_bytes"

  /// A member's quota, from its status, or else from its metrics. Nil if those cannot be read.
  static func quota(_ status: StatusResponse, at endpoint: String, _ invocation: Invocation) throws(Failure)
    -> Int64?
  {
    if let quota = status.quotaBytes { return quota }
    return try metric(quotaMetric, of: endpoint, invocation)
  }

  /// Reads a metric without labels from a member's `/metrics`.
  package static func metric(_ name: String, of endpoint: String, _ invocation: Invocation) throws(Failure)
    -> Int64?
  {
    let settings = try invocation.settings(for: [endpoint])
    let timeout: TimeSpan = invocation.flags.duration("command-timeout")
    do throws(ClientError) {
      let page: CallOutcome<Bytes> = try invocation.loop.wait { done throws(ClientError) in
        try PageFetch(invocation.loop, settings, endpoint, "/metrics", timeout: timeout, done)
      }
      guard case .answered(let body) = page else { return nil }
      return metric(name, in: body)
    } catch { throw Failure(.badConnection, error.description) }
  }

  /// Finds the value of a metric without labels in a page of metrics.
  static func metric(_ name: String, in page: Bytes) -> Int64? {
    for line in page.split(separator: 0x0A) where line.starts(with: name.utf8) {
      let rest = line.dropFirst(name.utf8.count)
      guard rest.first == 0x20, let value = Double(trimmed(String(utf8: rest))), value.magnitude < 0x1p62 else {
        continue
      }
      return Int64(value)
    }
    return nil
  }
}

extension ClusterMember {
  /// Members of Go etcd list a witness as a voter with a name and without client URLs, as they do a founder that has never started.
  package var mayBeWitness: Bool { !name.isEmpty && clientURLs.isEmpty && !isLearner }
}

extension StatusResponse {
  /// Nil if the member does not tell it: older versions of Go etcd lack the field, and a member without a quota sends 0 too.
  var quotaBytes: Int64? { dbSizeQuota > 0 ? dbSizeQuota : nil }
}
