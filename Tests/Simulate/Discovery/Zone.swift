import EtcdBase
import EtcdEvent

/// The SRV records of the cluster's domain, and a fault of one kind of query. Only proxies meet that fault.
final class Zone {
  enum Query: String, CaseIterable {
    case clients = "_etcd-client"
    case secureClients = "_etcd-client-ssl"
    case peers = "_etcd-server"
    case securePeers = "_etcd-server-ssl"
    case addresses
  }

  enum Effect {
    case fails(after: TimeSpan)
    case late(TimeSpan)
    case empty
  }

  static let domain: String = "etcd.test"
  private static let searchDomain: String = "apps.example"

  /// The members that each name lists.
  var records: [Query: [MemberHost]] = [:]
  var fault: (queries: [Query], effect: Effect)?
  let timeToLive: UInt8 = chance.among(0, 3, 10)
  /// As in a Kubernetes pod, a search domain comes first. It has a wildcard.
  let searchList: (domains: [String], dots: Int) = chance.oneIn(2) ? ([searchDomain], 5) : ([], 1)

  /// Blocks the calling thread for the time of the query. Nil if the query is answered.
  func failure(of query: Query, from machine: Machine) -> DNSFailure? {
    guard let fault, fault.queries.contains(query), world.proxies.contains(where: { $0.machine === machine })
    else { return nil }
    switch fault.effect {
    case .fails(let delay):
      sleep(delay)
      return .temporary("server misbehaving")
    case .late(let delay):
      sleep(delay)
      return nil
    case .empty: return .noSuchHost
    }
  }

  func response(for name: String, from machine: Machine) -> Result<Bytes, DNSFailure> {
    sleep(fabric.latency)
    if name.hasSuffix(Self.searchDomain) {
      return .success(message(name, type: 5, [Self.encoded("web.example")]))
    }
    guard let query = Query.allCases.first(where: { name == "\($0.rawValue)._tcp.\(Self.domain)" }) else {
      return .failure(.noRecords)
    }
    if let failure = failure(of: query, from: machine) { return .failure(failure) }
    guard let members = records[query] else { return .failure(.noSuchHost) }
    let port: UInt16 = query == .clients ? 2379 : 2380
    return .success(
      message(
        name, type: 33,
        members.map { [0, 0, 0, 0, UInt8(port >> 8), UInt8(port & 255)] + Self.encoded($0.machine.hostName) }))
  }

  /// RFC 1035, section 4.1. Each answer refers to the name in the question.
  private func message(_ name: String, type: UInt8, _ answers: [Bytes]) -> Bytes {
    var bytes: Bytes =
      [0, 0, 0x81, 0x80, 0, 1, 0, UInt8(answers.count), 0, 0, 0, 0] + Self.encoded(name) + [0, 33, 0, 1]
    for data in answers {
      bytes += [0xC0, 12, 0, type, 0, 1, 0, 0, 0, timeToLive, 0, UInt8(data.count)] + data
    }
    return bytes
  }

  private static func encoded(_ name: String) -> Bytes {
    name.split(separator: ".").flatMap { [UInt8($0.utf8.count)] + $0.utf8 } + [0]
  }
}
