import EtcdBase
import EtcdInternalClient
import EtcdWire
import Testing

@testable import EtcdUpstream

@Suite(.ownThread) struct ResumeCheckTests {
  private let pair = KeyValue(key: "k".bytes, createRevision: 4, modRevision: 9, version: 2, value: "v".bytes)

  private func isContradiction(_ outcome: ResumeCheck.Outcome?) -> Bool {
    if case .contradicted? = outcome { true } else { false }
  }

  @Test func `a put must have the same value at the same revision`() {
    let fact = ResumeCheck.Fact.change(pair, isDeletion: false)
    var other = pair
    other.value = "w".bytes
    #expect(fact.request == RangeRequest(key: pair.key, revision: 9))
    #expect(fact.outcome(of: .success(RangeResponse(kvs: [pair]))) == .verified)
    #expect(isContradiction(fact.outcome(of: .success(RangeResponse(kvs: [other])))))
    #expect(isContradiction(fact.outcome(of: .success(RangeResponse()))))
  }

  @Test func `a deleted key must be absent`() {
    let fact = ResumeCheck.Fact.change(pair, isDeletion: true)
    #expect(fact.outcome(of: .success(RangeResponse())) == .verified)
    #expect(isContradiction(fact.outcome(of: .success(RangeResponse(kvs: [pair])))))
  }

  @Test func `a read that has timed out gets more time in the next attempt`() throws {
    let proxies = GRPCProxies()
    let member = try proxies.members(1)[0]
    member.holdsCalls = true
    let client = try Client(proxies.loop, ClientSettings(endpoints: [member.url.text]))
    defer { client.close() }
    let check = ResumeCheck(client, facts: { [.revision(9)] }, onOutcome: { _ in })
    let start = client.now
    check.start()
    for count in 2...3 { #expect(run(proxies.loop) { member.held.count == count }) }
    #expect(check.isPending && client.now - start >= Limits.Mirror.confirmationTimeout * 3)
  }

  @Test func `only a future revision is evidence among the errors`() {
    let fact = ResumeCheck.Fact.revision(9)
    #expect(isContradiction(fact.outcome(of: .failure(.futureRevision))))
    #expect(fact.outcome(of: .failure(.compacted)) == .unverifiable)
    #expect(fact.outcome(of: .failure(.permissionDenied)) == .unverifiable)
    #expect(fact.outcome(of: .failure(.noLeader)) == nil)
  }
}
