import EtcdBase
import Testing

@testable import EtcdDiagnosis

@Suite struct JSONTests {
  @Test func `what a member says is the same after a way through JSON`() throws {
    var facts = try #require(healthyCluster().members[0].facts)
    facts.alarms = [AlarmFacts("CORRUPT", of: MemberID(.max))]
    facts.certificates = [CertificateFacts(.clientCA, subject: "CN=\"a\"", start: 5, end: 7, file: "/a")]
    #expect(MemberFacts(json: try JSONValue(parsing: facts.json.serialized())) == facts)
    var member = healthyCluster().members[1]
    member.unreachable = ["http://10.0.0.2:2379": "timed out"]
    member.hash = ClusterFacts.KeyHash()
    #expect(ClusterFacts.Member(json: try JSONValue(parsing: member.json.serialized())) == member)
  }

  @Test func `fields of another type are ignored, so that later versions may change them`() throws {
    let text =
      #"{"name":7,"id":"zz","term":-1,"clockSeconds":1e300,"settings":[],"store":3,"version":"4.0.0","new":{}}"#
    var expected = MemberFacts()
    expected.version = "4.0.0"
    #expect(MemberFacts(json: try JSONValue(parsing: text)) == expected)
    #expect(MemberFacts(json: .array([])) == nil)
  }

  @Test func `a cluster's JSON holds its findings`() throws {
    var cluster = healthyCluster()
    cluster.members[0].facts?.settings["pre-vote"] = "false"
    let finding = try #require(cluster.json["findings"]?.array?.first)
    #expect(finding["severity"]?.string == "warning")
    #expect(finding["remedy"]?.array?.first?["text"]?.string == "restart m1 with --pre-vote=true")
  }

  @Test func `words in commands are quoted where a shell needs it`() {
    var call = EtcdctlCall()
    call.endpoints = ["http://[::1]:2379"]
    call.flags = ["--cacert=/my files/it's"]
    #expect(
      call("alarm", "disarm")
        == #"etcdctl '--endpoints=http://[::1]:2379' '--cacert=/my files/it'\''s' alarm disarm"#)
  }
}
