import EtcdBase
import EtcdEvent
import EtcdSettings
import Testing

@testable import EtcdDiscovery

@Suite struct SRVEndpointsTests {
  private func services(_ hosts: [String], _ seconds: Int64) -> Result<DNSResolver.Services, DNSFailure> {
    .success(
      DNSResolver.Services(
        records: hosts.map { SRVRecord(priority: 1, weight: 2, port: 2379, target: $0) },
        timeToLive: .seconds(seconds)))
  }

  private func found(
    _ secure: Result<DNSResolver.Services, DNSFailure>, _ plain: Result<DNSResolver.Services, DNSFailure>
  ) throws -> SRVEndpoints {
    let names = SRVName.both("etcd-client", suffix: "", domain: "x.test")
    return try SRVEndpoints([(names[0], secure), (names[1], plain)])
  }

  @Test func `both services count, the shorter life for both`() throws {
    let all = try found(services(["a"], 300), services(["b"], 60))
    #expect(all.endpoints.map(\.url) == ["https://a:2379", "http://b:2379"])
    #expect(all.endpoints.allSatisfy { $0.priority == 1 && $0.weight == 2 })
    #expect(all.timeToLive == .seconds(60) && all.partialFailure == nil)
  }

  @Test(arguments: [(0, 1), (7, 7), (604_800, 3600)] as [(Int64, Int64)])
  func `no life is shorter than a second or longer than an hour`(_ seconds: Int64, _ expected: Int64) throws {
    #expect(try found(services(["a"], seconds), .failure(.noSuchHost)).timeToLive == .seconds(expected))
  }

  @Test
  func `a service that does not exist is no silence; one that nobody answers for is, and is asked again soon`()
    throws
  {
    let one = try found(.failure(.noSuchHost), services(["b"], 300))
    #expect(one.partialFailure == nil && one.timeToLive == .seconds(300))
    let refused = try found(.failure(.refused), services(["b"], 300))
    #expect(refused.partialFailure == nil && refused.timeToLive == .seconds(300))
    let half = try found(.failure(.temporary("slow")), services(["b"], 300))
    #expect(
      half.partialFailure == "lookup _etcd-client-ssl._tcp.x.test: slow"
        && half.timeToLive == Limits.Discovery.failedRecordTime)
  }

  @Test func `a name whose query fails keeps its records, while those of the other change`() throws {
    let names = SRVName.both("etcd-client", suffix: "", domain: "x.test")
    var memory = SRVMemory()
    func hosts(_ secure: Result<DNSResolver.Services, DNSFailure>, _ plain: String) throws -> [String] {
      try memory.note([(names[0], secure), (names[1], services([plain], 9))]).get().endpoints.map(\.host)
    }
    #expect(try hosts(services(["a"], 9), "b") == ["a", "b"])
    for failure in [DNSFailure.temporary("slow"), .refused, .malformed("cut")] {
      #expect(try hosts(.failure(failure), "c") == ["a", "c"])
    }
    #expect(try hosts(.failure(.noSuchHost), "c") == ["c"])
    #expect(try hosts(.failure(.temporary("slow")), "d") == ["d"])
  }

  @Test func `without records of either kind there is nothing, for now or for good`() {
    #expect(
      throws: SRVFailure.noRecords(
        "dns lookup errors: lookup _etcd-client-ssl._tcp.x.test: no such host and lookup _etcd-client._tcp.x.test: no such host"
      )
    ) { try found(.failure(.noSuchHost), .failure(.noSuchHost)) }
    #expect {
      try found(.failure(.noSuchHost), .failure(.temporary("slow")))
    } throws: { if case .temporary? = $0 as? SRVFailure { true } else { false } }
    #expect {
      try found(.failure(.noSuchHost), .failure(.refused))
    } throws: { if case .temporary? = $0 as? SRVFailure { true } else { false } }
  }
}
