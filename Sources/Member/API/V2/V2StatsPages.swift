import Base
import Config
import Event
import Interfaces
import Monitoring
import Services
import StateMachine
import V2Tree

/// `/v2/stats/store`, `/v2/stats/self` and `/v2/stats/leader`. As etcd 3.4: v2http/client.go and api/v2stats.
struct V2StatsPages {
  unowned let api: V2API
  private var stats: AppendStats { api.appendStats }

  func store(_ call: V2Call) { call.replyJSON(200, api.tree.statsJSON()) }

  func own(_ call: V2Call) {
    let now = api.loop.clock
    let received = stats.receivedRate.rates(now: now)
    let sent = stats.sentRate.rates(now: now)
    var writer = JSONWriter()
    writer.raw("{\"name\":")
    writer.string(api.member.settings.name)
    writer.raw(",\"id\":\"\(api.member.status.id.hex)\"")
    writer.raw(",\"state\":\"\(stats.isLeader ? "StateLeader" : "StateFollower")\"")
    writer.raw(",\"startTime\":\"\(V2Time.text(stats.startedWall))\",\"leaderInfo\":{\"leader\":")
    writer.string(stats.leader?.hex ?? "")
    writer.raw(",\"uptime\":\"\(GoDuration.text(now - stats.leaderSince.clock))\"")
    writer.raw(",\"startTime\":\"\(V2Time.text(stats.leaderSince.wall))\"}")
    writer.raw(",\"recvAppendRequestCnt\":\(stats.receivedAppends)")
    rate("recvPkgRate", received.appends, &writer)
    rate("recvBandwidthRate", received.bytes, &writer)
    writer.raw(",\"sendAppendRequestCnt\":\(stats.sentAppends)")
    rate("sendPkgRate", sent.appends, &writer)
    rate("sendBandwidthRate", sent.bytes, &writer)
    writer.raw("}")
    call.replyJSON(200, writer.bytes)
  }

  private func rate(_ name: String, _ value: Double, _ writer: inout JSONWriter) {
    if value != 0 { writer.raw(",\"\(name)\":\(GoNumber.json(value))") }
  }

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
