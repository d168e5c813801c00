import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdJoin
import EtcdTLS
import EtcdV3Support
import EtcdWire

/// Asks every member over each of its client URLs, all at once, and puts together what they say.
package final class ClusterVisit {
  let invocation: Invocation
  private let comparesData: Bool
  let session: VisitSession
  /// What each endpoint said about its member.
  private var statuses: [String: Result<StatusResponse, RPCFailure>] = [:]
  /// A member has told how it reaches the others. That counts for more than how this program reaches their peer ports.
  private(set) var hasSurvey: Bool = false
  /// The members of the last visit. They are asked too, so that a watch outlives its endpoints.
  private var known: [ClusterMember] = []
  /// The endpoints are proxies with a namespace. Nil until that matters and is known.
  private var hasNamespace: Bool?
  /// The cluster ID that most endpoints have named.
  private var clusterID: UInt64?

  package init(_ invocation: Invocation, comparesData: Bool) throws(Failure) {
    self.comparesData = comparesData
    self.invocation = invocation
    // A member that is down is a finding, and no reason for a line each.
    invocation.logsFailedAttempts = false
    session = try VisitSession(invocation)
  }

  /// A member without a leader issues no tokens, but it can check root's password for its pages. Nil if the endpoint is not in that state.
  private func passwordField(for endpoint: String) -> String? {
    let isLeaderless: Bool =
      switch statuses[endpoint] {
      // It cannot judge a user that it does not know, so it leaves the call unanswered.
      case .failure(let failure): failure.isPastDeadline && failure.unusable.isEmpty
      // It has accepted the client certificate for the call.
      case .success(let status): status.leader == 0 && session.failure != nil
      case nil: false
      }
    return isLeaderless ? session.passwordField(for: endpoint) : nil
  }

  /// Why the members say less than they could.
  var notices: [String] {
    (session.failure.map { ["member details, because authentication failed: \($0)"] } ?? [])
      + (statuses.values.contains(where: \.isRefusal)
        ? ["member details, because authentication is on: use --user root"] : [])
  }

  /// One more visit. It keeps the token while that is accepted, because a sign-in is a write and hashes the password.
  func factsAgain() throws(Failure) -> ClusterFacts {
    let result: Result<ClusterFacts, Failure> = Result { () throws(Failure) in try facts() }
    // Nobody can sign in without a leader, and the attempt would lose the old token.
    let isLeaderless: Bool = (try? result.get()).map { $0.leader == nil } ?? false
    return try !isLeaderless && session.renew() ? facts() : result.get()
  }

  /// With a long election timeout, a test write may need more than one visit to succeed or to count as hanging.
  package func facts() throws(Failure) -> ClusterFacts {
    let deadline: Instant = invocation.deadline
    var cluster: ClusterFacts
    repeat {
      cluster = try visitOnce()
      let healthy = cluster.members.filter {
        $0.unchecked[Self.machine] != nil && cluster.standing(of: $0).cause == nil
      }
      if try session.signIn(at: healthy.flatMap(\.reachableURLs)) { cluster = try visitOnce() }
    } while cluster.members.contains(where: { $0.facts?.isDiskUnverified == true })
      && invocation.loop.clock < deadline
    for index in cluster.members.indices where cluster.members[index].facts?.isDiskUnverified == true {
      cluster.members[index].unchecked["the disk"] = "a test write has not completed within --command-timeout"
    }
    return cluster
  }

  private func visitOnce() throws(Failure) -> ClusterFacts {
    (statuses, hasSurvey) = ([:], false)
    var cluster = ClusterFacts()
    cluster.etcdctl = try EtcdctlCall(invocation)
    let given = try invocation.endpoints()
    let records = try memberList(given)
    cluster.clock = TimeSpan(nanoseconds: invocation.loop.wallNanoseconds)
    // A gRPC proxy lists itself instead of the members, without an ID.
    if records.allSatisfy({ $0.id == 0 }) {
      try visitProxy(&cluster, given)
    } else {
      try visitMembers(&cluster, records, given)
    }
    if cluster.members.contains(where: { $0.unchecked.values.contains(RPCStatus.permissionDenied.message) }) {
      cluster.etcdctl.runAsRoot()
    }
    let reticent: [ClusterFacts.Member] = cluster.members.filter {
      $0.facts != nil && $0.facts?.clock == nil && $0.unchecked[Self.machine] == nil
    }
    for member in reticent where member.clientURLs.isEmpty && member.facts?.version == "" {
      cluster.omissions.append(
        "the state of \(member.title): it is running, but reports its state only to peers. Add its --listen-client-urls to --endpoints"
      )
    }
    let originals: [String] = reticent.filter { !$0.clientURLs.isEmpty || $0.facts?.version != "" }.map(\.title)
    if !originals.isEmpty {
      cluster.omissions.append(
        "\(Self.machine) of \(ClusterFacts.list(originals)): Go etcd does not report them")
    }
    if cluster.leader != nil, cluster.members.contains(where: { $0.facts == nil }) {
      cluster.hasProvenQuorum = try readsLinearizably(given.filter { statuses[$0]?.reason == nil })
    }
    return cluster
  }

  /// What only `/diagnosis` tells.
  static let machine: String = "disks, clocks, certificates and settings"

  private func visitProxy(_ cluster: inout ClusterFacts, _ proxies: [String]) throws(Failure) {
    let (answers, reason): ([ClusterFacts], String) = try survey(at: proxies.filter { statuses[$0] == nil })
    guard let survey: ClusterFacts = answers.first else {
      throw Failure(
        .error,
        "nothing was checked: the endpoint is a proxy, and /diagnosis/cluster cannot be read through it (\(reason)). Name a member with --endpoints"
      )
    }
    (cluster.members, cluster.events) = (survey.members, survey.events)
    cluster.omissions.append("client URLs and data of the members: a proxy hides them")
  }

  /// The endpoints that are proxies. Call it after a visit, even a failed one, so that it does not wait for a silent endpoint again.
  func proxies() throws(Failure) -> [ProxyReport] {
    let candidates: [String] = try invocation.endpoints().filter { endpoint in
      guard case .failure(let failure) = statuses[endpoint] else { return true }
      return member(at: endpoint) == nil && (failure.unusable.isEmpty || !failure.isSilence)
    }
    let pages = try invocation.fetch("/console/proxy", from: candidates, timeout: Limits.Etcdctl.doctorTime)
    return zip(candidates, pages).compactMap { endpoint, page in
      guard case .answered(let json) = page.json else { return nil }
      return ProxyReport(endpoint: endpoint, page: json)
    }
  }

  private func readsLinearizably(_ endpoints: [String]) throws(Failure) -> Bool {
    let read: RangeRequest = RangeRequest(key: "health".bytes, revision: .max)
    return try call(EtcdRPC.rangeOnce, read, endpoints).contains { reply in
      // No cache of a proxy has this revision.
      if case .failure(let failure) = reply { failure.means(.futureRevision) } else { false }
    }
  }

  private func visitMembers(_ cluster: inout ClusterFacts, _ records: [ClusterMember], _ given: [String])
    throws(Failure)
  {
    known = records
    try askStatus(given + records.flatMap(\.clientURLs))
    cluster.members = records.map(row)
    cluster.strangers = strangers(given, records)
    let places = records.map(place)
    try readPages(of: &cluster.members, places)
    try askOthers(about: &cluster, places)
    if !cluster.events.isEmpty, try isBehindNamespace(given, records) { cluster.events = [] }
    let hasWitness: Bool = records.contains(where: \.isWitness)
    for index in records.indices where hasWitness || records[index].mayBeWitness {
      try askPeerPort(of: &cluster.members[index])
    }
    try addStatuses(to: &cluster.members, places)
    chooseEndpoints(for: &cluster, given)
    cluster.foreigners = try foreignHistories(among: given, cluster).merging(foreignClusters(given, records)) {
      $1
    }
    try checkProgress(of: &cluster.members, places)
    if comparesData { try readHashes(of: &cluster.members, places, omissions: &cluster.omissions) }
  }

  /// Events name keys, and come from the members themselves. A user of a namespace is not meant to see those of other namespaces.
  private func isBehindNamespace(_ given: [String], _ records: [ClusterMember]) throws(Failure) -> Bool {
    let advertised: Set<String> = Set(records.flatMap(\.clientURLs).map { ClientEndpoint($0).authority })
    let mayBeProxies: Bool = given.allSatisfy {
      !advertised.contains(ClientEndpoint($0).authority) && statuses[$0]?.reason == nil
    }
    if hasNamespace == nil, mayBeProxies { hasNamespace = try invocation.hasNamespace() }
    return hasNamespace ?? false
  }

  // MARK: Members and their endpoints

  /// Any member knows the list, also without a quorum.
  private func memberList(_ given: [String]) throws(Failure) -> [ClusterMember] {
    let endpoints: [String] = given + known.flatMap(\.clientURLs).filter { !given.contains($0) }
    let replies = try call(EtcdRPC.memberList, MemberListRequest(), endpoints).map {
      $0.rejectingStale(\.header)
    }
    // An endpoint that is silent costs its timeout only once.
    for case (let endpoint, .failure(let failure)) in zip(endpoints, replies)
    where failure.isPastDeadline || !failure.unusable.isEmpty { statuses[endpoint] = .failure(failure) }
    // A member that has lost its data and its settings answers for a cluster of its own.
    let answers: [MemberListResponse] = replies.compactMap { try? $0.get() }
    let votes: [Int] = answers.map { answer in
      answers.count { $0.header?.clusterID == answer.header?.clusterID }
    }
    let lists: [[ClusterMember]] = zip(answers, votes).filter { $1 == votes.max() }.map(\.0.members)
    clusterID =
      zip(answers, votes).first { $1 == votes.max() && $0.members.contains { $0.id != 0 } }?.0.header?.clusterID
    if let list = lists.first(where: { $0.contains { $0.id != 0 } }) ?? lists.first {
      return invocation.callable(members: list).sorted { ($0.name, $0.id) < ($1.name, $1.id) }
    }
    if replies.contains(where: \.isRefusal) {
      if session.failure?.isPastDeadline == true {
        throw Failure(
          .error, "authentication timed out, so the cluster may just have lost its quorum: run the doctor again"
        )
      }
      throw Failure(.error, "authentication is on: name a user with --user. Only root sees everything")
    }
    if !known.isEmpty { return known }
    if let survey: ClusterFacts = try survey(at: given.filter { passwordField(for: $0) != nil }).answers.first {
      return invocation.callable(members: survey.members.map(ClusterMember.init))
    }
    // A process that waits to join serves no gRPC.
    let pages = try invocation.fetch("/cluster", from: endpoints, timeout: Limits.Join.startCheckTime)
    let processes = try processStatuses(at: endpoints)
    let reasons = zip(zip(endpoints, replies), pages).map { asked, page in
      let (endpoint, reply) = asked
      if case .answered(let json) = page.json, let reason = json["waiting"]?.string {
        return "\n  \(endpoint): waiting: \(reason)"
      }
      if let process = processes[endpoint], let phase = process.phase, phase != .serving {
        return "\n  \(endpoint): \(phase.rawValue)" + (process.activity.map { ": " + $0 } ?? "")
      }
      return "\n  \(endpoint): \(reply.reason ?? "")"
    }
    throw Failure(.error, "no endpoint replies, so the cluster cannot be checked" + reasons.joined())
  }

  private func askStatus(_ endpoints: [String]) throws(Failure) {
    // `--endpoints` may name a silent member without the scheme of its URL.
    for case (let silent, .failure(let failure)) in statuses where failure.isSilence {
      for url in endpoints where ClientEndpoint(url).authority == ClientEndpoint(silent).authority {
        statuses[url] = .failure(failure)
      }
    }
    let endpoints: [String] = Array(Set(endpoints).subtracting(statuses.keys))
    let replies = try call(EtcdRPC.status, StatusRequest(), endpoints).map { $0.rejectingStale(\.header) }
    statuses.merge(zip(endpoints, replies)) { $1 }
  }

  /// An endpoint that reaches the member; nil for none. Its own URLs come first.
  private func place(of record: ClusterMember) -> String? {
    let own: String? = record.clientURLs.first { isPlace($0, of: record) || statuses[$0]?.isRefusal == true }
    return own ?? statuses.keys.sorted().first { isPlace($0, of: record) }
      ?? record.clientURLs.first { passwordField(for: $0) != nil }
  }

  private func isPlace(_ endpoint: String, of record: ClusterMember) -> Bool {
    guard case .success(let status) = statuses[endpoint] else { return false }
    return status.header?.memberID == record.id
  }

  func row(of record: ClusterMember) -> ClusterFacts.Member {
    var row = ClusterFacts.Member()
    row.name = record.name
    row.id = MemberID(record.id)
    row.isLearner = record.isLearner
    row.isWitness = record.isWitness
    row.peerURLs = record.peerURLs
    row.clientURLs = record.clientURLs
    for url in record.clientURLs {
      if let reason = statuses[url]?.reason {
        row.unreachable[url] = reason
      } else if case .success = statuses[url], !isPlace(url, of: record) {
        row.unreachable[url] = "another member answers there"
      }
    }
    return row
  }

  /// Endpoints of `--endpoints` that do not reply, and that no member has.
  private func strangers(_ given: [String], _ records: [ClusterMember]) -> [String: String] {
    let known = Set(records.flatMap(\.clientURLs).map { ClientEndpoint($0).authority })
    var found: [String: String] = [:]
    for endpoint in given where !known.contains(ClientEndpoint(endpoint).authority) {
      found[endpoint] = statuses[endpoint]?.reason
    }
    return found
  }

  /// Endpoints with another cluster ID. A member's own URL is left to the findings about that member.
  private func foreignClusters(_ given: [String], _ records: [ClusterMember]) -> [String: String] {
    let advertised: Set<String> = Set(records.flatMap(\.clientURLs).map { ClientEndpoint($0).authority })
    var found: [String: String] = [:]
    for endpoint in given where !advertised.contains(ClientEndpoint(endpoint).authority) {
      guard let own: UInt64 = clusterID, let id: UInt64 = try? statuses[endpoint]?.get().header?.clusterID,
        id != own
      else { continue }
      found[endpoint] =
        "serves the cluster \(ClusterID(id).hex), and the examined cluster is \(ClusterID(own).hex)"
    }
    return found
  }

  func isAnswering(_ endpoint: String) -> Bool { statuses[endpoint]?.reason == nil }

  /// The member that answered at an endpoint during the last visit.
  func member(at endpoint: String) -> MemberID? {
    if let id: UInt64 = try? statuses[endpoint]?.get().header?.memberID { return MemberID(id) }
    let authority: String = ClientEndpoint(endpoint).authority
    return known.first { $0.clientURLs.contains { ClientEndpoint($0).authority == authority } }.map {
      MemberID($0.id)
    }
  }

  // MARK: Pages

  private func readPages(of members: inout [ClusterFacts.Member], _ places: [String?]) throws(Failure) {
    let loop = invocation.loop
    let began = loop.clock
    let wall = loop.wallNanoseconds
    var times: [String: TimeSpan] = [:]
    let pages = try fetch("/diagnosis", places.compactMap { $0 }) { times[$0] = loop.clock - began }
    for (index, place) in places.enumerated() {
      guard let place, let page = pages[place] else { continue }
      members[index].roundTrip = times[place]
      switch page.json.read({ MemberFacts(json: $0) }) {
      case .answered(let facts):
        // Behind a proxy another member may answer. `askOthers` fills this one in.
        guard facts.id == members[index].id, !facts.status.isOutsideCluster else { continue }
        members[index].facts = facts
        if facts.leader == .none { members[index].unreachable[place] = nil }
        if facts.impairment?.preventsServing == true { excuseSilence(of: &members[index]) }
        let half = TimeSpan(nanoseconds: (times[place] ?? .zero).nanoseconds / 2)
        members[index].clockOffset = facts.clock.map { $0 - TimeSpan(nanoseconds: wall) - half }
      case .refused(_, let reason) where statuses[place]?.reason != nil:
        let facts: MemberFacts = try testedFacts(of: members[index], at: place)
        guard facts.impairment?.preventsServing == true else { continue }
        members[index].facts = facts
        members[index].unchecked[Self.machine] = reason
        excuseSilence(of: &members[index])
      case _ where statuses[place]?.reason != nil: continue
      case .refused(_, let reason):
        members[index].unchecked[Self.machine] = reason
        members[index].facts = try testedFacts(of: members[index], at: place)
      case .noAnswer(let reason):
        members[index].unchecked[Self.machine] = reason
        members[index].facts = try statusFacts(of: members[index], at: place)
      case .notUnderstood: members[index].facts = try statusFacts(of: members[index], at: place)
      }
    }
  }

  /// A member that applies no entries cannot verify a new token, so calls time out although its ports work.
  private func excuseSilence(of member: inout ClusterFacts.Member) {
    member.unreachable = member.unreachable.filter { passwordField(for: $0.key) == nil }
  }

  /// `/health` makes the member test its disk, and `/status` then has the result. Neither needs a user.
  private func testedFacts(of member: ClusterFacts.Member, at place: String) throws(Failure) -> MemberFacts {
    _ = try fetch("/health", [place])
    var facts: MemberFacts = try statusFacts(of: member, at: place)
    if let status = try processStatuses(at: [place], timeout: Limits.Etcdctl.doctorTime)[place],
      status.id == member.id
    {
      facts.impairment = status.impairment
      facts.isStoreDamaged = status.isStoreDamaged
      facts.followers = status.followers
    }
    return facts
  }

  /// What status and metrics tell of a member.
  private func statusFacts(of member: ClusterFacts.Member, at place: String) throws(Failure) -> MemberFacts {
    let page: FetchedPage? = try fetch("/metrics", [place])[place]
    let metrics: Bytes? = if case .answered(let body) = page?.body { body } else { nil }
    var facts: MemberFacts = MemberFacts(
      (try? statuses[place]?.get()) ?? StatusResponse(), member, metrics: metrics)
    if let shown = page?.certificate {
      facts.certificates = [
        CertificateFacts(.server, subject: shown.subject, start: shown.start, end: shown.end)
      ]
    }
    return facts
  }

  /// A member that does not reply here may reply to the others. If it does not, or has no leader, they may know why. And only they know
  /// whether they reach its peer port.
  private func askOthers(about cluster: inout ClusterFacts, _ places: [String?]) throws(Failure) {
    let members: [ClusterFacts.Member] = cluster.members
    let troubled: [Int] = members.indices.filter { members[$0].facts?.leader ?? MemberID.none == MemberID.none }
    let sound: [Int] = members.indices.filter { !troubled.contains($0) }
    var surveys: [ClusterFacts] = try survey(at: sound.compactMap { places[$0] }).answers
    let complaints: [(id: MemberID, text: String)] = surveys.flatMap { survey in
      survey.members.filter { !$0.error.isEmpty }.map {
        ($0.id, "\(survey.asker?.title ?? "a peer") gets \"\($0.error)\"")
      }
    }
    // A member whose certificate is bad complains of all others, as they refuse it.
    let hasCulprit: Bool = complaints.contains {
      LinkObstacle(reason: $1) == .certificate && !LinkObstacle.blamesCaller($1)
    }
    for index in sound {
      cluster.members[index].error =
        complaints.first { id, text in
          id == members[index].id
            && (!hasCulprit || LinkObstacle(reason: text) != nil && !LinkObstacle.blamesCaller(text))
        }?.text ?? ""
    }
    if surveys.isEmpty { surveys = try survey(at: troubled.compactMap { places[$0] }).answers }
    cluster.events = surveys.first?.events ?? []
    explain(troubled, in: &cluster.members, by: surveys.first ?? ClusterFacts())
  }

  private func explain(_ troubled: [Int], in members: inout [ClusterFacts.Member], by survey: ClusterFacts) {
    let asker: ClusterFacts.Member? = members.first { $0.id == survey.asker?.id }
    for index in troubled {
      let row: ClusterFacts.Member? = survey.members.first { $0.id == members[index].id }
      let reasons: [String] = members[index].unreachable.values.sorted() + [row?.error].compactMap(\.self)
      members[index].facts = members[index].facts ?? row?.facts
      members[index].process = row?.process
      if row?.isWitness == true { members[index].isWitness = true }
      if let row, row.isWitness, let asker { members[index].takeClock(of: row, askedBy: asker) }
      members[index].error =
        members[index].facts != nil
        ? row?.error ?? ""
        : reasons.last { LinkObstacle(reason: $0) != nil } ?? reasons.first ?? "it advertises no client URL"
    }
  }

  /// The members and events as each endpoint sees them, and why the last one without an answer gave none.
  func survey(at endpoints: [String]) throws(Failure) -> (answers: [ClusterFacts], failure: String) {
    let pages: [String: FetchedPage] = try fetch("/diagnosis/cluster", endpoints)
    var (answers, failure): ([ClusterFacts], String) = ([], "no endpoint replies")
    for page in endpoints.compactMap({ pages[$0] }) {
      switch page.json.read(ClusterFacts.init(survey:)) {
      case .answered(let survey): answers.append(survey)
      case .refused(_, let reason), .noAnswer(let reason), .notUnderstood(let reason): failure = reason
      }
    }
    hasSurvey = hasSurvey || !answers.isEmpty
    return (answers, failure)
  }

  /// The commands in remedies must not go to an endpoint that is down, has no leader, or refuses them as witnesses and learners do.
  private func chooseEndpoints(for cluster: inout ClusterFacts, _ given: [String]) {
    let usable: [String] = given.filter { endpoint in
      guard case .success(let status) = statuses[endpoint] else { return statuses[endpoint]?.reason == nil }
      return cluster.members.contains {
        $0.id.rawValue == status.header?.memberID && $0.isServing && !$0.isWitness && !$0.isLearner
      }
    }
    if usable != given { cluster.etcdctl.endpoints = usable.isEmpty ? cluster.reachable : usable }
  }

  /// The pages by endpoint.
  func fetch(
    _ path: String, _ endpoints: [String], received: @escaping (String) -> Void = { _ in }
  ) throws(Failure) -> [String: FetchedPage] {
    let pages = try invocation.fetch(
      path, from: endpoints, timeout: Limits.Etcdctl.doctorTime,
      token: { passwordField(for: $0) ?? session.token },
      received: received)
    for case .refused(401, _) in pages.map(\.body) { session.tokenWasRefused() }
    return Dictionary(zip(endpoints, pages)) { first, _ in first }
  }

  // MARK: Calls

  /// Calls all endpoints at once. The replies are in the order of the endpoints.
  func call<Query, Reply>(
    _ unary: Unary<Query, Reply>, _ query: Query, _ endpoints: [String],
    timeout: TimeSpan = Limits.Etcdctl.doctorTime
  ) throws(Failure) -> [Result<Reply, RPCFailure>] {
    var clients: [Client] = []
    for endpoint in endpoints {
      // Without name and password: a client would sign in again, which takes long or fails while there is no quorum.
      var settings = try invocation.settings(for: [endpoint])
      // A member that is down is reported, not waited for.
      settings.connectWait = ClientSettings.ConnectWait(longest: timeout, duringOutage: .zero)
      clients.append(try Failure.describing(code: .badArguments) { try Client(invocation.loop, settings) })
      clients.last?.token = session.token
    }
    let deadline = invocation.loop.clock + timeout
    return invocation.gather(clients) { client, done in
      attempt(unary.method, query.encoded(), on: client, until: deadline) { done($0.flatMap(Client.decode)) }
    }
  }

  /// Only a learner or witness at a name with other addresses leads to another attempt.
  private func attempt(
    _ method: EtcdWire.Method, _ query: Bytes, on client: Client, until deadline: Instant,
    _ done: @escaping (Result<Bytes, RPCFailure>) -> Void
  ) {
    client.attempt(method, query, RPCOptions(deadline: deadline)) { [self] result in
      guard case .failure(let failure) = result else { return done(result) }
      if failure.means(.invalidAuthToken) || failure.means(.userEmpty) { session.tokenWasRefused() }
      let isWrongMember: Bool = failure.means(.notSupportedForLearner) || failure.means(.notSupportedForWitness)
      guard isWrongMember, failure.hasOtherAddress, !failure.isPastDeadline else { return done(result) }
      attempt(method, query, on: client, until: deadline, done)
    }
  }
}

