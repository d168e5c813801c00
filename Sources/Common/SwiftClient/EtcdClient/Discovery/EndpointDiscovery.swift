import SwiftProtobuf

/// Finds the endpoints of a client: in a fixed list, in the member list, or in DNS.
struct EndpointDiscovery: Sendable {
  /// The endpoints that the application has named. They are always kept, because members may advertise URLs that it cannot reach.
  let seeds: [Endpoint]
  private let source: Etcd.Endpoints.Source
  private let hasTLS: Bool

  init(_ source: Etcd.Endpoints.Source, hasTLS: Bool) throws(EtcdError) {
    self.source = source
    self.hasTLS = hasTLS
    switch source {
    case .urls(let urls), .members(let urls):
      guard !urls.isEmpty else { throw EtcdError(.invalidArgument, "the list of endpoints is empty") }
      seeds = Self.distinct(try urls.map { url throws(EtcdError) in try Endpoint(url, requiresTLS: hasTLS) })
    case .srv: seeds = []
    }
  }

  var isDynamic: Bool { if case .urls = source { false } else { true } }

  /// After a failure, the pool keeps the endpoints that it has.
  func refresh(_ caller: Caller, timeout: Duration) async throws {
    switch source {
    case .urls: return
    case .members: caller.pool.replaceEndpoints(by: try await members(caller, timeout: timeout))
    case .srv(let domain, let service, let nameServer):
      let domain = String(domain.lowercased().dropLast(domain.hasSuffix(".") ? 1 : 0))
      let name = "_etcd-client\(hasTLS ? "-ssl" : "")\(service.map { "-" + $0 } ?? "")._tcp.\(domain)"
      let records = try await SRVLookup(name: name, nameServer: nameServer).run(timeout: timeout)
      let endpoints = records.compactMap { endpoint(of: $0, in: domain) }
      guard !endpoints.isEmpty else {
        let reason =
          records.isEmpty
          ? "" : hasTLS ? ". With TLS, the targets must be within \(domain)" : " with a valid target"
        throw EtcdError(.unreachable, "DNS has no SRV record for \(name)\(reason)")
      }
      // A target outside the domain may be a short name that relies on a search domain.
      let inside = records.filter { ("." + $0.target.lowercased()).hasSuffix("." + domain) }
      caller.pool.addresses.noteSRVTargets(inside.compactMap { endpoint(of: $0, in: domain) })
      caller.pool.replaceEndpoints(by: Self.distinct(endpoints))
    }
  }

  private func members(_ caller: Caller, timeout: Duration) async throws -> [Endpoint] {
    let list = try await caller.perform(RPCs.members, Etcdserverpb_MemberListRequest(), timeout: timeout) {
      try await $0.single()
    }
    let urls = list.members.filter { !$0.isLearner && !$0.isWitness }.flatMap(\.clientUrls)
    // The member list must not move a client from TLS to plain text.
    let requiresTLS = seeds.contains(where: \.usesTLS)
    return Self.distinct(urls.compactMap { try? Endpoint($0, requiresTLS: requiresTLS) } + seeds)
  }

  /// With TLS, a forged record must not be able to name just any host that has a valid certificate.
  private func endpoint(of record: SRVRecord, in domain: String) -> Endpoint? {
    guard !hasTLS || record.target == domain || record.target.hasSuffix("." + domain) else { return nil }
    return try? Endpoint("\(record.target):\(record.port)", requiresTLS: hasTLS)
  }

  private static func distinct(_ endpoints: [Endpoint]) -> [Endpoint] {
    var seen: Set<Endpoint> = []
    return endpoints.filter { seen.insert($0).inserted }
  }
}
