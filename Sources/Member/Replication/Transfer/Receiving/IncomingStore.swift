import EtcdBackend
import EtcdBase
import EtcdMonitoring
import EtcdPlatform
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// Turns one encoding into the pairs of a new store.
protocol StoreDecoder: AnyObject {
  /// The size of the sender's store; nil while it is unknown.
  var sizeBytes: Int64? { get }
  /// The disk holds this many files of about that size before the transfer ends.
  var copies: Int64 { get }
  func add(_ piece: Bytes) throws
  /// Throws unless everything has arrived intact. Completes a snapshot that came without a v2 tree.
  func finish(_ snapshot: inout RaftSnapshot) throws
}

/// The receiving end of every transfer. It checks the disk space, writes and verifies the store, and reports the progress. Its calls wait
/// for the disk. If it is dropped before `finish`, its files are removed.
final class IncomingStore {
  private let destination: Destination
  private var snapshot: RaftSnapshot
  /// Nil on a witness.
  private let store: (any NewStore)?
  private let decoder: any StoreDecoder
  private var isAdmitted: Bool = false
  private var receivedBytes: Int64 = 0
  private var reportedAt: Instant = IncomingStore.clock
  /// How long `finish` took to make the store durable, without its conversion and verification.
  private(set) var syncTime: TimeSpan = .zero

  static var clock: Instant { System.now }

  /// The store is written to `SnapStore.databasePartPath`.
  ///
  /// - Parameter sizeBytes: what the sender of a stream has announced. An image begins with its size.
  init(_ snapshot: RaftSnapshot, _ encoding: StoreEncoding, sizeBytes: Int64?, _ destination: Destination)
    throws(TransferFailure)
  {
    (self.snapshot, self.destination) = (snapshot, destination)
    let (snapshots, index) = (destination.snapshots, snapshot.metadata.index)
    let path = snapshots.databasePartPath(index: index)
    // Even an empty store needs space: the engine maps its files, and cannot report a full disk for such a write.
    if let sizeBytes { try destination.checkSpace(for: sizeBytes) }
    try destination.checkSpace(beforeWriting: 0)
    do {
      let store =
        try destination.keepsStore
        ? destination.engine.create(
          at: path, finalPath: snapshots.databasePath(index: index), unsafeNoSync: destination.skipsSync) : nil
      self.store = store
      switch (encoding, store) {
      case (.image, _): decoder = try ImageDecoder(at: path + ".bbolt", into: store, destination)
      case (.stream, let store?): decoder = StreamDecoder(into: store, sizeBytes: sizeBytes)
      case (.stream, nil): throw TransferFailure(.notUnderstood, "a witness receives no store stream")
      }
    } catch { throw destination.failure(for: error) }
    destination.phases.beginTransfer(totalBytes: nil)
    try admitOnceSized()
  }

  deinit { destination.phases.endTransfer() }

  /// - Parameter piece: a whole part of a stream, or any number of bytes of an image.
  func add(_ piece: Bytes) throws(TransferFailure) {
    try destination.checkSpace(beforeWriting: piece.count)
    do { try decoder.add(piece) } catch { throw destination.failure(for: error) }
    try admitOnceSized()
    report(bytes: piece.count)
  }

  /// Verifies the store and makes it durable. Returns the snapshot that belongs to it.
  func finish() throws(TransferFailure) -> RaftSnapshot {
    do {
      try decoder.finish(&snapshot)
      let tree = V2Store()
      try tree.recover(snapshot.data ?? [])
      try ClusterMembership(clusterID: ClusterID(0), tree: tree, backend: nil).recover()
      let began = Self.clock
      try store?.finish()
      syncTime = Self.clock - began
      return snapshot
    } catch { throw destination.failure(for: error) }
  }

  private func admitOnceSized() throws(TransferFailure) {
    guard !isAdmitted, let size = decoder.sizeBytes else { return }
    try destination.checkSpace(for: size * decoder.copies)
    isAdmitted = true
    destination.phases.beginTransfer(totalBytes: size)
    destination.phases.received(bytes: Int(receivedBytes))
  }

  private func report(bytes: Int) {
    receivedBytes += Int64(bytes)
    destination.phases.received(bytes: bytes)
    guard Self.clock - reportedAt >= Limits.Transfer.reportInterval else { return }
    reportedAt = Self.clock
    destination.log(
      .info,
      "received \(sizeText(receivedBytes)) of the store at index \(snapshot.metadata.index)"
        + (decoder.sizeBytes.map { ", which takes \(sizeText($0)) at its sender" } ?? ""))
  }
}
