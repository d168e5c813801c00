import EtcdBase
import EtcdEvent
import Testing

@testable import EtcdDiscovery

@Suite struct SRVPlanTests {
  private let hosts: [String: Set<String>] = [
    "n1.test": ["10.0.0.1"], "n2.test": ["10.0.0.2", "fd00::2"], "n3.test": ["fd00::3"],
  ]

  private func addresses(_ host: String, _ port: String) -> Result<Set<String>, DNSFailure> {
    hosts[host].map { .success(Set($0.map { "\($0) \(port)" })) } ?? .failure(.noSuchHost)
  }

  private func answers(
    secure: Result<[SRVRecord], DNSFailure>, plain: Result<[SRVRecord], DNSFailure>
  ) -> [SRVPlan.Response] {
    zip(SRVName.both("etcd-server", suffix: "", domain: "x.test"), [secure, plain]).map {
      SRVPlan.Response(name: $0, records: $1)
    }
  }

  private func record(_ host: String, _ port: UInt16 = 2380) -> SRVRecord {
    SRVRecord(priority: 0, weight: 0, port: port, target: host)
  }

  private func own(_ urls: String...) throws -> [SRVPlan.Own] {
    try urls.map {
      let url = try EndpointURL(parsing: $0)
      let address = hosts[url.host] ?? [url.host]
      return SRVPlan.Own(url: url, addresses: Set(address.map { "\($0) \(url.port)" }))
    }
  }

  private func plan(_ own: [SRVPlan.Own], name: String = "s1", isProxy: Bool = false) -> SRVPlan {
    SRVPlan(memberName: name, own: own, mustContainOwn: !isProxy)
  }

  @Test func `the own record is found by address, the others get numbers`() throws {
    let records = [record("n1.test"), record("n2.test"), record("n3.test")]
    let secure = answers(secure: .success(records), plain: .failure(.noSuchHost))
    #expect(
      try plan(own("https://10.0.0.2:2380")).entries(secure, .silent, addresses: addresses)
        == ["0=https://n1.test:2380", "s1=https://n2.test:2380", "1=https://n3.test:2380"])
    #expect(
      try plan(own("https://[fd00::3]:2380")).entries(secure, .silent, addresses: addresses)
        == ["0=https://n1.test:2380", "1=https://n2.test:2380", "s1=https://n3.test:2380"])
  }

  @Test func `http alone, and both together`() throws {
    let plain = answers(secure: .failure(.noSuchHost), plain: .success([record("n1.test"), record("n2.test")]))
    #expect(
      try plan(own("http://n1.test:2380")).entries(plain, .silent, addresses: addresses)
        == ["s1=http://n1.test:2380", "0=http://n2.test:2380"])
    let mixed = answers(
      secure: .success([record("n3.test")]), plain: .success([record("n1.test"), record("n3.test")]))
    #expect(
      try plan(own("http://n1.test:2380")).entries(mixed, .silent, addresses: addresses)
        == ["0=https://n3.test:2380", "s1=http://n1.test:2380"])
  }

  @Test func `a target that does not resolve stops everything, by its name`() throws {
    let records = answers(
      secure: .failure(.noRecords), plain: .success([record("n1.test"), record("gone.test")]))
    #expect { try plan(own("http://n1.test:2380")).entries(records, .silent, addresses: addresses) } throws: {
      guard case .temporary(let text)? = $0 as? SRVFailure else { return false }
      return text.contains("gone.test:2380") && text.contains("_etcd-server._tcp.x.test")
    }
  }

  @Test func `a refusal for one service is an answer, whichever it is; for both it may pass`() throws {
    let plain = answers(secure: .failure(.refused), plain: .success([record("n1.test")]))
    #expect(
      try plan(own("http://n1.test:2380")).entries(plain, .silent, addresses: addresses)
        == ["s1=http://n1.test:2380"])
    let secure = answers(secure: .success([record("n1.test")]), plain: .failure(.refused))
    #expect(
      try plan(own("https://n1.test:2380")).entries(secure, .silent, addresses: addresses)
        == ["s1=https://n1.test:2380"])
    let neither = answers(secure: .failure(.refused), plain: .failure(.noSuchHost))
    #expect { try plan(own("http://n1.test:2380")).entries(neither, .silent, addresses: addresses) } throws: {
      if case .temporary? = $0 as? SRVFailure { true } else { false }
    }
  }

  @Test func `a name server that keeps silent about one service does not halve the cluster`() throws {
    let records = answers(secure: .failure(.temporary("slow")), plain: .success([record("n1.test")]))
    #expect { try plan(own("http://n1.test:2380")).entries(records, .silent, addresses: addresses) } throws: {
      if case .temporary? = $0 as? SRVFailure { true } else { false }
    }
  }

  @Test func `without records there is nothing to wait for`() throws {
    let records = answers(secure: .failure(.noSuchHost), plain: .failure(.noSuchHost))
    #expect(
      throws: SRVFailure.noRecords(
        "error querying DNS SRV records for _etcd-server-ssl lookup _etcd-server-ssl._tcp.x.test: no such host"
          + " and for _etcd-server lookup _etcd-server._tcp.x.test: no such host")
    ) { try plan(own("http://n1.test:2380")).entries(records, .silent, addresses: addresses) }
  }

  @Test func `a member must stand among the records, a proxy need not`() throws {
    let records = answers(
      secure: .failure(.noSuchHost), plain: .success([record("n1.test"), record("n2.test")]))
    let stranger = try own("http://10.0.0.9:2380")
    #expect(throws: SRVFailure.invalid("cannot find local etcd member \"s4\" in SRV records")) {
      try plan(stranger, name: "s4").entries(records, .silent, addresses: addresses)
    }
    #expect(
      try plan(stranger, name: "p", isProxy: true).entries(records, .silent, addresses: addresses)
        == ["0=http://n1.test:2380", "1=http://n2.test:2380"])
  }

  @Test func `a record under the other scheme is not the own one`() throws {
    let records = answers(secure: .success([record("n1.test")]), plain: .failure(.noSuchHost))
    #expect(
      throws: SRVFailure.invalid(
        "bootstrap at https://n1.test:2380 from DNS for etcd-server-ssl has scheme mismatch with expected peer http://n1.test:2380"
      )
    ) { try plan(own("http://n1.test:2380")).entries(records, .silent, addresses: addresses) }
  }

  @Test func `a member called like a number does not give its name away`() throws {
    let records = answers(
      secure: .failure(.noSuchHost), plain: .success([record("n2.test"), record("n3.test"), record("n1.test")]))
    #expect(
      try plan(own("http://n1.test:2380"), name: "1").entries(records, .silent, addresses: addresses)
        == ["0=http://n2.test:2380", "2=http://n3.test:2380", "1=http://n1.test:2380"])
  }

  @Test func `names by scheme and suffix`() {
    #expect(
      SRVName.both("etcd-server", suffix: "blue", domain: "d.test").map(\.text)
        == ["_etcd-server-ssl-blue._tcp.d.test", "_etcd-server-blue._tcp.d.test"])
    #expect(
      SRVName.both("etcd-client", suffix: "", domain: "d.test").map(\.text)
        == ["_etcd-client-ssl._tcp.d.test", "_etcd-client._tcp.d.test"])
  }
}
