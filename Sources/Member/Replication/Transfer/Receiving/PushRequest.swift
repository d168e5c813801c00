import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdStoreFiles
import EtcdWire

/// Reads the body of one request of a `StorePush` or of Go etcd, and passes it to its `Reception`.
package final class PushRequest {
  private enum State {
    /// The body is a part of a stream. There is no reception yet for part 0.
    case part(PartLabel, Reception?)
    /// Raft's message, which precedes an image, is incomplete.
    case message
    case image(Reception)
    /// A witness needs the store only if the members are nowhere else.
    case skippedImage(RaftMessage)
    case refused
  }

  private let exchange: Exchange
  private let receiver: PushReceiver
  private var state: State = .message
  private var body: Frames = Frames()
  private var heardAt: Instant

  package init(_ exchange: Exchange, _ receiver: PushReceiver) {
    (self.exchange, self.receiver, heardAt) = (exchange, receiver, receiver.member.loop.now)
  }

  /// Call it once the exchange holds this request.
  package func begin() {
    guard exchange.path == TransferProtocol.partPath else { return }
    guard let label = PartLabel(exchange.headers) else { return refuse(400, "a part of no transfer") }
    state = .part(label, receiver.reception(of: label))
    body.rest.reserveCapacity(
      max(0, min(exchange.declaredLength ?? 0, 2 * Limits.Transfer.partBytes.upperBound)))
  }

  /// Whether the port's minimum rate for request bodies applies. An admitted transfer may be as slow as it likes, as long as it moves.
  package var hasMinimumRate: Bool {
    switch state {
    case .image(let reception): reception.outcome != nil
    case .part(_, .some), .skippedImage: receiver.member.loop.now - heardAt > Limits.Transfer.resumeTime
    case .part(_, nil), .message, .refused: true
    }
  }

  package func receive(_ bytes: ByteSpan) {
    heardAt = receiver.member.loop.now
    if case .image(let reception) = state, reception.outcome == nil { return reception.add(Bytes(bytes)) }
    exchange.consumed(bytes.count)
    switch state {
    case .part(_, let reception):
      let limit = Limits.Peer.snapshotMessageBytes
      guard body.rest.count + bytes.count <= limit else {
        return refuse(413, "request is longer than \(limit) bytes")
      }
      body.rest += bytes
      reception?.noteProgress()
    case .message:
      body.rest += bytes
      do throws(TransferFailure) { try body.next().map(beginImage) } catch { refuse(400, error.description) }
    case .image, .skippedImage, .refused: break
    }
  }

  package func end() {
    switch state {
    case .part(let label, _): receive(part: Swift.exchange(&body.rest, with: []), label)
    case .message: refuse(400, "error unmarshalling raft message")
    case .image(let reception): reception.finish()
    case .skippedImage(let message):
      receiver.host.deliver(message, with: message.snapshot)
      exchange.respond(204, receiver.host.replyHeaders)
    case .refused: break
    }
  }

  /// The connection is lost. A stream goes on with its next request.
  package func cancel() {
    switch state {
    case .image(let reception): reception.cancel()
    case .message, .skippedImage: refuse(408, "the sender has gone")
    case .part, .refused: break
    }
  }

  private func beginImage(_ encoded: Bytes) {
    let rest = Swift.exchange(&body.rest, with: [])
    guard let message = receiver.admit(encoded, .image, exchange) else { return state = .refused }
    if !receiver.destination.keepsStore, message.snapshot.hasTree { return state = .skippedImage(message) }
    let reception = receiver.begin(message, nil, exchange)
    state = .image(reception)
    // These bytes count as consumed again when they are written. The exchange limits that count.
    if !rest.isEmpty { reception.add(rest) }
  }

  private func receive(part: Bytes, _ label: PartLabel) {
    if let reception = receiver.reception(of: label) {
      if !reception.add(part, number: label.number, exchange) {
        refuse(409, "part \(label.number) is out of order")
      }
    } else if label.number != 0 {
      refuse(409, "the transfer is not known here")
    } else if let message = receiver.admit(part, .stream, exchange) {
      _ = receiver.begin(message, label, exchange)
    }
  }

  private func refuse(_ status: Int, _ reason: String) {
    (state, body) = (.refused, Frames())
    receiver.host.refuseSnapshot(exchange, status, reason)
  }
}
