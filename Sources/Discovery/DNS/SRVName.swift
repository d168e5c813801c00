/// The name of a service in DNS: `_etcd-server-ssl-NAME._tcp.DOMAIN`. As etcd 3.4: pkg/srv/srv.go, GetSRVService.
struct SRVName: Hashable, Sendable {
  /// `etcd-server` for members, `etcd-client` for clients.
  var service: String
  var isSecure: Bool
  /// The suffix of `--discovery-srv-name`; empty for none.
  var suffix: String
  var domain: String

  var scheme: String { isSecure ? "https" : "http" }
  /// The service with its suffixes, as log lines name it.
  var label: String { service + (isSecure ? "-ssl" : "") + (suffix.isEmpty ? "" : "-" + suffix) }
  var text: String { "_\(label)._tcp.\(domain)" }

  /// Both names of a service, the one with TLS first.
  static func both(_ service: String, suffix: String, domain: String) -> [SRVName] {
    [true, false].map { SRVName(service: service, isSecure: $0, suffix: suffix, domain: domain) }
  }
}

/// Why the lookup of service records gave no result.
package enum SRVFailure: Error, Hashable, Sendable, CustomStringConvertible {
  /// There are no records.
  case noRecords(String)
  /// May succeed later: a name does not exist yet, or a name server does not reply.
  case temporary(String)
  /// The records exist, but cannot be used.
  case invalid(String)

  package var description: String {
    switch self {
    case .noRecords(let text), .temporary(let text), .invalid(let text): text
    }
  }
}
