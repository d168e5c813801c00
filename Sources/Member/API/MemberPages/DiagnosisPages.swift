import EtcdBase
import EtcdDiagnosis
import EtcdHTTP
import EtcdMemberServices
import EtcdTelemetry

/// `/diagnosis`, what this member says about itself, and `/diagnosis/cluster`, what all say and what is wrong. Etcd has no such pages.
/// While authentication is on they need root, as most maintenance calls do: they name files and settings.
struct DiagnosisPages {
  let authorizer: Authorizer
  let survey: ClusterSurvey
  let events: EventPages?

  func install(in table: inout PageTable) {
    table["/diagnosis"] = authorizer.rootPage { request in
      let isConfined = Self.isConfined(request)
      survey.facts { facts in
        var facts = facts
        if isConfined { facts.store?.oldestTenant = nil }
        Self.reply(request, facts.json)
      }
    }
    table["/diagnosis/cluster"] = authorizer.rootPage(cluster)
    // Like the metrics, this needs no user, so that a package upgrade can check whether the member may stop.
    table[MemberStatus.clusterPath] = .get { request in
      let isAccepted = survey.run { if !request.exchange.isClosed { Self.reply(request, $0.statusJSON) } }
      if !isAccepted { PlainText.reply(request.exchange, 503, "too many requests\n") }
    }
  }

  /// Events and tenants' prefixes name keys, and a proxy with a namespace shows only its own.
  private static func isConfined(_ request: PageRequest) -> Bool {
    request.exchange.headers.contains("x-etcd-namespace")
  }

  private func cluster(_ request: PageRequest) {
    let isConfined = Self.isConfined(request)
    let events: EventPages? = isConfined ? nil : events
    var found: ClusterFacts?
    var pending: Int = events == nil ? 1 : 2
    let finish: () -> Void = {
      pending -= 1
      guard pending == 0, !request.exchange.isClosed, var facts: ClusterFacts = found else { return }
      // A witness knows no users. It must not show to everybody what the others show only to root.
      if survey.isWitness, facts.members.contains(where: { $0.facts?.isAuthEnabled == true }) {
        return PlainText.reply(request.exchange, 403, "authentication is on, and a witness knows no users\n")
      }
      facts.events = events?.newest ?? []
      for index in facts.members.indices where isConfined {
        facts.members[index].facts?.store?.oldestTenant = nil
      }
      Self.reply(request, facts.json)
    }
    let isAccepted: Bool = survey.run {
      found = $0
      finish()
    }
    guard isAccepted else { return PlainText.reply(request.exchange, 503, "too many requests\n") }
    events?.gather(finish)
  }

  static func reply(_ request: PageRequest, _ json: JSONValue) {
    ConsolePages.reply(request.exchange, json.serialized() + "\n".bytes)
  }
}