extension ClusterFacts {
  /// Reads `/diagnosis/cluster`.
  init?(survey json: JSONValue) {
    guard let rows: [Member] = json["members"].flatMap({ [Member](json: $0) }) else { return nil }
    self.init()
    (members, events) = (rows, json["events"].flatMap { [ClusterEvent](json: $0) } ?? [])
  }

  /// The member that has made the survey.
  var asker: Member? { members.first { $0.roundTrip == .zero } }
}

extension ClusterFacts.Member {
  /// The offset in `row` is from the clock of `asker`, not from this program's.
  fileprivate mutating func takeClock(of row: Self, askedBy asker: Self) {
    guard clockOffset == nil, let base: TimeSpan = asker.clockOffset, let offset: TimeSpan = row.clockOffset
    else { return }
    clockOffset = TimeSpan(nanoseconds: base.nanoseconds &+ offset.nanoseconds)
    // Each offset is exact to half its round trip.
    roundTrip = max(asker.roundTrip ?? .zero, row.roundTrip ?? .zero)
  }
}

extension ClusterMember {
  fileprivate init(_ row: ClusterFacts.Member) {
    self.init()
    (id, name, peerURLs, clientURLs) = (row.id.rawValue, row.name, row.peerURLs, row.clientURLs)
    (isLearner, isWitness) = (row.isLearner, row.isWitness)
  }
}

extension RPCFailure {
  fileprivate var isSilence: Bool {
    unusable.first.map { $0.cause == .silent || $0.cause == .unreachable } ?? isPastDeadline
  }
}

extension Result where Failure == RPCFailure {
  /// The member replied that this user may not ask. So it is there.
  fileprivate var isRefusal: Bool {
    guard case .failure(let failure) = self else { return false }
    return [.userEmpty, .permissionDenied, .invalidAuthToken].contains { failure.means($0) }
  }

  /// Why there was no reply; nil if there was one.
  fileprivate var reason: String? {
    guard case .failure(let failure) = self, !isRefusal else { return nil }
    if failure.unusable.first?.cause == .silent {
      return "the port is open but unresponsive: the member hangs, or has had no leader since it started"
    }
    return failure.unusable.first?.explanation ?? failure.description
  }
}
