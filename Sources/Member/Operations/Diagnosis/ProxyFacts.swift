import EtcdBase

/// What a proxy reports about itself to the console and the doctor. Anyone who can read its metrics can read this, so it has no keys,
/// prefixes or user names.
package struct ProxyFacts: Sendable {
  package struct Endpoint: Sendable {
    package enum State: String, Sendable, JSONConvertible {
      case unknown, healthy, late, unhealthy, leaderless, unreachable, unresponsive, foreign

      var isFailure: Bool { ![.unknown, .healthy, .late].contains(self) }
    }

    package var name: String = ""
    package var url: String = ""
    /// Set if the host name has several addresses, each of which is an endpoint.
    package var address: String?
    /// Nil for a voter.
    package var role: String?
    package var state: State = .unknown
    package var latency: TimeSpan?
    /// The requests and streams that the proxy has sent there recently.
    package var requests: UInt64 = 0
    /// It remains after the endpoint has recovered.
    package var lastError: String?
    package var lastErrorAge: TimeSpan?

    package init() {}
  }

  package struct Mirror: Sendable {
    package enum State: String, Sendable, JSONConvertible {
      case loading, following, stale, disconnected, full
    }

    package struct Prefix: Sendable, JSONRecord {
      package var prefix: String = ""
      /// Nil while the mirror has no complete copy.
      package var keys: Int64?

      package init() {}

      package static var fields: [JSONField<Self>] {
        [JSONField("prefix", \.prefix), JSONField("keys", \.keys)]
      }
    }

    package var state: State = .loading
    package var prefixes: [Prefix] = []
    package var age: TimeSpan?
    /// Nil while the mirror is following.
    package var lastError: String?
    /// The recently active clients that could not read if an outage began now. Only the proxy's log names them.
    package var unpreparedClients: Int64 = 0
    package var hasSetAsideCopy: Bool = false

    package init() {}
  }

  package struct Reload: Sendable {
    package var age: TimeSpan = .zero
    /// The reason for a failure is left to the log, because it may quote a secret from the file.
    package var succeeded: Bool = true

    package init() {}
  }

  /// `readonly` or `read-write`, followed by the enabled features.
  package var mode: [String] = []
  package var endpoints: [Endpoint] = []
  package var mirror: Mirror?
  package var lastReload: Reload?
  /// The proxy's own result of `diagnose`. Each text continues "The proxy".
  package var findings: [Finding] = []

  package init() {}

  package func diagnose() -> [Finding] {
    var found: [Finding] = endpointFindings
    if mirror?.state == .stale { found.append(Finding(.warning, .lag, "serves stale reads from its mirror")) }
    // Without a healthy endpoint, that is the cause.
    if let mirror, mirror.state == .disconnected || mirror.state == .loading && mirror.lastError != nil,
      !found.contains(where: { $0.severity == .problem })
    {
      let reason: String = mirror.lastError.map { " (\($0))" } ?? ""
      found.append(Finding(.warning, .lag, "has a mirror that does not follow the cluster\(reason)"))
    }
    if mirror?.state == .full {
      found.append(Finding(.warning, .quota, "forwards all reads, because its mirror is out of space"))
    }
    if let count = mirror?.unpreparedClients, count > 0 { found.append(Self.unpreparedClients(count: count)) }
    if lastReload?.succeeded == false {
      found.append(Finding(.warning, .settings, "rejected a file at its last reload; its log has the reason"))
    }
    if mirror?.hasSetAsideCopy == true { found.append(Self.setAsideCopy) }
    return found
  }

  /// - Parameter count: nil if the reader may not learn how many clients the proxy has.
  package static func unpreparedClients(count: Int64?) -> Finding {
    let number: String = count.map { "\($0) " } ?? ""
    let clients: String = count == 1 ? "client" : "clients"
    var finding = Finding(
      .warning, .settings, "has \(number)recently active \(clients) that could not read during an outage")
    finding.remedy = [
      Finding.Step("see the proxy's log, which names each client"),
      Finding.Step(
        "for users with a password, start the proxy with --cache-credentials, and have each log in once through this proxy"
      ),
    ]
    return finding
  }

  private static var setAsideCopy: Finding {
    var finding = Finding(.note, .history, "has set aside its mirror's copy of an earlier cluster")
    finding.remedy = [
      Finding.Step(
        "the proxy's log names the file, set-aside.db. Restore it if the cluster has lost these keys, and otherwise delete it"
      )
    ]
    return finding
  }

  private var endpointFindings: [Finding] {
    // One address is enough: many members listen on only one of those of `localhost`.
    let working: [String] = endpoints.filter { !$0.state.isFailure }.map(\.url)
    if working.isEmpty { return [Finding(.problem, .reachability, "has no healthy endpoint")] }
    if !endpoints.contains(where: { !$0.state.isFailure && $0.role == nil }) {
      return [Finding(.problem, .reachability, "has no healthy endpoint that is a voter")]
    }
    let failed: [String] = Set(endpoints.map(\.url)).subtracting(working).sorted()
    return failed.isEmpty
      ? [] : [Finding(.warning, .reachability, "has failed over from " + ClusterFacts.list(failed))]
  }
}

extension ProxyFacts: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("mode", \.mode), JSONField("endpoints", \.endpoints), JSONField("mirror", \.mirror),
      JSONField("lastReload", \.lastReload), JSONField("findings", \.findings),
    ]
  }
}

extension ProxyFacts.Endpoint: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("name", \.name), JSONField("url", \.url), JSONField("address", \.address),
      JSONField("role", \.role),
      JSONField("state", \.state), JSONField("latencySeconds", \.latency), JSONField("requests", \.requests),
      JSONField("lastError", \.lastError), JSONField("lastErrorAgeSeconds", \.lastErrorAge),
    ]
  }
}

extension ProxyFacts.Mirror: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("state", \.state), JSONField("ageSeconds", \.age), JSONField("lastError", \.lastError),
      JSONField("prefixes", \.prefixes), JSONField("unpreparedClients", \.unpreparedClients),
      JSONField("hasSetAsideCopy", \.hasSetAsideCopy),
    ]
  }
}

extension ProxyFacts.Reload: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [JSONField("ageSeconds", \.age), JSONField("succeeded", \.succeeded)]
  }
}
