import CEtcdLMDB
import EtcdBackend
import EtcdBase
import EtcdPlatform
import Glibc

/// Reads parts of the store's file into the page cache on a pool of threads, so that the event loop does not wait for the disk.
///
/// Waits take turns, one read each, so that a get is not queued behind the hundreds of reads of a list. Used on the loop's thread.
final class PageFetcher {
  /// Adjacent pages that one system call reads.
  private struct Extent: Sendable {
    /// Keeps the descriptor and the map valid.
    let file: LMDBEnvironment
    let mapAddress: Int
    var bytes: Range<Int>
    /// The number of `DiskWait.readBegan` calls that it stands for.
    var requests: Int = 1
  }

  /// The reads of one wait that no thread has begun.
  private final class Queue {
    let wait: DiskWait
    var extents: ArraySlice<Extent> = []
    /// Many rows of a list lie behind the same missing page.
    var offsets: Set<Int> = []
    init(_ wait: DiskWait) { self.wait = wait }
  }

  private struct Worker {
    let thread: Thread
    let orders: Mailbox<Extent>
    var current: (wait: DiskWait, requests: Int)?
  }

  private var queues: [ObjectIdentifier: Queue] = [:]
  private var order: ArraySlice<Queue> = []
  private var workers: [Worker] = []
  private var idleWorkers: [Int] = []
  private let finishedWorkers: Mailbox<Int>
  private let wake: @Sendable () -> Void
  private var isDispatchDue: Bool = false
  /// The waits that were pending at `stop`.
  private var abandoned: [(wait: DiskWait, requests: Int)] = []

  /// - Parameter wake: makes the loop call `reap`. It may run on any thread.
  init(wake: @escaping @Sendable () -> Void) {
    self.wake = wake
    finishedWorkers = Mailbox(onFirst: wake)
  }

  /// False if `reap` has nothing to do.
  var isBusy: Bool { isDispatchDue || idleWorkers.count < workers.count }

  /// The reads begin at the next `reap`, which lets adjacent ones be merged.
  func request(_ bytes: Range<Int>, of file: LMDBEnvironment, mapAddress: Int, for wait: DiskWait) {
    let queue: Queue = queue(of: wait)
    guard queue.offsets.insert(bytes.lowerBound).inserted else { return }
    let limit: Int = Limits.DiskReads.extentBytes
    for start in stride(from: bytes.lowerBound, to: bytes.upperBound, by: limit) {
      let part: Range<Int> = start..<min(start + limit, bytes.upperBound)
      wait.readBegan(bytes: part.count)
      if var last: Extent = queue.extents.last, last.file === file, last.bytes.upperBound == start,
        last.bytes.count + part.count <= limit
      {
        (last.bytes, last.requests) = (last.bytes.lowerBound..<part.upperBound, last.requests + 1)
        queue.extents[queue.extents.endIndex - 1] = last
      } else {
        queue.extents.append(Extent(file: file, mapAddress: mapAddress, bytes: part))
      }
    }
    if !exchange(&isDispatchDue, with: true) { wake() }
  }

  private func queue(of wait: DiskWait) -> Queue {
    if let known: Queue = queues[ObjectIdentifier(wait)] { return known }
    let queue: Queue = Queue(wait)
    queues[ObjectIdentifier(wait)] = queue
    order.append(queue)
    return queue
  }

  /// Ends the waits whose reads are done, and begins further reads. Returns the number of reads that have ended.
  func reap() -> Int {
    // The callbacks may request more, which `dispatch` below begins.
    isDispatchDue = true
    let finished: [Int] = finishedWorkers.takeAll()
    idleWorkers += finished
    for (wait, requests) in finished.compactMap({ workers[$0].current.take() }) { wait.readsEnded(requests) }
    dispatch()
    isDispatchDue = false
    return finished.count
  }

  private func dispatch() {
    while !order.isEmpty, let worker: Int = idleWorkers.popLast() ?? startWorker() {
      let queue: Queue = order.removeFirst()
      let extent: Extent = queue.extents.removeFirst()
      workers[worker].current = (queue.wait, extent.requests)
      workers[worker].orders.post(extent)
      if queue.extents.isEmpty { queues[ObjectIdentifier(queue.wait)] = nil } else { order.append(queue) }
    }
  }

  /// Ends all waits although their reads are not done.
  func endWaits() {
    for (wait, requests) in exchange(&abandoned, with: []) + takeWaits() { wait.readsEnded(requests) }
  }

  private func takeWaits() -> [(wait: DiskWait, requests: Int)] {
    var waits: [(wait: DiskWait, requests: Int)] = workers.indices.compactMap { workers[$0].current.take() }
    waits += order.map { ($0.wait, $0.extents.reduce(0) { $0 + $1.requests }) }
    (order, queues) = ([], [:])
    return waits
  }

  /// Waits for the reads in flight, so that no thread keeps the file open. `endWaits` may follow.
  func stop() {
    for worker in workers { worker.orders.close() }
    for worker in workers { worker.thread.join() }
    abandoned += takeWaits()
    (workers, idleWorkers, isDispatchDue) = ([], [], false)
    _ = finishedWorkers.takeAll()
  }

  // MARK: The threads

  private func startWorker() -> Int? {
    guard workers.count < Limits.DiskReads.threads else { return nil }
    let (number, orders): (Int, Mailbox<Extent>) = (workers.count, Mailbox())
    let thread: Thread = Thread(name: "etcd-read") { [finishedWorkers] in
      let buffer: UnsafeMutableRawPointer = .allocate(byteCount: Limits.DiskReads.extentBytes, alignment: 16)
      defer { buffer.deallocate() }
      while let extents: [Extent] = orders.waitForAll() {
        for extent in extents { Self.read(extent, into: buffer) }
        finishedWorkers.post(number)
      }
    }
    workers.append(Worker(thread: thread, orders: orders))
    return number
  }

  /// Touching the pages in the store's map saves the loop a minor fault, and turns a read error into the SIGBUS that any other reader of the
  /// map would get.
  private static func read(_ extent: Extent, into buffer: UnsafeMutableRawPointer) {
    extent.file.randomAccess.fetch(extent.bytes, buffer: buffer)
    clmdb_touch(
      UnsafeRawPointer(bitPattern: extent.mapAddress + extent.bytes.lowerBound), extent.bytes.count,
      Int(getpagesize()))
  }
}
