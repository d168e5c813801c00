import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

/// `/health`, `/livez` and `/readyz`.
final class HealthPages {
  private let alarms: Alarms
  private let metrics: Metrics
  private let log: Log
  private let loop: EventLoop
  private let readTimeout: TimeSpan
  private unowned let replica: any ReplicaStatus
  private unowned let proposer: any Proposer
  private let checkFitness: FitnessCheck
  /// The last problem of each page. Probes ask every few seconds, and the log needs no line for each.
  private var problems: [String: (text: String, pace: NoticePace)] = [:]

  /// As `Replica.checkFitness`. A passive check makes no test write.
  typealias FitnessCheck = (_ isPassive: Bool, _ done: @escaping (Impairment?) -> Void) -> Void

  init(_ member: MemberContext, log: Log, checkFitness: @escaping FitnessCheck) {
    self.checkFitness = checkFitness
    replica = member.status
    proposer = member.proposer
    alarms = member.stateMachine.alarms
    metrics = member.metrics
    self.log = log
    loop = member.loop
    // The heartbeat interval should be about one round trip, and a read at a follower can take four.
    readTimeout = max(Limits.Page.healthTimeout, member.settings.heartbeatInterval * 4)
  }

  func install(in table: inout PageTable) {
    table["/health"] = .get { [self] in health($0) }
    install(Group(name: "livez", checks: [.serializableRead]), in: &table)
    install(
      Group(
        name: "readyz", checks: [.dataCorruption, .serializableRead, .linearizableRead, .nonLearner, .disk]),
      in: &table)
  }

  /// Calls back with nil if a linearizable read succeeds in time or waits only for a slow disk, and otherwise with the reason.
  private func probe(_ done: @escaping (RPCStatus?) -> Void) {
    guard replica.leaderID != 0 else { return done(.noLeader) }
    // The timer's closure keeps it until the first of the two results.
    var timer: Timer?
    let end: (RPCStatus?) -> Void = { status in
      guard let running = timer.take() else { return }
      running.cancel()
      done(status)
    }
    timer = Timer(loop, after: readTimeout) { [self, start = loop.now] in
      end(replica.hasSlowedReads(since: start) ? nil : .timeout)
    }
    proposer.awaitReadIndex(end)
  }

  // MARK: /health

  /// As etcd 3.5: etcdserver/api/etcdhttp/health.go. `serializable=true` checks only this member.
  private func health(_ request: PageRequest) {
    let (isLocal, excluded) = (request.query["serializable"] == "true", request.names("exclude"))
    if let problem = problem(excluding: excluded, isLocal: isLocal) { return reply(request, problem) }
    let isFromProxy: Bool = request.exchange.headers.contains(History.checkField)
    let began: Instant = loop.now
    // Proxies ask every few seconds, and should not keep an idle disk busy.
    checkFitness(isFromProxy) { [self] impairment in
      let isAboutSpace = impairment == .diskFull || impairment == .lowSpace
      if let impairment, impairment != .fewPeers, !excluded.contains(isAboutSpace ? "NOSPACE" : "DISK") {
        return reply(request, impairment.healthReason)
      }
      if isLocal { return reply(request, nil) }
      if replica.areCommitsStalled, !excluded.contains("DISK") { return reply(request, "RAFT NO COMMITS") }
      probe { [self] status in
        if isFromProxy { addRoutingFields(to: request.exchange, began: began) }
        reply(request, status.map { "RANGE ERROR:\($0.message)" })
      }
    }
  }

  /// A proxy deducts the duration from its measurement of the round trip.
  private func addRoutingFields(to exchange: Exchange, began: Instant) {
    if replica.isLeader { exchange.replyFields.add(History.leaderField, "true") }
    exchange.replyFields.add(History.durationField, "\((loop.clock - began).nanoseconds / 1_000)")
  }

  private func problem(excluding excluded: Set<String>, isLocal: Bool) -> String? {
    for alarm in alarms.active() where !excluded.contains(alarm.kindName) { return "ALARM \(alarm.kindName)" }
    if metrics.scrub.isStoreDamaged, !excluded.contains("CORRUPT") { return "STORE DAMAGED" }
    return isLocal || replica.leaderID != 0 ? nil : "RAFT NO LEADER"
  }

