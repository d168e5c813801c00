import EtcdBackend
import EtcdBase
import EtcdPlatform
import Glibc

/// The thread that makes batches durable, one LMDB transaction each, and defragments the store on request.
///
/// LMDB's write transactions belong to one thread of the system, so nothing else writes while this one runs.
final class CommitThread: Sendable {
  enum Order: Sendable {
    case commit(Batch)
    /// A committed batch that the loop no longer reads.
    case free(Batch)
    case defragment(unsafeNoSync: Bool)
    /// From the helper thread that copied the store.
    case copied
    /// From the helper thread that rebuilt the row index.
    case indexed
  }
  enum Report: Sendable {
    case committed(seconds: Double, sizes: StoreSizes, RowTree)
    case defragmented(LMDBEnvironment, sizes: StoreSizes, RowTree)
    case defragmentFailed(BackendError)
    /// A commit waits for disk space and is repeated until it succeeds.
    case outOfSpace(BackendError)
    /// The file had to be opened anew. Commits go on when nobody reads through the former environment any more.
    case reopened(LMDBEnvironment, RowTree)
    case failed(BackendError)
  }

  private let orders: Mailbox<Order>
  let reports = Mailbox<Report>()
  private let thread: Thread
  private let stopFlag = AtomicFlag()

  init(_ environment: LMDBEnvironment, index: RowIndexWriter? = nil, onReport: @escaping @Sendable () -> Void) {
    let orders = Mailbox<Order>()
    let reports = self.reports
    self.orders = orders
    let stopFlag = self.stopFlag
    // The thread must not capture the environment: a replaced one has to close, and give its file's space back.
    let worker: TransferBox<CommitWorker> = TransferBox(
      CommitWorker(environment, index: index, orders: orders, stopFlag: stopFlag) {
        reports.post($0)
        onReport()
      })
    thread = Thread(name: "commit") { worker.value.run() }
  }

  func post(_ order: Order) { orders.post(order) }

  /// Ends the thread after all posted work, and cancels a copy in progress. Call it once.
  func stop() {
    stopFlag.raise()
    orders.close()
    thread.join()
  }
}

/// The state of the commit thread.
private final class CommitWorker {
  private var environment: LMDBEnvironment
  private let orders: Mailbox<CommitThread.Order>
  private let stopFlag: AtomicFlag
  private let report: (CommitThread.Report) -> Void
  private let index: RowIndexKeeper
  private var copy: Copy?
  /// An environment that has failed, while it still has readers.
  private weak var failed: LMDBEnvironment?

  /// A defragmentation under way.
  private struct Copy {
    var thread: Thread
    var stopFlag: AtomicFlag
    var store: StoreCopy
    var result: Mailbox<Result<Void, BackendError>>
  }

  init(
    _ environment: LMDBEnvironment, index: RowIndexWriter?, orders: Mailbox<CommitThread.Order>,
    stopFlag: AtomicFlag,
    report: @escaping (CommitThread.Report) -> Void
  ) {
    self.environment = environment
    self.index = RowIndexKeeper(index) { orders.post(.indexed) }
    self.orders = orders
    self.stopFlag = stopFlag
    self.report = report
  }

  func run() {
    while let next = orders.waitForAll() {
      for order in next { execute(order) }
    }
    discardCopy()
    index.cancelRebuild()
  }

  private func execute(_ order: CommitThread.Order) {
    do throws(BackendError) {
      switch order {
      case .commit(let batch): try commitWhenThereIsSpace(batch)
      case .free(let batch): batch.reset()
      case .defragment(let unsafeNoSync): beginCopy(unsafeNoSync: unsafeNoSync)
      case .copied: finishCopy()
      case .indexed: index.finishRebuild(of: environment)
      }
    } catch {
      report(.failed(error))
    }
  }

  /// A full disk waits for the operator. The batch is in the log too, so nothing is lost if the process ends before
  /// there is space: LMDB drops the written part of a failed commit.
  private func commitWhenThereIsSpace(_ batch: Batch) throws(BackendError) {
    let before: Int = environment.lastTransaction
    var retry: FullDiskRetry = FullDiskRetry()
    var isRepeated: Bool = false
    index.willCommit(batch, skipsSync: environment.skipsSync)
    while !(isRepeated && stopFlag.isRaised) {
      do throws(BackendError) {
        if isRepeated, try !reopenIfNeeded() { return }
        return try commit(batch, after: before)
      } catch {
        if error.isOutOfSpace { report(.outOfSpace(error)) }
        // Writes need the space more than a copy does.
        if discardCopy() { report(.defragmentFailed(error)) }
        index.cancelRebuild()
        try retry.pause(after: error)
        isRepeated = true
      }
    }
  }

  /// Replaces an environment that has failed, and waits for its last reader. False if the store closes meanwhile.
  private func reopenIfNeeded() throws(BackendError) -> Bool {
    if environment.hasFailed {
      failed = environment
      environment = try environment.successor()
      report(.reopened(environment, try environment.rowTree()))
    }
    while failed != nil, !stopFlag.isRaised { FullDiskRetry.pause() }
    return failed == nil
  }

  private func commit(_ batch: Batch, after transaction: Int) throws(BackendError) {
    let start = System.now.nanoseconds
    if environment.lastTransaction == transaction {
      try environment.checkEnd()
      let isLarge: Bool = batch.operations > Limits.Store.largeBatchRows && !environment.skipsSync
      let synced: SyncedWrites? = isLarge ? SyncedWrites(environment) : nil
      defer { withExtendedLifetime(synced) {} }
      try LMDBWriter.commit(batch, to: environment)
    } else {
      // The meta page of a failed attempt has reached the file after all.
      try environment.sync()
    }
    let seconds = Double(System.now.nanoseconds - start) / 1e9
    let sizes: StoreSizes = try environment.sizes()
    copy?.store.noteDeletions(of: batch)
    report(.committed(seconds: seconds, sizes: sizes, try environment.rowTree()))
    index.didCommit(to: environment, sizes)
  }

  /// Another thread copies the store. Commits continue meanwhile.
  private func beginCopy(unsafeNoSync: Bool) {
    let store: StoreCopy
    do throws(BackendError) { store = try StoreCopy(of: environment, unsafeNoSync: unsafeNoSync) } catch {
      return report(.defragmentFailed(error))
    }
    let stopFlag: AtomicFlag = AtomicFlag()
    let result: Mailbox<Result<Void, BackendError>> = Mailbox()
    let thread: Thread = Thread(name: "defragment") { [orders] in
      result.post(Result { () throws(BackendError) in try store.catchUp(unless: stopFlag) })
      orders.post(.copied)
    }
    copy = Copy(thread: thread, stopFlag: stopFlag, store: store, result: result)
  }

  /// False if there was none.
  @discardableResult
  private func discardCopy() -> Bool {
    guard let copy = copy.take() else { return false }
    copy.stopFlag.raise()
    copy.thread.join()
    LMDBFile.discard(copy.store.target)
    return true
  }

  /// Completes the copy and replaces the store with it. A failed copy changes nothing.
  private func finishCopy() {
    guard let result = copy?.result.takeAll().first, let finished = copy.take() else { return }
    finished.thread.join()
    let target: LMDBEnvironment = finished.store.target
    do throws(BackendError) {
      try result.get()
      try finished.store.finish()
      let (sizes, tree): (StoreSizes, RowTree) = (try target.sizes(), try target.rowTree())
      try LMDBFile.replace(with: target)
      environment = target
      report(.defragmented(target, sizes: sizes, tree))
    } catch {
      LMDBFile.discard(target)
      report(.defragmentFailed(error))
    }
  }
}
