import EtcdTLS
import EtcdTransport

/// What a standby makes from the join secret in order to serve as a proxy.
package struct StandbyTLS: Sendable {
  /// Nil if the operator has set certificates for the client port.
  let clients: (gate: ClientGate, upstream: TLSSettings)?
  /// The same for the peer port.
  let peers: TLSSettings?
  /// Whether all members accept TLS with the secret's certificates. Only the main thread asks.
  let membersHaveSecret: @Sendable () -> Bool

  package init(
    clients: (gate: ClientGate, upstream: TLSSettings)?, peers: TLSSettings?,
    membersHaveSecret: @escaping @Sendable () -> Bool
  ) {
    self.clients = clients
    self.peers = peers
    self.membersHaveSecret = membersHaveSecret
  }
}
