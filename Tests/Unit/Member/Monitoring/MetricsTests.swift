import EtcdBase
import EtcdMVCC
import EtcdServices
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdMonitoring
@testable import EtcdTelemetry
@testable import EtcdTransport

@Suite struct MetricsTests {
  @Test func `the tables name each metric once, as Prometheus allows`() {
    var names: Set<String> = []
    for family in MetricFamily.all {
      let name = family.name.description
      #expect(names.insert(name).inserted, "\(name) stands twice")
      #expect(name.utf8.allSatisfy { $0 == 0x5F || $0 &- 0x61 < 26 || $0 &- 0x30 < 10 }, "\(name)")
      #expect(!family.help.description.isEmpty && !family.help.description.contains("\n"), "\(name)")
    }
    #expect(names.count > 130)
  }

  private func page(_ change: (inout MetricsSnapshot) -> Void = { _ in }) -> Set<Substring> {
    var snapshot = MetricsSnapshot(counters: Metrics())
    change(&snapshot)
    return Set(String(utf8: MetricFamily.page(of: snapshot)).split(separator: "\n"))
  }

  @Test func `a page holds the values of its snapshot`() {
    let lines = page {
      $0.id = MemberID(0xa)
      $0.isLeader = true
      $0.reliesOnWitness = true
      $0.repairs = 2
      $0.counters.leaderChanges = 3
      $0.store.puts = 7
      $0.counters.walSync.observe(TimeSpan.milliseconds(3))
      $0.v2.requests["GET", default: V2RequestMetrics()].failed[404] = 2
      $0.alarms = [AlarmMember(memberID: 0xa, alarm: .nospace)]
      var peer = PeerMetrics()
      peer.sentBytes = 11
      $0.peers = [(MemberID(0xb), peer)]
    }
    for line in [
      "etcd_server_id{server_id=\"a\"} 1", "etcd_server_is_leader 1", "etcd_server_has_leader 0",
      "etcd_server_is_witness 0", "etcd_server_relies_on_witness 1", "etcd_server_repairs_total 2",
      "etcd_server_leader_changes_seen_total 3", "etcd_mvcc_put_total 7", "etcd_debugging_mvcc_put_total 7",
      "etcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.002\"} 0",
      "etcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.004\"} 1",
      "etcd_http_failed_total{code=\"404\",method=\"GET\"} 2",
      "etcd_debugging_server_alarms{alarm_type=\"NOSPACE\",server_id=\"a\"} 1",
      "etcd_network_peer_sent_bytes_total{To=\"b\"} 11",
      "grpc_server_started_total{grpc_method=\"Put\",grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"} 0",
    ] { #expect(lines.contains(Substring(line)), "\(line)") }
  }

  @Test func `durations of calls are on the page only where they are wanted`() {
    let line: (Substring) -> Bool = { $0.hasPrefix("grpc_server_handling_seconds_bucket") }
    #expect(!page().contains(where: line))
    #expect(page { $0.isExtensive = true }.contains(where: line))
  }

  @Test func `labels are quoted so that a page can be read back`() {
    #expect(MetricsText.quoted("a\"b\\c\nd") == #""a\"b\\c\nd""#)
  }

  @Test func `samples carry their family's name, labels and value`() {
    var text = MetricsText()
    text.begin("one", .counter, "First.")
    text.sample(7 as UInt64)
    text.begin("two", .gauge, "Second.")
    text.sample("a=\"b\"", 0.25)
    text.sample(1e15 as Double)
    text.sample(-3.0)
    text.begin("none", .counter, "Third.")
    #expect(
      String(utf8: text.bytes) == """
        # HELP one First.
        # TYPE one counter
        one 7
        # HELP two Second.
        # TYPE two gauge
        two{a="b"} 0.25
        two 1e+15
        two -3
        # HELP none Third.
        # TYPE none counter

        """)
  }

  @Test func `transfers are counted by how they end`() {
    var transfers = PeerMetrics.Transfers()
    transfers.underWay = 2
    transfers.ended(hasFailed: true, took: .seconds(1))
    transfers.ended(hasFailed: false, took: .seconds(2))
    #expect(transfers.underWay == 0 && transfers.failures == 1 && transfers.successes == 1)
    #expect(transfers.durations.count == 1 && transfers.durations.sum == 2)
  }

  @Test func `the kernel's line about a process, with blanks and brackets in its name`() {
    let line =
      "42 (a) b) (c) S 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 0 100 4096000 250 18446744073709551615"
    let memory = line.bytes.withSpan { ProcessFacts.memory(in: $0) }
    #expect(memory.virtual == 4_096_000)
    #expect(memory.resident % 250 == 0 && memory.resident > 0)
    #expect(ProcessFacts.memory.threads >= 1 && ProcessFacts.memory.resident > 1 << 20)
    #expect(ProcessFacts.openDescriptors > 2)
  }

  @Test func `the kernel's count of bytes on the network is found by its name`() {
    let text = "TcpExt: InOctets\nTcpExt: 9\nIpExt: InNoRoutes InOctets OutOctets New\nIpExt: 1 20 30 4\n"
    #expect(ProcessFacts.networkBytes(in: text) == (20, 30))
    #expect(ProcessFacts.networkBytes(in: "IpExt: InOctets\nIpExt: x\n") == (0, 0))
    #expect(ProcessFacts.networkBytes(in: "") == (0, 0))
  }
}

