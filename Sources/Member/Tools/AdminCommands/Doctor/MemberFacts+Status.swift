import EtcdBase
import EtcdDiagnosis
import EtcdWire

extension MemberFacts {
  /// What a member of Go etcd says: its status, and its metrics if they can be read.
  init(_ status: StatusResponse, _ row: ClusterFacts.Member, metrics: Bytes?) {
    self.init()
    self.name = row.name
    self.id = row.id
    self.version = status.version
    self.leader = MemberID(status.leader)
    self.term = status.raftTerm
    self.committedIndex = status.raftIndex
    self.appliedIndex = status.raftAppliedIndex
    revision = status.header?.revision ?? 0
    self.isLearner = status.isLearner
    alarms = status.errors.compactMap(AlarmFacts.init(error:))
    if let metrics { readLinks(from: metrics) }
    guard status.dbSize > 0 else { return }
    var store = StoreFacts()
    store.sizeBytes = status.dbSize
    store.inUseBytes = status.dbSizeInUse
    store.quotaBytes = status.quotaBytes
    if let metrics {
      store.quotaBytes = store.quotaBytes ?? ClusterPlaces.metric(ClusterPlaces.quotaMetric, in: metrics)
      residentBytes = ClusterPlaces.metric("process_resident_memory_bytes", in: metrics)
    }
    self.store = store
  }

  private mutating func readLinks(from metrics: Bytes) {
    let lines: [String] = metrics.split(separator: UInt8(ascii: "\n")).map { String(utf8: Bytes($0)) }
    let peers: [String] = lines.filter { $0.hasPrefix("etcd_network_active_peers{Local=\"\(status.id.hex)\"") }
    // Behind a proxy, these may be the metrics of another process.
    if !peers.isEmpty {
      status.links = peers.filter { !$0.hasSuffix(" 0") }.compactMap(Self.lastID).map { PeerLink(to: $0) }
    }
  }

  /// The member ID in the last label of a sample.
  private static func lastID(in line: String) -> MemberID? {
    line.split(separator: "\"").dropLast().last.flatMap { MemberID(hex: $0) }
  }
}

extension AlarmFacts {
  /// Reads `memberID:1234 alarm:NOSPACE `, as members report alarms among the errors of their status. Nil for other errors.
  init?(error: String) {
    let words = error.split(separator: " ")
    guard words.count == 2, words[0].hasPrefix("memberID:"), words[1].hasPrefix("alarm:"),
      let member = UInt64(words[0].dropFirst("memberID:".count))
    else { return nil }
    self.init(String(words[1].dropFirst("alarm:".count)), of: MemberID(member))
  }
}
