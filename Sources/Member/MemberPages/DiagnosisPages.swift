import API
import Base
import Diagnosis
import HTTP
import Telemetry

/// `/diagnosis`, what this member says about itself, and `/diagnosis/cluster`, what all say and what is wrong. Etcd has no such pages.
/// While authentication is on they need root, as most maintenance calls do: they name files and settings.
struct DiagnosisPages {
  let authorizer: Authorizer
  let survey: ClusterSurvey

  func install(in table: inout PageTable) {
    table["/diagnosis"] = authorizer.rootPage { Self.reply($0, survey.facts().json) }
    table["/diagnosis/cluster"] = authorizer.rootPage(cluster)
  }

  private func cluster(_ request: PageRequest) {
    let isAccepted = survey.run { facts in
      if request.exchange.isClosed { return }
      // A witness knows no users. It must not show to everybody what the others show only to root.
      if survey.isWitness, facts.members.contains(where: { $0.facts?.mayNeedRoot == true }) {
        return PlainText.reply(request.exchange, 403, "authentication is on, and a witness knows no users\n")
      }
      Self.reply(request, facts.json)
    }
    if !isAccepted { PlainText.reply(request.exchange, 503, "too many requests\n") }
  }

  static func reply(_ request: PageRequest, _ json: JSONValue) {
    ConsolePages.reply(request.exchange, json.serialized() + "\n".bytes)
  }
}

extension MemberFacts {
  /// Earlier releases do not tell it. Members of Go etcd have no clock here, and nothing else to hide.
  fileprivate var mayNeedRoot: Bool { isAuthEnabled ?? (clock != nil) }
}