@Suite struct TopPrefixesTests {
  private func record(_ top: TopPrefixes, _ key: String, nanoseconds: Int64 = 0, bytes: Int = 0) {
    top.record(key.bytes, bytes: bytes, took: TimeSpan(nanoseconds: nanoseconds))
  }

  @Test(arguments: [
    ("/registry/pods/default/a", "/registry/pods/"), ("/registry/pods", "/registry/pods"), ("a/b/c/d", "a/b/"),
    ("a/b", "a/b"), ("/", "/"), ("", ""), ("//a", "//a"), ("///a", "///"), ("plain", "plain"),
    (String(repeating: "x", count: 100), String(repeating: "x", count: 64)),
  ])
  func `a key belongs to the prefix up to its second slash`(key: String, prefix: String) {
    let length = key.bytes.withSpan { Key.prefixLength($0) }
    #expect(String(key.prefix(length)) == prefix)
  }

  @Test func `what is booked is kept, by prefix`() throws {
    let top = TopPrefixes(seed: 1)
    for number in 0..<5 { record(top, "/a/b/\(number)", nanoseconds: 100, bytes: 10) }
    record(top, "/a/c/1", nanoseconds: 1_000_000)
    top.record("/a/b/9".bytes, requests: 0, bytes: 50, took: .zero)
    #expect(top.entries.map { String(utf8: $0.prefix) } == ["/a/c/", "/a/b/"])
    let second = try #require(top.entries.last)
    #expect(second.row.requests == 5 && second.row.bytes == 100 && second.row.nanoseconds == 500)
    #expect(second.cost == 5 * 1_000 + 100 + 500 && second.row.inherited == 0)
  }

  /// The promise of the sketch, held against exact counts: no prefix above a 128th of all cost is missed, and no cost is
  /// said too low, or too high by more than is said.
  @Test(arguments: 1...3)
  func `heavy prefixes are found among very many light ones`(seed: UInt64) {
    let top = TopPrefixes(seed: seed)
    var random = SeededRandom(seed: seed)
    var exact: [String: UInt64] = [:]
    var total: UInt64 = 0
    for _ in 0..<30_000 {
      // A third of the load goes to twenty prefixes, the rest to twenty thousand.
      let number = random.next() % 3 == 0 ? random.next() % 20 : 20 + random.next() % 20_000
      let took = Int64(random.next() % 2_000)
      record(top, "/n/\(number)/key", nanoseconds: took)
      exact["/n/\(number)/", default: 0] += 1_000 + UInt64(took)
      total += 1_000 + UInt64(took)
    }
    let entries = top.entries
    let found = Dictionary(uniqueKeysWithValues: entries.map { (String(utf8: $0.prefix), $0) })
    #expect(entries.count == Limits.Page.prefixes)
    for (prefix, cost) in exact where cost > total / UInt64(Limits.Page.prefixes) {
      #expect(found[prefix] != nil, "\(prefix) of \(cost) is missing")
    }
    for (prefix, entry) in found {
      let cost = exact[prefix] ?? 0
      #expect(entry.cost >= cost && entry.cost - entry.row.inherited <= cost, "\(prefix)")
    }
    #expect(entries.map(\.cost) == entries.map(\.cost).sorted(by: >))
  }

  @Test func `keys that are no text, and an empty table`() {
    let top = TopPrefixes(seed: 7)
    #expect(top.entries.isEmpty)
    top.record([0xFF, 0x2F, 0x00, 0x2F, 0x01], bytes: 1, took: .zero)
    top.record([], bytes: 1, took: .zero)
    #expect(Set(top.entries.map(\.prefix)) == [[0xFF, 0x2F, 0x00, 0x2F], []])
    top.removeAll()
    #expect(top.entries.isEmpty)
    record(top, "/a/b/c")
    #expect(top.entries.count == 1)
  }
}
