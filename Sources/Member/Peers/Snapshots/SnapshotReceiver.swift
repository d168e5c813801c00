import CEtcdShim
import EtcdBase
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

/// Receives a snapshot: a Raft message, then the leader's whole store as a bbolt image.
///
/// A thread writes the image to a file. Bytes count as consumed when they are written, so the sender is no faster than the
/// disk. When the file is durable, Raft gets the message.
///
/// Go etcd 3.8 sends no v2 tree. The tree is then rebuilt from the members in the store before Raft gets the message, so the
/// `.snap` file and everything else that follows are the same as for any other snapshot.
/// As etcd 3.4: rafthttp/http.go, snapshotHandler, and snap/db.go, SaveDBFrom.
final class SnapshotReceiver: IncomingSnapshot {
  private let exchange: Exchange
  private unowned let network: PeerNetwork
  private let snapshots: SnapStore
  /// The beginning of the body, until the message in it is complete.
  private var head = Bytes()
  private var message: RaftMessage?
  private var pieces: Mailbox<Piece>?
  private var isCancelled = false
  private let began: Instant

  private enum Piece: Sendable {
    case bytes(Bytes)
    case end
    case giveUp
  }

  /// Result of the writing thread.
  private struct Outcome: Sendable {
    /// Nil when the file is durable under its name.
    var problem: String?
    /// The v2 tree for a snapshot that came without one.
    var rebuiltTree: Bytes?
    var syncTime: TimeSpan?
  }

  init(_ exchange: Exchange, _ network: PeerNetwork, _ snapshots: SnapStore) {
    self.exchange = exchange
    self.network = network
    self.snapshots = snapshots
    began = network.loop.now
  }

  // MARK: Input

  func receive(_ bytes: UnsafeRawBufferPointer) {
    guard !isCancelled else { return exchange.consumed(bytes.count) }
    if let pieces { return pieces.post(.bytes(Bytes(bytes))) }
    exchange.consumed(bytes.count)
    // A witness drops the store.
    guard message == nil else { return }
    head.append(contentsOf: bytes)
    readMessage()
  }

  /// Decodes the message once it is complete. The rest of the body is the store.
  private func readMessage() {
    let length = head.withUnsafeBytes { buffer in
      var reader = ByteReader(buffer)
      return reader.bigEndian(UInt64.self)
    }
    guard let length else { return }
    guard length <= Limits.Peer.snapshotMessageBytes else {
      return refuse(400, "the snapshot message is longer than \(Limits.Peer.snapshotMessageBytes) bytes")
    }
    let end = 8 + Int(length)
    guard head.count >= end else { return }
    guard let message = try? RaftMessage(decoding: head[8..<end]) else {
      return refuse(400, "error unmarshalling raft message")
    }
    if let (status, reason) = network.refusal(ofSnapshot: message) { return refuse(status, reason) }
    // A witness needs the store only if the members are nowhere else.
    if network.replica.isWitness, message.snapshot.hasTree { return (self.message, head) = (message, []) }
    if let (status, reason) = network.makeWay(for: message) { return refuse(status, reason) }
    network.snapshotReceiver = self
    self.message = message
    let rest = Bytes(head[end...])
    head = []
    start(message, rest)
  }

  private func start(_ message: RaftMessage, _ rest: Bytes) {
    network.beganReceiving(message)
    let mailbox = Mailbox<Piece>()
    pieces = mailbox
    let snapshots = TransferBox(snapshots)
    let consumed: @Sendable (Int) -> Void = network.member.completions.sender {
      [exchange, phases = network.phases] count in
      phases.received(bytes: count)
      exchange.consumed(count)
    }
    let ended: @Sendable (Outcome) -> Void = network.member.completions.sender(to: written)
    _ = Thread(name: "etcd-receive") { [keepsStore = !network.replica.isWitness] in
      ended(Self.write(mailbox, snapshots.value, message.snapshot, keepsStore: keepsStore, written: consumed))
    }
    if !rest.isEmpty {
      // Already consumed with the message. They are reported again when written; the exchange limits that count.
      mailbox.post(.bytes(rest))
    }
  }

  func end() {
    guard !isCancelled else { return }
    if let pieces { return pieces.post(.end) }
    if let message { return deliver(message) }
    refuse(400, "error unmarshalling raft message")
  }

  /// The sender has gone.
  func cancel() {
    guard !isCancelled else { return }
    isCancelled = true
    pieces?.post(.giveUp)
    if pieces == nil { network.transport.snapshotReceiveFailed(from: exchange.claimedSender) }
  }

