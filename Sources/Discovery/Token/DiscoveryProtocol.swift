import EtcdBase
import EtcdSettings

/// The client side of the discovery protocol, as a state machine: receives responses and returns the next step. It has
/// no socket and no clock.
///
/// A member reads the size and the registrations, registers itself, waits until its registration is stored, and reads
/// the registrations again. It then waits for further registrations until there are as many as the size. An observer (a
/// proxy, or a member that is already registered) only reads. As etcd 3.4: etcdserver/api/v2discovery/discovery.go.
package struct DiscoveryProtocol {
  package enum Role: Hashable, Sendable {
    /// `registration` holds the member's own peer URLs: `name=url,name=url`.
    /// With `isResuming`, an earlier run of this member may have registered, so finding its ID is no error.
    case member(id: MemberID, registration: String, isResuming: Bool = false)
    case observer
  }

  package enum Step: Hashable, Sendable {
    case ask(FetchRequest)
    /// Wait for this time, then call `rested`.
    case rest(TimeSpan)
    /// The first members, in the form of `--initial-cluster`.
    case found(String)
    case failed(DiscoveryFailure)
  }

  private enum State {
    case size
    case directory(size: Int)
    /// `isListed`: the service had this ID before the request.
    case registering(isListed: Bool)
    /// Waits until the member's own registration is stored.
    case own(createdIndex: UInt64)
    case others(size: Int, nodes: [RegistryNode], next: UInt64)
  }

  private let url: DiscoveryURL
  private let role: Role
  private let log: Log
  private var state = State.size
  private var isRegistered = false
  private var attempts = 0
  private var resumesPoll: Bool = false

  package init(_ url: DiscoveryURL, as role: Role, log: Log) {
    self.url = url
    self.role = role
    self.log = log
  }

  package mutating func start() -> Step { requestSize() }

  /// The current step registers an ID that the service did not list.
  var registersNewID: Bool { if case .registering(isListed: false) = state { true } else { false } }

  /// Call this when the time of `rest` is over.
  package mutating func rested() -> Step {
    if exchange(&resumesPoll, with: false), case .others(_, _, let next) = state {
      return wait(url.path, next, recursive: true)
    }
    if case .own(let index) = state { return wait(ownKey, index, recursive: false) }
    return requestSize()
  }

  // MARK: Replies

  package mutating func received(_ response: FetchResponse) -> Step {
    if case .answered(let status, _, _) = response, status == 401 || status == 407 {
      return .failed(.unauthorized(status: status))
    }
    switch (state, response.reply(of: url.shownService)) {
    case (_, .unavailable(let reason)): return handleNoReply(reason)
    case (.size, .node(let node, _, _)): return handleSize(node.value)
    case (.directory(let size), .node(let node, _, let index)):
      return handleRegistrations(node.children, size: size, index: index)
    case (.registering, .node(let node, _, _)):
      state = .own(createdIndex: node.createdIndex)
      return wait(ownKey, node.createdIndex, recursive: false)
    case (.registering, .error(105, _)):
      guard case .member(_, _, isResuming: true) = role else { return .failed(.duplicateID) }
      isRegistered = true
      return requestSize()
    case (.others(let size, let nodes, let next), .node(let node, let action, _)):
      return handleEvent(node, action, size: size, nodes, next: next)
    // Error 401: the service no longer holds events that old. Read the current registrations instead.
    case (.own, .node), (.own, .error(401, _)), (.others, .error(401, _)):
      isRegistered = true
      return requestSize()
    // A service or a proxy in front of it ends a poll that has lasted too long. That is no failure.
    case (.own, .empty), (.others, .empty):
      resumesPoll = true
      return .rest(Limits.Discovery.pollPause)
    case (_, .error(_, let text)): return .failed(.refused(text))
    case (_, .empty): return .failed(.badEndpoint("an empty answer"))
    case (_, .foreign(let text)): return .failed(.badEndpoint(text))
    }
  }

  private mutating func handleSize(_ value: String) -> Step {
    guard !value.isEmpty, value.utf8.allSatisfy({ (0x30...0x39).contains($0) }), let size = Int(value),
      (1...Limits.Discovery.members).contains(size)
    else { return .failed(.badSize(value)) }
    state = .directory(size: size)
    return get(url.path)
  }

  private mutating func handleRegistrations(_ children: [RegistryNode], size: Int, index: UInt64) -> Step {
    let nodes = children.filter { $0.name != "_config" }.sorted { $0.createdIndex < $1.createdIndex }
    let isFull = nodes.count >= size && !nodes.prefix(size).contains { $0.name == ownName }
    if isFull { return role == .observer ? finish(Array(nodes.prefix(size)), size: size) : .failed(.full) }
    if case .member(_, let registration, _) = role, !isRegistered {
      state = .registering(isListed: nodes.contains { $0.name == ownName })
      return ask(
        "PUT", ownKey + "?prevExist=false", body: "value=" + PercentEncoding.component(registration.utf8))
    }
    for node in nodes.prefix(size) { announce(node) }
    return waitOrFinish(Array(nodes.prefix(size)), size: size, next: index &+ 1)
  }

  /// Handles one event under the token. Only new registrations count; etcd 3.4 counts every event as one.
  private mutating func handleEvent(
    _ node: RegistryNode, _ action: String, size: Int, _ nodes: [RegistryNode], next: UInt64
  ) -> Step {
    guard node.modifiedIndex >= next else {
      return .failed(.badEndpoint("an event with index \(node.modifiedIndex), but \(next) was expected"))
    }
    var nodes = nodes
    let isNew = ["create", "set"].contains(action) && node.directory == url.token && node.name != "_config"
    if isNew, !node.value.isEmpty, !nodes.contains(where: { $0.name == node.name }) {
      announce(node)
      nodes.append(node)
    }
    return waitOrFinish(nodes, size: size, next: node.modifiedIndex &+ 1)
  }

  private mutating func waitOrFinish(_ nodes: [RegistryNode], size: Int, next: UInt64) -> Step {
    guard nodes.count < size else { return finish(nodes, size: size) }
    log(
      .notice, "found \(nodes.count) peer(s), waiting for \(size - nodes.count) more",
      zap: ZapLine(
        .info, "found peers from discovery server; waiting for more", service,
        LogField("found-peers", nodes.count), LogField("needed-peers", size - nodes.count)))
    state = .others(size: size, nodes: nodes, next: next)
    return wait(url.path, next, recursive: true)
  }

  /// As etcd 3.4: v2discovery/discovery.go, nodesToCluster.
  private func finish(_ nodes: [RegistryNode], size: Int) -> Step {
    log(
      .notice, "found \(nodes.count) needed peer(s)",
      zap: ZapLine(
        .info, "found all needed peers from discovery server", service, LogField("found-peers", nodes.count)))
    let text = nodes.map(\.value).joined(separator: ",")
    let cluster: InitialCluster
    do throws(ConfigFailure) { cluster = try InitialCluster(parsing: text) } catch {
      return .failed(.invalidURL("among the registrations: \(error.text)"))
    }
    guard cluster.members.count == size else { return .failed(.duplicateName) }
    return .found(text)
  }

  private func announce(_ node: RegistryNode) {
    let isOwn = node.name == ownName
    log(
      .notice, "found \(isOwn ? "self" : "peer") \(node.name) in the cluster",
      zap: ZapLine(
        .info, "found \(isOwn ? "self" : "peer") from discovery server", service,
        LogField(isOwn ? "self" : "peer", node.name)))
  }

  private var service: LogField { LogField("discovery-url", url.shownService) }

  // MARK: No reply

  /// Handles a missing reply, or one that says that the service is unavailable. A registration without a reply may have
  /// been stored, so it is not sent again. As etcd 3.4.
  private mutating func handleNoReply(_ reason: String) -> Step {
    switch state {
    case .registering: return .failed(.refused(reason))
    case .size, .directory: return retry("cluster status check", reason)
    case .own, .others: return retry("waiting for other nodes", reason)
    }
  }

  /// The path of the request that got no reply. For the log.
  private var path: String {
    switch state {
    case .size: url.path + "/_config/size"
    case .own, .registering: ownKey
    case .directory, .others: url.path
    }
  }

  private mutating func retry(_ step: String, _ reason: String) -> Step {
    attempts += 1
    let pause = retryPause(after: attempts)
    let detail = "error #0: \(reason)\n"
    log(
      .error, "error #0: \(reason)",
      zap: ZapLine(
        .warning, "failed to get from discovery server", service, LogField("path", path),
        LogField("error", "client: etcd cluster is unavailable or misconfigured; " + detail),
        LogField("err-detail", detail)))
    log(
      .info, "\(step): error connecting to \(url.shownService), retrying in \(GoDuration.text(pause))",
      zap: ZapLine(
        .info, "retry connecting to discovery service", LogField("url", url.shownService),
        LogField("reason", step),
        LogField("backoff", pause)))
    return .rest(pause)
  }

  // MARK: Requests

  private var ownName: String {
    if case .member(let id, _, _) = role { return id.hex }
    return ""
  }
  private var ownKey: String { url.path + "/" + ownName }

  private mutating func requestSize() -> Step {
    state = .size
    return get(url.path + "/_config/size")
  }

  private func get(_ path: String) -> Step { ask("GET", path + "?quorum=false&recursive=false&sorted=false") }

  private func wait(_ path: String, _ index: UInt64, recursive: Bool) -> Step {
    ask("GET", "\(path)?recursive=\(recursive)&wait=true&waitIndex=\(index)", timeout: nil)
  }

  private func ask(
    _ method: String, _ target: String, body: String? = nil,
    timeout: TimeSpan? = Limits.Discovery.requestTimeout
  ) -> Step {
    .ask(FetchRequest(method: method, url: url.service + target, body: body, timeout: timeout))
  }
}
