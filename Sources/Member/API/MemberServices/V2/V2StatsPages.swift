import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdServices
import EtcdStateMachine
import EtcdV2Tree

/// `/v2/stats/store`, `/v2/stats/self` and `/v2/stats/leader`. As etcd 3.4: v2http/client.go and api/v2stats.
struct V2StatsPages {
  unowned let api: V2API
  private var stats: AppendStats { api.appendStats }

  func store(_ call: V2Call) { call.replyJSON(200, api.tree.statsJSON()) }

  func own(_ call: V2Call) {
    let now = api.loop.clock
    let received = stats.receivedRate.rates(now: now)
    let sent = stats.sentRate.rates(now: now)
    let leaderInfo: JSONValue = JSONValue([
      "leader": .string(stats.leader?.hex ?? ""),
      "uptime": .string(GoDuration.text(now - stats.leaderSince.clock)),
      "startTime": .string(V2Time.text(stats.leaderSince.wall)),
    ])
    let page: JSONValue = JSONValue([
      "name": .string(api.member.settings.name), "id": .string(api.member.status.id.hex),
      "state": .string(stats.isLeader ? "StateLeader" : "StateFollower"),
      "startTime": .string(V2Time.text(stats.startedWall)), "leaderInfo": leaderInfo,
      "recvAppendRequestCnt": .integer(stats.receivedAppends),
      "recvPkgRate": rate(received.appends), "recvBandwidthRate": rate(received.bytes),
      "sendAppendRequestCnt": .integer(stats.sentAppends),
      "sendPkgRate": rate(sent.appends), "sendBandwidthRate": rate(sent.bytes),
    ])
    call.replyJSON(200, page.serialized())
  }

  private func rate(_ value: Double) -> JSONValue? { value == 0 ? nil : .number(GoNumber.json(value)) }

  func leader(_ call: V2Call) {
    guard api.member.status.isLeader else { return call.refuse(403, "not current leader") }
    let others = api.member.stateMachine.membership.ids.filter { $0 != api.member.status.id }.sorted {
      $0.hex < $1.hex
    }
    stats.keep(others)
    var writer = JSONWriter()
    writer.raw("{\"leader\":\"\(api.member.status.id.hex)\",\"followers\":{")
    for (place, id) in others.enumerated() {
      let follower = stats.followers[id] ?? AppendStats.Follower()
      if place > 0 { writer.raw(",") }
      writer.raw("\"\(id.hex)\":{\"latency\":{\"current\":\(GoNumber.json(follower.current))")
      writer.raw(",\"average\":\(GoNumber.json(follower.average))")
      writer.raw(",\"standardDeviation\":\(GoNumber.json(follower.deviation))")
      writer.raw(",\"minimum\":\(GoNumber.json(follower.minimum))")
      writer.raw(",\"maximum\":\(GoNumber.json(follower.maximum))}")
      writer.raw(",\"counts\":{\"fail\":\(follower.failures),\"success\":\(follower.successes)}}")
    }
    writer.raw("}}")
    call.replyJSON(200, writer.bytes)
  }
}
