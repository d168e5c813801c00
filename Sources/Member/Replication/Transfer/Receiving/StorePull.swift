import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPlatform
import EtcdTransport
import EtcdWire
import Glibc

/// Fetches a store from a `StoreOffer`, for a member that repairs itself. That member serves nobody, so this blocks, and runs the dialer's
/// loop itself.
package final class StorePull {
  private let url: EndpointURL
  private let request: Request
  private let dialer: PeerCall.Dialer
  private let destination: Destination
  private var position: Resumption
  private var frames: Frames = Frames()
  private var incoming: (store: IncomingStore, encoding: StoreEncoding)?
  /// The source sends a stream, whose last part has not come yet.
  private var expectsParts: Bool = false

  /// - Parameter request: names this member and the state that it needs.
  package init(_ request: Request, at url: EndpointURL, _ dialer: PeerCall.Dialer, _ destination: Destination) {
    (self.request, self.url, self.dialer, self.destination) = (request, url, dialer, destination)
    position = Resumption(of: "the transfer of the store from \(url.text)", log: destination.log)
  }

  /// Returns the Raft snapshot. Its store is then durable at `SnapStore.databasePartPath`, except on a witness.
  package func run() throws(TransferFailure) -> RaftSnapshot {
    defer { incoming = nil }
    repeat {
      guard let failure = fetch() else { continue }
      let limit =
        failure.kind == .connectionRefused ? Limits.Transfer.refusedResumeTime : Limits.Transfer.resumeTime
      guard expectsParts, position.retries(after: failure, within: limit, now: dialer.loop.clock) else {
        if incoming != nil {
          destination.log(.warning, "gave up the transfer of the store from \(url.text): \(failure)")
        }
        throw failure
      }
      System.sleep(for: Limits.Transfer.resumeInterval)
    } while expectsParts
    guard let store = incoming?.store else { throw Self.unreadable }
    return try store.finish()
  }

  private static var unreadable: TransferFailure {
    TransferFailure(.notUnderstood, "its snapshot cannot be read")
  }

  /// Makes one request, and writes what its reply brings.
  private func fetch() -> TransferFailure? {
    var (request, number) = (request, position.label.number)
    request.headers.add(
      "accept", destination.keepsStore ? TransferProtocol.streamType : TransferProtocol.binaryType)
    position.label.add(to: &request.headers)
    frames.rest.removeAll(keepingCapacity: true)
    var outcome: (isKnown: Bool, failure: TransferFailure?) = (false, nil)
    let call = TransferCall(
      dialer, url, request, reusesConnection: true,
      stallTime: expectsParts ? position.stallTime : Limits.Repair.sourceSilence
    ) { outcome = (true, $0) }
    call.onBody = receive
    withExtendedLifetime(call) { while !outcome.isKnown { dialer.loop.turn(waits: true) } }
    // The connection becomes available for the next request in the following turn.
    dialer.loop.turn(waits: false)
    return outcome.failure ?? (position.label.number == number ? Self.unreadable : nil)
  }

  private func receive(_ headers: HeaderList, _ bytes: ByteSpan) throws(TransferFailure) {
    frames.rest += bytes
    while incoming?.encoding != .image, let message = try frames.next() {
      if let store = incoming?.store {
        try store.add(message)
        if StoreStreamWriter.isLast(message) { expectsParts = false }
      } else {
        try begin(message, headers)
      }
      position.advance()
    }
    if let incoming, incoming.encoding == .image { try incoming.store.add(exchange(&frames.rest, with: [])) }
  }

  private func begin(_ encoded: Bytes, _ headers: HeaderList) throws(TransferFailure) {
    guard let snapshot = try? RaftSnapshot(decoding: encoded) else { throw Self.unreadable }
    let encoding: StoreEncoding = headers["content-type"] == TransferProtocol.streamType ? .stream : .image
    let isAnswer: Bool = encoding == .image || headers[TransferProtocol.idHeader] == position.label.transfer
    guard isAnswer else { throw Self.unreadable }
    incoming = (try IncomingStore(snapshot, encoding, sizeBytes: headers.storeBytes, destination), encoding)
    expectsParts = encoding == .stream
  }
}
