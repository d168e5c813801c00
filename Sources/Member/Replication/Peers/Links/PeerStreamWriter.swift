import EtcdBase
import EtcdHTTP
import EtcdWire

/// A stream that another member opened. Messages to that member are written to it.
/// As etcd 3.4: etcdserver/api/rafthttp/stream.go, streamWriter.
final class PeerStreamWriter {
  private let exchange: Exchange
  private var encoder: PeerStreamEncoder

  init(_ kind: PeerStreamKind, _ exchange: Exchange) {
    self.exchange = exchange
    encoder = PeerStreamEncoder(kind)
  }

  /// Returns false if the link does not drain. The message is then lost.
  func send(_ message: RaftMessage, _ transport: PeerTransport, to peer: MemberID) -> Bool {
    guard isDraining else { return false }
    exchange.send { output in
      let start = output.count
      encoder.encode(message, to: &output)
      transport.sent(output.count - start, to: peer)
    }
    return true
  }

  func heartbeat() {
    guard isDraining else { return }
    exchange.send { encoder.encodeHeartbeat(to: &$0) }
  }

  private var isDraining: Bool { (exchange.connection?.output.count ?? .max) < Limits.Peer.outputBytes }

  func serves(_ other: Exchange) -> Bool { exchange === other }

  func close() { exchange.finish() }
}
