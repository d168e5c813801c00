import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdMonitoring
import EtcdStateMachine
import EtcdTLS
import EtcdTransport

/// Finds the members that a shared CA would cut off, because `PeerAccess` would not take their certificates for those of peers.
///
/// Go etcd accepts any certificate from the CA, and a member with an unfit one works there over the connections that it opens itself. A
/// start is not refused for this, because that would not help. `--check-config` fails, so that an upgrade stops before the first restart.
package struct PeerCertificateCheck {
  private let settings: Settings
  private let port: TLSContext
  /// It verifies no server, because it must see unfit certificates too.
  private let client: RemoteClusterClient

  /// Nil unless the ports can share a CA.
  package init?(_ settings: Settings) {
    guard let tls = try? makePeerTLS(settings, .silent, isTrial: true), let port = tls.server,
      port.settings.otherPort != nil, var outgoing = tls.client?.settings
    else { return nil }
    outgoing.insecureSkipVerify = true
    self.settings = settings
    self.port = port
    client = RemoteClusterClient(tls: try? TLSContext(.client, outgoing), log: .silent)
  }

  /// One sentence for each member. It asks the running members.
  package var obstacles: [String] {
    guard let own = port.shown, port.inspect(own, at: EventLoop.clock)?.isShared == true else { return [] }
    let initial: [String: [EndpointURL]] =
      (try? InitialCluster(parsing: settings.initialCluster))?.members ?? [:]
    let candidates: [EndpointURL] =
      settings.advertisePeerURLs
      + initial.values.joined().filter { !settings.advertisePeerURLs.contains($0) }.sorted()
    let running = client.members(from: candidates, timeout: Limits.Peer.memberListTimeout)
    guard running?.members.count ?? initial.count > 1 else { return [] }
    let recorded: [EndpointURL] = running?.members.flatMap(\.peerEndpoints) ?? candidates
    // With --join, a member that has moved is found at its new address.
    let urls: [EndpointURL] = recorded + (settings.join.isOn ? settings.advertisePeerURLs : [])
    var found: [String?] = [obstacle(own, of: "this member (\(port.settings.certFile))", urls)]
    if let running {
      for member in running.members where member.name != settings.name {
        let shown = client.certificates(
          of: member, in: running.clusterID, timeout: Limits.Peer.memberListTimeout)
        found.append(shown.flatMap { obstacle($0, of: "the member \(member.shownName)", urls) })
      }
    }
    return found.compactMap(\.self)
  }

  private func obstacle(_ shown: ShownCertificates, of holder: String, _ urls: [EndpointURL]) -> String? {
    guard let certificate = port.inspect(shown, at: EventLoop.clock), certificate.isShared,
      let fault = fault(of: certificate, urls)
    else { return nil }
    return
      "the peer certificate of \(holder) \(fault). Clients have certificates from the same CA, so members would not accept it as "
      + "that of a peer. Give that member a certificate with serverAuth and clientAuth for the host of its peer URL, or name the "
      + "members' certificates in --peer-cert-allowed-cn or --peer-cert-allowed-hostname on all members"
  }

  private func fault(of certificate: VerifiedPeer, _ urls: [EndpointURL]) -> String? {
    if certificate.revocation(at: EventLoop.clock) != nil { return "is revoked" }
    if !certificate.allows(.server) { return "lacks serverAuth" }
    // Such a member calls with --peer-client-cert-file, which cannot be seen from here.
    if !certificate.allows(.client) { return "lacks clientAuth" }
    let coversName: Bool = settings.join.target?.dnsName.map(certificate.names.isGood) ?? false
    if coversName || urls.contains(where: certificate.names.covers) { return nil }
    return "covers no member's peer host (\(Set(urls.map(\.host)).sorted().joined(separator: ", ")))"
  }
}
