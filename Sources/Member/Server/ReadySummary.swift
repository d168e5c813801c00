import EtcdBase
import EtcdConfig
import EtcdInterfaces
import EtcdStateMachine

extension MemberContext {
  /// The log line that tells an operator what has started, and where to reach it.
  var readySummary: String {
    func list(_ urls: [EndpointURL]) -> String {
      urls.map { "\($0.scheme)://\($0.authority)" }.joined(separator: ",")
    }
    let mode = settings.isWitness ? "witness" : status.isLearner ? "learner" : "member"
    let count = stateMachine.membership.members.count
    let parts = [
      "ready: \(mode) \(settings.name)",
      "clients \(list(withClientScheme(settings.listenClientURLs + settings.listenClientHTTPURLs)))",
      "peers \(list(settings.listenPeerURLs))",
      "cluster \(status.clusterID.hex) (\(count) \(count == 1 ? "member" : "members"))",
      consoleURL.map { "console \($0)" },
    ]
    return parts.compactMap { $0 }.joined(separator: "; ")
  }

  private var consoleURL: String? {
    let urls = settings.listenClientHTTPURLs.isEmpty ? settings.listenClientURLs : settings.listenClientHTTPURLs
    guard settings.clientPorts.enableConsole, !settings.isWitness,
      let url = withClientScheme(urls).first(where: { !$0.scheme.isUnix })
    else { return nil }
    // A browser cannot open a wildcard address.
    let wildcards = ["", "0.0.0.0", "::"]
    let reachable = ([url] + withClientScheme(settings.advertiseClientURLs)).first {
      $0.scheme == url.scheme && $0.port == url.port && !wildcards.contains($0.host)
    }
    return "\(url.scheme)://\(reachable?.authority ?? "localhost:\(url.port)")/"
  }
}
