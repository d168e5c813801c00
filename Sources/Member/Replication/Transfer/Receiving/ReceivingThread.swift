import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWAL
import EtcdWire

/// Runs an `IncomingStore` beside the event loop of a follower, and gives the complete store its final name.
final class ReceivingThread: Sendable {
  enum Piece: Sendable {
    case bytes(Bytes)
    /// See `SnapStore.supersessionNote`.
    case end(supersedesOwnStore: Bool)
  }

  struct Job: Sendable {
    var snapshot: RaftSnapshot
    var encoding: StoreEncoding
    var sizeBytes: Int64?
    /// Received stores at these indexes may still be installed. Raft has ignored all others, or never got them because of a crash.
    var awaitedIndexes: Range<UInt64>
  }

  /// With `IncomingStore.syncTime`.
  typealias Outcome = Result<(snapshot: RaftSnapshot, syncTime: TimeSpan), TransferFailure>

  private let pieces: Mailbox<Piece> = Mailbox()
  private let isCancelled: AtomicFlag = AtomicFlag()

  /// Both callbacks run on the thread. `ended` is called after the files of a failed transfer have been removed.
  func start(
    _ job: Job, _ destination: Destination, wrote: @escaping @Sendable (_ bytes: Int) -> Void,
    ended: @escaping @Sendable (Outcome) -> Void
  ) {
    let destination = TransferBox(destination)
    _ = Thread(name: "etcd-receive") { [self] in
      ended(Result { try run(job, destination.value, wrote) }.mapError(destination.value.failure))
    }
  }

  /// Pieces may be posted before `start`.
  func post(_ piece: Piece) { pieces.post(piece) }

  func cancel() {
    isCancelled.raise()
    pieces.close()
    _ = pieces.takeAll()
  }

  private func run(_ job: Job, _ destination: Destination, _ wrote: (Int) -> Void) throws -> (
    snapshot: RaftSnapshot, syncTime: TimeSpan
  ) {
    // Unused stores from earlier transfers would take the space that this one needs. The space check follows in any case.
    try? destination.snapshots.releaseDatabases { !job.awaitedIndexes.contains($0) }
    let store = try IncomingStore(job.snapshot, job.encoding, sizeBytes: job.sizeBytes, destination)
    while let waiting = pieces.waitForAll() {
      for piece in waiting where !isCancelled.isRaised {
        switch piece {
        case .bytes(let bytes):
          try store.add(bytes)
          wrote(bytes.count)
        case .end(let supersedes):
          let snapshot = try store.finish()
          if destination.keepsStore { try adopt(snapshot.metadata.index, supersedes: supersedes, destination) }
          return (snapshot, store.syncTime)
        }
      }
    }
    throw TransferFailure(.interrupted, "the sender has gone")
  }

  private func adopt(_ index: UInt64, supersedes: Bool, _ destination: Destination) throws {
    let note = destination.snapshots.supersessionNote(index: index)
    do {
      try supersedes ? note.write(.bool(true)) : note.remove()
      try destination.snapshots.adoptDatabase(index: index)
    } catch {
      try? destination.disk.remove(destination.snapshots.databasePartPath(index: index))
      throw error
    }
  }
}
