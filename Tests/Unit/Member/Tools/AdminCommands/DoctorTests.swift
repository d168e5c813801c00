import EtcdBase
import EtcdDiagnosis
import EtcdWire
import Testing

@testable import EtcdAdminCommands

@Suite struct DoctorTests {
  @Test func `the report has a line for each finding, its remedy below it, and a sum`() {
    var cluster = ClusterFacts()
    cluster.members = [member("m1", 1), member("m2", 2)]
    cluster.members[0].facts?.alarms = [AlarmFacts("NOSPACE", of: MemberID(2))]
    cluster.members[1].facts?.version = "3.4.46"
    #expect(
      DoctorReport(cluster).text() == """
        problem  m2 has raised the alarm NOSPACE: writes are refused in the whole cluster
                   remove old revisions: etcdctl space recover
        note     the members have different versions: 3.4.45 (m1), 3.4.46 (m2)
                   upgrade the older members when convenient
        1 problem, 1 note: 2 members, leader m1, revision 9, failure tolerance 0

        """)
    cluster.members[0].facts?.alarms = []
    #expect(
      DoctorReport(cluster).text().hasSuffix(
        "\nhealthy: 2 members, leader m1, revision 9, failure tolerance 0\n"))
  }

  @Test func `a small screen keeps findings before members, and members before remedies`() {
    var cluster: ClusterFacts = ClusterFacts()
    cluster.members = [member("m1", 1), member("m\u{1B}[2J", 2)]
    cluster.members[0].facts?.alarms = [AlarmFacts("NOSPACE", of: MemberID(1))]
    let report: DoctorReport = DoctorReport(cluster)
    for rows in 1...8 {
      for columns in [1, 7, 40, 200] {
        let lines: [String] = report.screen(time: "now", rows: rows, columns: columns)
        #expect(lines.map { DoctorReport.height(of: $0, columns: columns) }.reduce(0, +) <= rows)
        #expect(!lines.joined().contains("\u{1B}"))
      }
    }
    let lines: [String] = report.screen(time: "now", rows: 4, columns: 200)
    #expect(lines.map { $0.prefix(7) } == ["now  1 ", "  m1   ", "problem", "(2 more"])
  }

  @Test func `a figure that changes is no news`() {
    var cluster: ClusterFacts = ClusterFacts()
    cluster.members = [member("m1", 1), member("m2", 2)]
    cluster.members[0].facts?.committedIndex = 10_000
    cluster.members[0].facts?.appliedIndex = 10_000
    cluster.members[1].facts?.appliedIndex = 1
    let behind: [String] = DoctorReport(cluster).state
    cluster.members[1].facts?.appliedIndex = 2
    #expect(DoctorReport(cluster).state == behind)
    cluster.members[1].facts?.appliedIndex = 10_000
    #expect(DoctorReport(cluster).state != behind)
  }

  private func member(_ name: String, _ id: UInt64) -> ClusterFacts.Member {
    var member = ClusterFacts.Member()
    member.name = name
    member.id = MemberID(id)
    var status = StatusResponse()
    status.version = "3.4.45"
    status.header = ResponseHeader(revision: 9)
    status.leader = 1
    status.raftTerm = 2
    member.facts = MemberFacts(status, member, metrics: nil)
    return member
  }

  @Test func `a Go member's alarms and quota are read from its status and metrics`() {
    var status = StatusResponse()
    status.dbSize = 100
    status.dbSizeInUse = 50
    status.errors = ["etcdserver: no leader", "memberID:10276657743932975437 alarm:NOSPACE "]
    let page =
      "# TYPE x gauge\netcd_server_quota_backend_bytes 2.147483648e+09\nprocess_resident_memory_bytes 7\n"
    let facts = MemberFacts(status, ClusterFacts.Member(), metrics: page.bytes)
    #expect(facts.alarms == [AlarmFacts("NOSPACE", of: MemberID(0x8e9e_05c5_2164_694d))])
    #expect(facts.store?.quotaBytes == 2_147_483_648)
    #expect(facts.residentBytes == 7)
  }
}
