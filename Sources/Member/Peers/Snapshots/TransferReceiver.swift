import CEtcdShim
import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdPlatform
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdStorage
import EtcdTelemetry
import EtcdWire

/// A snapshot whose store is being written. Only one at a time is received.
protocol IncomingSnapshot: AnyObject {
  /// Gives it up. `PeerNetwork.snapshotReceiver` becomes nil when its files are removed.
  func cancel()
}

/// Receives a direct state transfer (see `TransferRequest`). A thread writes the parts into a new store, which is later installed by
/// renaming it. When the store is durable, Raft gets the message.
///
/// It outlives the connections of its parts. A part is acknowledged as soon as few enough wait for the thread, so the sender is no faster than
/// the disk.
final class TransferReceiver: IncomingSnapshot {
  private unowned let network: PeerNetwork
  private let id: String
  private let message: RaftMessage
  private let began: Instant
  private let parts: Mailbox<Bytes> = Mailbox()
  private let isCancelled: AtomicFlag = AtomicFlag()
  /// The number of the last part that was accepted, and how many parts are not written yet.
  private var number: Int = 0
  private var unwrittenParts: Int = 0
  private var hasLastPart: Bool = false
  /// The request of the last part that was accepted, until it is acknowledged.
  private var waiting: Exchange?
  private var silence: Timer?
  /// Set at the end. The sender may still ask, if the last reply was lost.
  private var outcome: Result<Void, Problem>?

  private struct Problem: Error, CustomStringConvertible {
    let description: String
    var status: Int = 500
  }

  /// Handles one request of a transfer.
  static func receive(_ part: Bytes, _ exchange: Exchange, _ network: PeerNetwork, _ files: ReceivingFiles) {
    guard let id: String = exchange.headers[TransferRequest.idHeader],
      let number: Int = exchange.headers[TransferRequest.numberHeader].flatMap({ Int($0) })
    else { return network.refuseSnapshot(exchange, 400, "a part of no transfer") }
    if let known: TransferReceiver = network.lastTransfer, known.id == id {
      return known.receive(part, number: number, exchange)
    }
    guard number == 0 else { return network.refuseSnapshot(exchange, 409, "the transfer is not known here") }
    guard let message: RaftMessage = try? RaftMessage(decoding: part), message.snapshot.hasTree,
      !network.replica.isWitness
    else { return network.refuseSnapshot(exchange, 400, "error unmarshalling raft message") }
    if let (status, reason) = network.refusal(ofSnapshot: message) ?? network.makeWay(for: message) {
      return network.refuseSnapshot(exchange, status, reason)
    }
    let storeBytes: Int64 = exchange.headers[TransferRequest.sizeHeader].flatMap { Int64($0) } ?? 0
    let receiver: TransferReceiver = TransferReceiver(id, message, network)
    (network.snapshotReceiver, network.lastTransfer) = (receiver, receiver)
    receiver.start(files, storeBytes: storeBytes)
    receiver.receive(part, number: 0, exchange)
  }

  private init(_ id: String, _ message: RaftMessage, _ network: PeerNetwork) {
    (self.id, self.message, self.network) = (id, message, network)
    began = network.loop.now
  }

  private func start(_ files: ReceivingFiles, storeBytes: Int64) {
    network.beganReceiving(message, totalBytes: storeBytes > 0 ? storeBytes : nil)
    let wrote: @Sendable (Int) -> Void = network.member.completions.sender { [weak self] count in
      self?.unwrittenParts -= count
      self?.reply()
    }
    let ended: @Sendable (Result<TimeSpan, Problem>) -> Void = network.member.completions.sender(to: ended)
    let given: TransferBox<ReceivingFiles> = TransferBox(files)
    let skipsSync: Bool = network.member.settings.skipsSync
    _ = Thread(name: "etcd-receive") { [parts, isCancelled, snapshot = message.snapshot] in
      do {
        let next: () -> [Bytes]? = { parts.waitForAll().flatMap { isCancelled.isRaised ? nil : $0 } }
        ended(
          .success(try Self.write(snapshot, storeBytes, to: given.value, skipsSync: skipsSync, next, wrote)))
      } catch { ended(.failure(error as? Problem ?? Problem(description: "\(error)"))) }
    }
  }

