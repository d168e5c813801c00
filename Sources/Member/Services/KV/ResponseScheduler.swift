import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdMVCC
import EtcdWire

/// Makes and sends one large reply in small steps.
package protocol ResponseSender: AnyObject {
  /// It is in the scheduler's queue.
  var isQueued: Bool { get set }
  /// Rows that the scheduler has reserved for its sorting; see `Limits.Range.sortedRows`.
  var reservedRows: Int { get }
  /// Does one small step of work.
  func step() -> SendProgress
}

package enum SendProgress {
  /// The next step can follow at once.
  case ready
  /// The client has to read first; then the call's `drained` event resumes the sender.
  case blocked
  /// Rows have to be fetched from the disk first.
  case waiting(DiskWait)
  /// Sent or cancelled.
  case done
}

/// Shares the event loop among large ranges and snapshots. Together they use a bounded part of each turn, however many and
/// however large they are.
package final class ResponseScheduler {
  private let store: Store
  private let loop: EventLoop
  private unowned let status: any ServerStatus
  private unowned let accounting: any ReadAccounting
  /// Senders that can do a step, the longest waiting first.
  private var queue: [any ResponseSender] = []
  /// Sorted ranges that wait for other sorted ranges to finish, with their number of rows.
  private var waiting: [(sender: RangeSender, rows: Int)] = []
  private var reservedRows = 0

  package init(store: Store, status: any ServerStatus, accounting: any ReadAccounting, loop: EventLoop) {
    self.store = store
    self.status = status
    self.accounting = accounting
    self.loop = loop
  }

  /// Begins to reply with the range as it is now; later changes do not show in it.
  func begin(_ request: RangeRequest, _ call: ServerCall) throws(RPCStatus) {
    begin(
      .range(request),
      try RangeComputation(
        store: store, request: request, header: status.header(), hiddenKeyBytes: call.agreeToOmitPrefix()), call
    )
  }

  /// The same for the records that a deletion returns.
  func begin(deleted request: RangeRequest, _ call: ServerCall) throws(RPCStatus) {
    begin(
      .range(request),
      try RangeComputation(
        store: store, request: request, header: status.header(), isDeletion: true,
        hiddenKeyBytes: call.agreeToOmitPrefix()), call)
  }

  /// The same for a transaction that only reads.
  func begin(_ request: TxnRequest, _ call: ServerCall) throws(RPCStatus) {
    begin(
      .txn(request),
      try TxnComputation(
        store: store, request: request, header: status.header(), hiddenKeyBytes: call.agreeToOmitPrefix()), call
    )
  }

  private func begin(_ query: ReadQuery, _ computation: any SlicedReply, _ call: ServerCall) {
    let sender = RangeSender(query, computation, call, accounting, store, loop)
    call.state = sender
    let rows = computation.heldRows
    if rows > 0, reservedRows > 0, reservedRows + rows > Limits.Range.sortedRows {
      return waiting.append((sender, rows))
    }
    reserve(rows, sender)
  }

  private func reserve(_ rows: Int, _ sender: RangeSender) {
    sender.reservedRows = rows
    reservedRows += rows
    resume(sender)
  }

  /// The sender can do its next step.
  package func resume(_ sender: any ResponseSender) {
    guard !sender.isQueued else { return }
    sender.isQueued = true
    queue.append(sender)
    loop.post {}
  }

  /// Its client has gone.
  func cancel(_ sender: RangeSender) {
    let count = waiting.count
    waiting.removeAll { $0.sender === sender }
    if waiting.count < count { return }
    // The next step finds the call finished and returns the reserved rows.
    resume(sender)
  }

  /// Does the steps of one turn, round robin.
  package func step() {
    guard !queue.isEmpty else { return }
    let end = loop.clock + Limits.Range.slicedTimePerTurn
    var index = 0
    repeat {
      let sender = queue[index]
      index += 1
      switch sender.step() {
      case .ready: queue.append(sender)
      case .blocked: sender.isQueued = false
      case .waiting(let wait):
        // It still counts as queued, so only the end of the wait resumes it.
        wait.whenOver { [weak self] in
          sender.isQueued = false
          self?.resume(sender)
        }
      case .done: release(sender)
      }
    } while index < queue.count && loop.clock < end
    queue.removeSubrange(..<index)
    if !queue.isEmpty { loop.post {} }
  }

  private func release(_ sender: any ResponseSender) {
    sender.isQueued = false
    reservedRows -= sender.reservedRows
    guard sender.reservedRows > 0 else { return }
    while let next = waiting.first, reservedRows == 0 || reservedRows + next.rows <= Limits.Range.sortedRows {
      waiting.removeFirst()
      reserve(next.rows, next.sender)
    }
  }
}