  private func refuse(_ status: Int, _ text: String) {
    isCancelled = true
    network.refuseSnapshot(exchange, status, text)
  }

  // MARK: The writing thread

  private static var clock: Instant { Instant(nanoseconds: cshim_monotonic_now()) }

  /// Writes pieces until the end.
  ///
  /// - Parameter keepsStore: false on a witness, which removes the file as soon as it has read the members.
  private static func write(
    _ pieces: Mailbox<Piece>, _ snapshots: SnapStore, _ snapshot: RaftSnapshot, keepsStore: Bool,
    written: (Int) -> Void
  ) -> Outcome {
    var outcome: Outcome = Outcome()
    let index = snapshot.metadata.index
    let path = snapshots.databasePartPath(index: index)
    let disk: SystemDisk = SystemDisk()
    do {
      let file: any DiskFile = try disk.open(path, .create)
      defer { file.close() }
      try file.truncate(to: 0)
      let size: Int = try copy(pieces, to: file, written: written)
      guard keepsStore else {
        outcome.rebuiltTree = try check(snapshot, storeAt: path)
        try disk.remove(path)
        return outcome
      }
      let began: Instant = clock
      try file.sync()
      // Both checks come now: once the log has the snapshot, there is no way back.
      if let shortage: String = snapshots.shortage(forStoreOf: Int64(size)) {
        throw Problem(description: shortage)
      }
      outcome.syncTime = clock - began
      outcome.rebuiltTree = try check(snapshot, storeAt: path)
      try snapshots.adoptDatabase(index: index)
    } catch {
      try? disk.remove(path)
      outcome.problem = "\(error)"
    }
    return outcome
  }

  /// Returns the rebuilt v2 tree if the snapshot has none.
  private static func check(_ snapshot: RaftSnapshot, storeAt path: String) throws(Problem) -> Bytes? {
    do {
      let image: BoltReader = try BoltReader(BoltFile(path: path))
      var complete: RaftSnapshot = snapshot
      if !snapshot.hasTree { complete.data = try StoredMembers.tree(for: snapshot.metadata, in: image) }
      try SnapshotValidator.check(complete, image)
      return snapshot.hasTree ? nil : complete.data
    } catch { throw Problem(description: "it cannot be used: \(error)") }
  }

  /// Returns the size of the file.
  private static func copy(_ pieces: Mailbox<Piece>, to file: any DiskFile, written: (Int) -> Void) throws
    -> Int
  {
    var size: Int = 0
    while let waiting = pieces.waitForAll() {
      for piece in waiting {
        switch piece {
        case .bytes(let bytes):
          try file.write(bytes, at: size)
          size += bytes.count
          written(bytes.count)
        case .giveUp: throw Problem(description: "the sender has gone")
        case .end: return size
        }
      }
    }
    throw Problem(description: "stopped")
  }

  private struct Problem: Error, CustomStringConvertible { let description: String }

  // MARK: The end

  private func written(_ outcome: Outcome) {
    guard var message else { return }
    let from = MemberID(message.from)
    if let time = outcome.syncTime { network.member.metrics.snapStoreSync.observe(time) }
    network.endedReceiving(message, began: began, problem: outcome.problem)
    if let problem = outcome.problem {
      return PlainText.reply(
        exchange, 500, "failed to save incoming database snapshot: \(problem)\n",
        network.transport.identity.clusterHeader)
    }
    if let tree: Bytes = outcome.rebuiltTree { message.snapshot.data = tree }
    if outcome.rebuiltTree != nil || network.replica.releases.dropsV2Data(from) { keepV2Data(in: &message) }
    deliver(message)
  }

  /// A snapshot that cannot carry v2 data does not mean that the data was deleted, and this member may have the only copy.
  private func keepV2Data(in message: inout RaftMessage) {
    guard
      let tree: Bytes = network.replica.stateMachine.membership.addingClientData(
        to: message.snapshot.data ?? [])
    else { return }
    message.snapshot.data = tree
    network.log(
      .warning,
      "the snapshot of member \(MemberID(message.from).hex) has no v2 data, because Go etcd 3.7 and later store none. This "
        + "member keeps its own v2 keys, users and roles, which lack any v2 writes that it missed before index "
        + "\(message.snapshot.metadata.index). Move that data to the v3 API")
  }

  private func deliver(_ message: RaftMessage) {
    network.input.receive(message, from: MemberID(message.from))
    exchange.respond(204, network.transport.identity.clusterHeader)
  }
}