  // MARK: Requests

  private func receive(_ part: Bytes, number: Int, _ exchange: Exchange) {
    if outcome == nil, number != self.number {
      guard number == self.number + 1, !hasLastPart, unwrittenParts <= Limits.Snapshot.bufferedParts else {
        return network.refuseSnapshot(exchange, 409, "part \(number) does not follow part \(self.number)")
      }
      (self.number, unwrittenParts, hasLastPart) = (number, unwrittenParts + 1, StoreStreamWriter.isLast(part))
      network.phases.received(bytes: part.count)
      parts.post(part)
    }
    // The sender has given up on an earlier request for the same part.
    Swift.exchange(&waiting, with: exchange)?.respond(408)
    if outcome == nil { silence = nil }
    reply()
  }

  private func reply() {
    let header: HeaderList = network.transport.identity.clusterHeader
    switch outcome {
    case .success?: waiting.take()?.respond(204, header)
    case .failure(let problem)?:
      waiting.take().map {
        PlainText.reply($0, problem.status, "failed to save incoming database snapshot: \(problem)\n", header)
      }
    case nil:
      guard !hasLastPart, unwrittenParts <= Limits.Snapshot.bufferedParts,
        let exchange: Exchange = waiting.take()
      else { return }
      exchange.respond(204, header)
      silence = Timer(network.loop, after: Limits.Snapshot.resumeTime * 2) { [weak self] in self?.cancel() }
    }
  }

  func cancel() {
    isCancelled.raise()
    parts.close()
  }

  private func ended(_ result: Result<TimeSpan, Problem>) {
    outcome = result.map { _ in }
    silence = Timer(network.loop, after: Limits.Snapshot.resumeTime * 2) { [weak self] in
      guard let self, network.lastTransfer === self else { return }
      network.lastTransfer = nil
    }
    // Parts that arrived after a failure.
    _ = parts.takeAll()
    switch result {
    case .success(let syncTime):
      network.member.metrics.snapStoreSync.observe(syncTime)
      network.endedReceiving(message, began: began, problem: nil)
      network.input.receive(message, from: MemberID(message.from))
    case .failure(let problem): network.endedReceiving(message, began: began, problem: problem.description)
    }
    reply()
  }

  // MARK: The writing thread

  /// Returns the time that it took to make the store durable after its last pair.
  private static func write(
    _ snapshot: RaftSnapshot, _ storeBytes: Int64, to files: ReceivingFiles, skipsSync: Bool,
    _ next: () -> [Bytes]?,
    _ wrote: (Int) -> Void
  ) throws -> TimeSpan {
    let (snapshots, index): (SnapStore, UInt64) = (files.snapshots, snapshot.metadata.index)
    do { try SnapshotValidator.check(snapshot) } catch {
      throw Problem(description: "it cannot be used: \(error)")
    }
    if let shortage: String = snapshots.shortage(forStoreOf: storeBytes) {
      throw Problem(description: shortage, status: TransferRequest.noSpace)
    }
    let store: any IncomingStore = try files.engine.receive(
      at: snapshots.databasePartPath(index: index), finalPath: snapshots.databasePath(index: index),
      sentWith: snapshot,
      unsafeNoSync: skipsSync)
    while let parts: [Bytes] = next() {
      for part in parts {
        let began: Int64 = cshim_monotonic_now()
        if try store.add(part) {
          try snapshots.adoptDatabase(index: index)
          return TimeSpan(nanoseconds: cshim_monotonic_now() - began)
        }
        wrote(1)
      }
    }
    throw Problem(description: "the sender has gone")
  }
}

/// Where a received store is written, and in which format.
package struct ReceivingFiles {
  let snapshots: SnapStore
  let engine: any StoreEngine

  package init(_ snapshots: SnapStore, engine: any StoreEngine) {
    (self.snapshots, self.engine) = (snapshots, engine)
  }
}
