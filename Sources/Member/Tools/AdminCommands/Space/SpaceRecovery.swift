import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

/// Frees space in a cluster, and prints each step.
final class SpaceRecovery {
  private let invocation: Invocation
  private let isDry: Bool
  /// Status after the defragmentation, by member ID.
  private var done: [UInt64: StatusResponse] = [:]
  private var hasFailed = false

  init(_ invocation: Invocation) throws(Failure) {
    try invocation.expectArguments(0, "space recover command accepts no arguments")
    try invocation.printer().require(.simple)
    self.invocation = invocation
    isDry = invocation.flags.bool("dry-run")
  }

  func run() throws(Failure) {
    let places = try ClusterPlaces.find(invocation).filter { !$0.member.isWitness }
    try ClusterPlaces.refuseProxy(among: places)
    try compact(at: places.compactMap { $0.response?.status.header?.revision }.max() ?? 0)
    // The leader comes last: while it defragments, it delays the writes of all.
    for place in places.filter({ !$0.isLeader }) + places.filter(\.isLeader) { try defragment(place) }
    try disarm(places)
    if hasFailed { throw .reported }
  }

  private func fail(_ text: String) {
    hasFailed = true
    Output.errorLine(text)
  }

  private func compact(at revision: Int64) throws(Failure) {
    if isDry { return Output.line("would compact at revision \(revision)") }
    let request = CompactionRequest(revision: revision, physical: true)
    switch try invocation.call(EtcdRPC.compact, request, deadline: invocation.longDeadline) {
    case .success: Output.line("compacted at revision \(revision)")
    case .failure(let failure) where failure.means(.compacted):
      Output.line("revision \(revision) was compacted before")
    case .failure(let failure): throw Failure(.error, "failed to compact at revision \(revision) (\(failure))")
    }
    Output.flush()
  }

  private func defragment(_ place: ClusterPlaces.Place) throws(Failure) {
    guard let (endpoint, before) = place.response else {
      return fail("Failed to defragment etcd member[\(place.endpoint)] (\(place.problem))")
    }
    if place.member.isLearner {
      return Output.line("left \(endpoint) alone: a learner takes no such request before it is promoted")
    }
    let size = "\(sizeText(before.dbSize)), \(sizeText(before.dbSizeInUse)) in use"
    if isDry { return Output.line("would defragment \(endpoint): \(size)") }
    let client = try invocation.client(for: [endpoint])
    let result = try invocation.call(
      EtcdRPC.defragment, DefragmentRequest(), on: client, deadline: invocation.longDeadline)
    if case .failure(let failure) = result {
      return fail("Failed to defragment etcd member[\(endpoint)] (\(failure))\(failure.defragmentAdvice)")
    }
    guard case .success(let after) = try ClusterPlaces.status(invocation, endpoint) else {
      return fail("etcd member[\(endpoint)] was defragmented and does not answer since")
    }
    done[place.member.id] = after
    Output.line("defragmented \(endpoint): \(size); now \(sizeText(after.dbSize))")
    Output.flush()
  }

  private func disarm(_ places: [ClusterPlaces.Place]) throws(Failure) {
    let raised = try invocation.reply(EtcdRPC.alarm, AlarmRequest(action: .get)).alarms
    let alarms = raised.filter { $0.alarm == .nospace }
    if alarms.isEmpty { return Output.line("no NOSPACE alarm is raised") }
    for alarm in alarms {
      let id = hexText(alarm.memberID)
      if isDry {
        Output.line("would disarm the NOSPACE alarm of member \(id)")
      } else if let objection = try objection(to: alarm.memberID, places) {
        fail("the NOSPACE alarm of member \(id) stays: \(objection)")
      } else {
        let query = AlarmRequest(action: .deactivate, memberID: alarm.memberID, alarm: alarm.alarm)
        try invocation.reply(EtcdRPC.alarm, query)
        Output.line("disarmed the NOSPACE alarm of member \(id)")
      }
    }
  }

  /// Returns the reason if the alarm would be raised again at once, else nil.
  private func objection(to id: UInt64, _ places: [ClusterPlaces.Place]) throws(Failure) -> String? {
    // An alarm may belong to a member that was removed.
    guard let place = places.first(where: { $0.member.id == id }) else { return nil }
    let status = place.member.isLearner ? place.response?.status : done[id]
    guard let status else { return "the member was not defragmented" }
    guard let quota = try ClusterPlaces.quota(status, at: place.endpoint, invocation), quota > 0,
      status.dbSize >= quota
    else { return nil }
    return
      "\(sizeText(status.dbSize)) still reach its quota of \(sizeText(quota)); delete keys or raise the quota"
  }
}
