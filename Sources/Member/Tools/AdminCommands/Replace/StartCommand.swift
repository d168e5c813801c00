import EtcdBase
import EtcdDiagnosis
import EtcdWire

/// The command line that starts a new member of a running cluster, and what a reader must fill in.
package struct StartCommand {
  var name: String
  var peerURLs: [String]
  /// Those of the member that it replaces; empty if they are not known.
  var clientURLs: [String]
  /// All members, with this one.
  var members: [ClusterMember]
  /// The new member's id.
  var id: UInt64
  /// Flags that the caller has given. They replace ours.
  var given: [String]
  /// The file of the authority for clients' certificates, mostly that of the servers too. Nil: clients need no certificate.
  var clientAuthority: String?
  var isWitness: Bool
  /// The status of a running member, which shows the ports that the join secret secures.
  var model: MemberStatus?

  package init(
    name: String, peerURLs: [String], clientURLs: [String], members: [ClusterMember], id: UInt64,
    given: [String] = [], clientAuthority: String? = nil, isWitness: Bool = false, model: MemberStatus? = nil
  ) {
    (self.name, self.peerURLs, self.clientURLs, self.members, self.id) = (
      name, peerURLs, clientURLs, members, id
    )
    (self.given, self.clientAuthority, self.isWitness) = (given, clientAuthority, isWitness)
    self.model = model
  }

  /// A flag with its value; nil for a switch.
  private typealias Setting = (flag: String, value: String?)

  /// The command, a line for each setting.
  package var text: String {
    let settings = settings.filter { !known.contains($0.flag) }
    let own = settings.map { "--\($0.flag)" + ($0.value.map { " " + shellQuoted($0) } ?? "") }
    return (["etcd"] + own + lines(given)).joined(separator: " \\\n  ")
  }

  /// What the command cannot know, one sentence each.
  package var advice: [String] {
    var advice: [String] = []
    if !known.contains("data-dir") {
      advice.append(
        "--data-dir: name an empty directory, or one that does not exist yet. Move old data away first.")
    }
    if clientURLs.isEmpty, !known.contains("listen-client-urls") {
      advice.append(
        isWitness
          ? "--listen-client-urls: this is a guess; a witness serves only its status, health and metrics there."
          : "--listen-client-urls, --advertise-client-urls: these are a guess; name the addresses for clients.")
    }
    if usesSecret, !known.contains("join-secret-file") {
      advice.append("--join-secret-file: name a copy of the members' join secret.")
    }
    if settings.contains(where: { $0.value?.hasPrefix("/PATH/") == true && !known.contains($0.flag) }) {
      advice.append(
        "/PATH/...: name the member's certificate, its key and the authority, as on the other members.")
    }
    advice.append(
      isWitness
        ? "--heartbeat-interval, --election-timeout: as on the other members."
        : "Other settings, as in the configuration of the other members.")
    return advice
  }

  private var usesSecret: Bool { model?.peerPort != nil || model?.clientTLS != nil }

  private var settings: [Setting] {
    let clients = clientURLs.isEmpty ? guessedClientURLs : clientURLs
    var settings: [Setting] = [
      ("name", name), ("data-dir", "\(name).etcd"),
      ("listen-peer-urls", Self.listening(peerURLs)),
      ("initial-advertise-peer-urls", peerURLs.joined(separator: ",")),
      ("listen-client-urls", Self.listening(clients)),
      ("advertise-client-urls", clients.joined(separator: ",")),
      ("initial-cluster", cluster), ("initial-cluster-state", "existing"),
    ]
    if isWitness {
      settings.removeAll { $0.flag == "advertise-client-urls" }
      settings.insert(("witness", nil), at: 0)
    }
    if usesSecret { settings.append(("join-secret-file", "join.secret")) }
    if model?.peerPort == nil, peerURLs.contains(where: { $0.hasPrefix("https:") }),
      known.isDisjoint(with: ["peer-auto-tls", "peer-cert-file"])
    {
      settings += [
        ("peer-cert-file", "/PATH/peer.crt"), ("peer-key-file", "/PATH/peer.key"),
        ("peer-trusted-ca-file", "/PATH/ca.crt"), ("peer-client-cert-auth", nil),
      ]
    }
    if model?.clientTLS == nil, clients.contains(where: { $0.hasPrefix("https:") }),
      known.isDisjoint(with: ["auto-tls", "cert-file"])
    {
      settings += [("cert-file", "/PATH/server.crt"), ("key-file", "/PATH/server.key")]
      if let clientAuthority {
        let file = clientAuthority.isEmpty ? "/PATH/ca.crt" : clientAuthority
        settings += [("trusted-ca-file", file), ("client-cert-auth", nil)]
      }
    }
    return settings
  }

  /// The names of the given flags.
  private var known: Set<String> { Set(given.compactMap(Self.flagName)) }

  /// As `--initial-cluster` wants it. Members that have not started have no name yet, so their id stands for it.
  private var cluster: String {
    members.flatMap { member in
      let name = member.id == id ? name : member.title
      return member.peerURLs.map { "\(name)=\($0)" }
    }.joined(separator: ",")
  }

  /// The scheme and the port are those of another member. On one host, members have ports of their own, and clients mostly have the
  /// one below that of the peers.
  private var guessedClientURLs: [String] {
    let others = members.filter { $0.id != id }.flatMap(\.clientURLs).compactMap(Self.url)
    return peerURLs.compactMap(Self.url).prefix(1).map { url in
      let isShared = others.contains { $0.host == url.host }
      let port = isShared ? url.portNumber.map { String($0 &- 1) } : others.first?.port
      return EndpointURL(scheme: others.first?.scheme ?? .http, host: url.host, port: port ?? "2379").text
    }
  }

  // MARK: Text

  /// Members listen on addresses, not on names.
  static func listening(_ urls: [String]) -> String {
    var listed: [String] = []
    for text in urls {
      guard let url = url(text) else { continue }
      let isAddress = url.hasAddress || url.host == "localhost" || url.scheme.isUnix
      let own = isAddress ? url.text : EndpointURL(scheme: url.scheme, host: "0.0.0.0", port: url.port).text
      if !listed.contains(own) { listed.append(own) }
    }
    return listed.joined(separator: ",")
  }

  private static func url(_ text: String) -> EndpointURL? { try? EndpointURL(parsing: text) }

  private static func flagName(_ word: String) -> String? {
    guard word.hasPrefix("-") else { return nil }
    return String(word.drop { $0 == "-" }.prefix { $0 != "=" })
  }

  /// Puts a flag and its value on one line.
  private func lines(_ words: [String]) -> [String] {
    var lines: [String] = []
    for word in words {
      if word.hasPrefix("-") || lines.isEmpty {
        lines.append(shellQuoted(word))
      } else {
        lines[lines.count - 1] += " " + shellQuoted(word)
      }
    }
    return lines
  }
}
