import EtcdBase
import EtcdDiagnosis

/// The part of the doctor's report about an endpoint that is a proxy.
struct ProxyReport {
  let endpoint: String
  let facts: ProxyFacts
  /// A proxy that confines its clients to tenants or a namespace reports only some findings.
  private let hasDetails: Bool

  /// Nil if the proxy reports nothing.
  ///
  /// - Parameter page: the proxy's `/console/proxy`.
  init?(endpoint: String, page: JSONValue) {
    let details: ProxyFacts? = page["details"].flatMap(ProxyFacts.decoded)
    var summary = ProxyFacts()
    summary.findings = page["findings"].flatMap([Finding].decoded) ?? []
    guard details != nil || !summary.findings.isEmpty else { return nil }
    self.endpoint = endpoint
    facts = details ?? summary
    hasDetails = details != nil
  }

  var findings: [Finding] {
    facts.findings.map { finding in
      var named: Finding = finding
      named.text = "the proxy \(endpoint) \(finding.text)"
      return named
    }
  }

  var json: JSONValue {
    .object([JSONValue.Member("endpoint", .string(endpoint))] + (facts.json.members ?? []))
  }

  /// Differs between two reports if more than figures have changed.
  var state: [String] {
    facts.mode + facts.endpoints.map { "\($0.url) \($0.state)" } + [facts.mirror?.state.rawValue ?? ""]
  }

  var lines: [String] {
    guard hasDetails else { return [] }
    var details: [String] = endpointLines
    if let mirror = facts.mirror {
      details.append(
        "mirror: \(mirror.state), " + (mirror.age.map { "at most \(Self.text($0)) old" } ?? "age unknown"))
    }
    let reload: String? = facts.lastReload.map {
      "\($0.succeeded ? "succeeded" : "failed") \(Self.text($0.age)) ago"
    }
    details.append("last reload: " + (reload ?? "none"))
    return ["proxy \(endpoint): " + facts.mode.joined(separator: ", ")] + details.map { "  " + $0 }
  }

  private var endpointLines: [String] {
    let total: Double = facts.endpoints.reduce(0) { $0 + Double($1.requests) }
    let heads: [String] = ["ENDPOINT", "STATE", "LATENCY", "REQUESTS", "LAST ERROR"]
    let rows: [[String]] = [heads] + facts.endpoints.map { Self.cells(of: $0, totalRequests: total) }
    let widths: [Int] = heads.indices.dropLast().map { column in
      rows.reduce(0) { max($0, $1[column].count + 2) }
    }
    return rows.map { row in zip(row, widths + [0]).map { $0.padded(to: $1) }.joined() }
  }

  private static func cells(of endpoint: ProxyFacts.Endpoint, totalRequests: Double) -> [String] {
    func noted(_ text: String, _ note: String?) -> String { note.map { "\(text) (\($0))" } ?? text }
    let latency: String? = endpoint.latency.map { "\(($0.milliseconds * 10).rounded(.up) / 10) ms" }
    let percent: Double = Double(endpoint.requests) * 100 / max(1, totalRequests)
    return [
      noted(endpoint.url, endpoint.address), noted(endpoint.state.rawValue, endpoint.role), latency ?? "-",
      "\(Int(percent.rounded()))%",
      noted(endpoint.lastError ?? "-", endpoint.lastErrorAge.map { text($0) + " ago" }),
    ]
  }

  private static func text(_ age: TimeSpan) -> String {
    let seconds = Int(age.seconds)
    return seconds < 120 ? "\(seconds) s" : seconds < 7_200 ? "\(seconds / 60) min" : "\(seconds / 3_600) h"
  }
}
