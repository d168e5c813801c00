public import Logging

extension Etcd {
  /// Where a client finds the cluster. An array literal of URLs is a fixed list.
  public struct Endpoints: Sendable, ExpressibleByArrayLiteral {
    enum Source: Sendable {
      case urls([String])
      case members(seeds: [String])
      case srv(domain: String, service: String?, nameServer: String?)
    }

    let source: Source

    private init(_ source: Source) { self.source = source }

    /// Creates a fixed list, as ``urls(_:)`` does.
    public init(arrayLiteral urls: String...) { source = .urls(urls) }

    /// A fixed list of members or proxies: `http://host:port`, `https://host:port` or `unix:///path`.
    ///
    /// A plain `host:port` uses TLS if the client has a ``Etcd/TLS`` configuration. The default port is 2379.
    public static func urls(_ urls: [String]) -> Endpoints { Endpoints(.urls(urls)) }

    /// These URLs, and the client URLs of the voting members that they report, refreshed regularly.
    public static func members(seeds: [String]) -> Endpoints { Endpoints(.members(seeds: seeds)) }

    /// The targets of the DNS SRV records `_etcd-client._tcp.<domain>`, refreshed regularly.
    ///
    /// A client with a ``Etcd/TLS`` configuration uses only `_etcd-client-ssl._tcp.<domain>`. It ignores targets outside the domain,
    /// so that a forged record cannot redirect the client.
    ///
    /// - Parameters:
    ///   - domain: The fully qualified domain.
    ///   - service: A suffix of the service name, as with `--discovery-srv-name`.
    ///   - nameServer: The IP address, optionally with a port, to ask instead of the servers in `/etc/resolv.conf`.
    /// - Returns: The endpoints for a client.
    public static func srv(domain: String, service: String? = nil, nameServer: String? = nil) -> Endpoints {
      Endpoints(.srv(domain: domain, service: service, nameServer: nameServer))
    }
  }

  /// The settings that most applications leave at their defaults.
  public struct Options: Sendable {
    /// The time allowed for one call, including connecting, authentication and failover.
    public var timeout: Duration
    /// The time between lookups of the member list or the SRV records.
    public var refreshInterval: Duration
    /// Receives failovers at the debug level, and outages of watches and sessions as warnings.
    public var logger: Logger

    /// Creates options. By default, nothing is logged.
    public init(
      timeout: Duration = .seconds(10), refreshInterval: Duration = .seconds(30), logger: Logger? = nil
    ) {
      self.timeout = timeout
      self.refreshInterval = refreshInterval
      self.logger = logger ?? Logger(label: "etcd") { _ in SwiftLogNoOpLogHandler() }
    }
  }
}
