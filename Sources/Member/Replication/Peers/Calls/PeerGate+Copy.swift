import EtcdTransport

extension PeerGate {
  /// A gate with the same certificates, for calls that do not follow the state of the own port.
  package func copy(isClosed: Bool) -> PeerGate { PeerGate(server: server, client: client, isClosed: isClosed) }
}
