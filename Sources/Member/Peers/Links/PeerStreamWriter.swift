import EtcdBase
import EtcdHTTP
import EtcdWire

/// A stream that another member opened. Messages to that member are written to it.
/// As etcd 3.4: etcdserver/api/rafthttp/stream.go, streamWriter.
final class PeerStreamWriter {
  private let exchange: Exchange
  private var encoder: PeerStreamEncoder
  /// Messages are encoded here, then copied to the exchange, which takes only bytes.
  private var scratch = ByteWriter()

  init(_ kind: PeerStreamKind, _ exchange: Exchange) {
    self.exchange = exchange
    encoder = PeerStreamEncoder(kind)
  }

  /// Returns false if the link does not drain. The message is then lost.
  func send(_ message: RaftMessage, _ transport: PeerTransport, to peer: MemberID) -> Bool {
    guard isDraining else { return false }
    encoder.encode(message, to: &scratch)
    transport.sent(scratch.count, to: peer)
    sendScratch()
    return true
  }

  func heartbeat() {
    guard isDraining else { return }
    encoder.encodeHeartbeat(to: &scratch)
    sendScratch()
  }

  private var isDraining: Bool { (exchange.connection?.output.count ?? .max) < Limits.Peer.outputBytes }

  private func sendScratch() {
    scratch.withUnsafeBytes { exchange.send($0) }
    scratch.removeAll(keeping: Limits.Request.reusedReplyBytes)
  }

  func serves(_ other: Exchange) -> Bool { exchange === other }

  func close() { exchange.finish() }
}