  private func reply(_ request: PageRequest, _ problem: String?) {
    if problem == nil { metrics.healthSuccesses += 1 } else { metrics.healthFailures += 1 }
    let body: JSONValue = JSONValue(["health": .string("\(problem == nil)"), "reason": .string(problem ?? "")])
    let text: String = String(utf8: body.serialized())
    if isNews(problem, of: "health") { log(.warning, "/health error: \(problem ?? "") (status code 503)") }
    if problem == nil { return PlainText.page(request.exchange, text) }
    PlainText.reply(request.exchange, 503, text + "\n")
  }

  /// Whether to log the problem of a page: if it is a new one, then at growing distances.
  private func isNews(_ problem: String?, of page: String) -> Bool {
    guard let problem else {
      problems[page] = nil
      return false
    }
    if problems[page]?.text != problem { problems[page] = (problem, NoticePace()) }
    return problems[page]?.pace.isDue(true, now: loop.now) == true
  }

  // MARK: /livez and /readyz

  /// As etcd 3.4.29 and 3.5.11: etcdserver/api/etcdhttp/health.go.
  private enum Check: String {
    case dataCorruption = "data_corruption"
    case serializableRead = "serializable_read"
    case linearizableRead = "linearizable_read"
    case nonLearner = "non_learner"
    /// Ours. A list of checks shows it only when it fails, so that a healthy member's list is that of Go etcd.
    case disk
  }

  /// The results of the checks that take time.
  private struct Findings {
    var read: String?
    var impairment: Impairment?
  }

  /// Checks that one page makes together, and that each have a page of their own below it.
  private struct Group {
    /// The path, and the type in the metrics.
    let name: String
    let checks: [Check]
  }

  private func install(_ group: Group, in table: inout PageTable) {
    table["/\(group.name)"] = .get { [self] request in
      run(checks(of: group, excluding: request.names("exclude")), group, request)
    }
    for check in group.checks {
      table["/\(group.name)/\(check.rawValue)"] = .get { [self] in run([check], group, $0) }
    }
  }

  private func checks(of group: Group, excluding excluded: Set<String>) -> [Check] {
    let unknown = excluded.subtracting(group.checks.map(\.rawValue)).sorted()
    if !unknown.isEmpty {
      log.paced()?(
        .warning, "/\(group.name): there are no such checks to exclude: \(unknown.joined(separator: ","))")
    }
    return group.checks.filter { !excluded.contains($0.rawValue) }
  }

  private func run(_ checks: [Check], _ group: Group, _ request: PageRequest) {
    let read: (Impairment?) -> Void = { [self] impairment in
      guard checks.contains(.linearizableRead) else {
        return reply(request, group, checks, Findings(impairment: impairment))
      }
      probe { [self] in reply(request, group, checks, Findings(read: $0?.message, impairment: impairment)) }
    }
    if checks.contains(.disk) { checkFitness(false, read) } else { read(nil) }
  }

  private func reply(_ request: PageRequest, _ group: Group, _ checks: [Check], _ findings: Findings) {
    var details = ""
    var isHealthy = true
    for check in checks {
      let problem = problem(check, findings)
      // `etcd_server_impaired` has the state of the disk.
      if check != .disk { metrics.count(check: check.rawValue, of: group.name, isHealthy: problem == nil) }
      if check == .disk, problem == nil, checks.count > 1 { continue }
      details += problem.map { "[-]\(check.rawValue) failed: \($0)\n" } ?? "[+]\(check.rawValue) ok\n"
      if problem != nil { isHealthy = false }
    }
    let line = details.split(separator: "\n").joined(separator: ", ")
    if isNews(isHealthy ? nil : line, of: group.name) {
      log(.error, "/\(group.name) error: \(line) (status code 503)")
    }
    if isHealthy {
      PlainText.page(request.exchange, (request.query.contains("verbose") ? details : "") + "ok\n")
    } else {
      PlainText.reply(request.exchange, 503, details + "\n")
    }
  }

  private func problem(_ check: Check, _ findings: Findings) -> String? {
    switch check {
    case .dataCorruption where alarms.isActive(.corrupt): "alarm activated: CORRUPT"
    case .dataCorruption: metrics.scrub.isStoreDamaged ? "the store is damaged" : nil
    // It needs no other member, so this reply proves it.
    case .serializableRead: nil
    case .linearizableRead: findings.read
    // During NOSPACE no member is better, and the operator needs one to delete keys and compact.
    case .disk where findings.impairment == .lowSpace && alarms.isActive(.nospace): nil
    case .disk: findings.impairment == .fewPeers ? nil : findings.impairment?.text
    case .nonLearner: replica.isLearner ? "not supported for learner" : nil
    }
  }
}
