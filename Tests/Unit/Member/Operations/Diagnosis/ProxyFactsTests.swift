import EtcdBase
import Testing

@testable import EtcdDiagnosis

@Suite struct ProxyFactsTests {
  private func endpoint(_ url: String, _ state: ProxyFacts.Endpoint.State) -> ProxyFacts.Endpoint {
    var endpoint = ProxyFacts.Endpoint()
    endpoint.url = url
    endpoint.state = state
    return endpoint
  }

  @Test func `a learner is no substitute for a failed voter`() {
    var facts = ProxyFacts()
    facts.endpoints = [endpoint("http://a:2379", .unreachable), endpoint("http://b:2379", .healthy)]
    #expect(facts.diagnose().map(\.severity) == [.warning])
    facts.endpoints[1].role = "learner"
    #expect(facts.diagnose().map(\.severity) == [.problem])
  }

  @Test func `a copy that a mirror has set aside is a note`() {
    var facts = ProxyFacts()
    facts.endpoints = [endpoint("http://a:2379", .healthy)]
    facts.mirror = ProxyFacts.Mirror()
    facts.mirror?.hasSetAsideCopy = true
    #expect(facts.diagnose().map(\.severity) == [.note])
  }

  @Test func `a mirror is healthy only while all of its clients could read during an outage`() throws {
    var facts = ProxyFacts()
    facts.endpoints = [endpoint("http://a:2379", .healthy)]
    facts.mirror = ProxyFacts.Mirror()
    facts.mirror?.state = .following
    #expect(facts.diagnose().isEmpty)
    facts.mirror?.unpreparedClients = 2
    let finding: Finding = try #require(facts.diagnose().first)
    #expect(finding.severity == .warning && finding.text.hasPrefix("has 2 recently active clients"))
    #expect(finding.line.contains("log") && finding.line.contains("--cache-credentials"))
  }
}
