import EtcdBase
import EtcdWire

/// The role of a member in its term.
package enum Role: Equatable, Sendable {
  case follower, candidate, leader, preCandidate
}

/// The leader and this member's role. Not stored.
package struct SoftState: Equatable, Sendable {
  /// The leader's id, 0 while none is known.
  package var lead: UInt64
  package var role: Role
}

/// The response to a read request. The read is linearizable when everything through `index` is applied.
package struct ReadState: Equatable, Sendable {
  package var index: UInt64
  /// The context of the request.
  package var context: Bytes
  /// Set only for a request with a question: see `Node.readIndex`.
  package var attachment: Attachment?

  package enum Attachment: Equatable, Sendable {
    /// On the leader. The owner sends the answer, unless the question is its own.
    case question(Bytes, from: UInt64)
    /// On the follower that has asked.
    case answer(Bytes)
  }

  package init(index: UInt64, context: Bytes, attachment: Attachment? = nil) {
    self.index = index
    self.context = context
    self.attachment = attachment
  }
}

/// What the owner must do now. Nothing may be left out, and the order matters.
///
/// With `Node.Config.writing == .behind`, which members use:
///
/// 1. **Write** `entries`, then `hardState`, as one batch behind the batches before it. If there is a `snapshot`, it
///    goes to disk first: its file, then its record in the log. Sync if `mustSync`. Call `stable(through: batch)`
///    when the batch is durable. Many batches may be in progress. They become durable in order, and one call may
///    report several. A `Ready` with `batch == nil` has nothing to write.
/// 2. **Send** `messages` at once, without waiting for the write. The node holds back the messages that must wait for
///    a write, and returns them in a later `ready()`, after `stable(through:)`. A `snap` message carries the store's
///    snapshot. The owner should replace it with the newest applied state (index, term, members and data of the same
///    entry), since the stored one may be older than the membership of its receiver. Every `snap` message needs a
///    `reportSnapshot`.
/// 3. **Apply** `committed` in order. Call `applyConfigChange` for each membership change, and report progress with
///    `applied(through:)`. The entries are durable here already. So the state machine never runs ahead of this
///    member's log, and a cluster of one never acknowledges what a crash could undo.
/// 4. **Install** `snapshot` in the state machine after its batch is durable, and report it with `applied(through:)`.
///    Until then no other entries are returned for applying.
/// 5. **Reply** to `readStates` when the applied index has reached theirs.
///
/// With `.withReady`, as Go's `RawNode`, for transcripts and simple owners: write, sync, send, apply, then call
/// `applied` and `stable` before the next `ready()`. Only a leader's messages may leave before the write, and a single voter
/// must write before it applies. As etcd 3.4: raft/node.go, Ready.
package struct Ready: Sendable {
  /// Set if leader or role changed since the last `Ready`.
  package var softState: SoftState?
  /// Set if term, vote or commit index changed since the last `Ready`.
  package var hardState: HardState?
  package var readStates: [ReadState] = []
  /// Entries to write. If the disk already has the first one's index, they replace it and everything behind it.
  package var entries: [Entry] = []
  /// A snapshot to make durable and then install.
  package var snapshot: RaftSnapshot?
  /// Entries to apply.
  package var committed: [Entry] = []
  package var messages: [RaftMessage] = []
  /// The write must be synced. False if only the commit index changed, which may be lost in a crash.
  package var mustSync = false
  /// Number of this write, rising by one. Nil if there is nothing to write.
  package var batch: UInt64?

  package init() {}

  var isEmpty: Bool {
    batch == nil && softState == nil && readStates.isEmpty && committed.isEmpty && messages.isEmpty
  }
}

extension RaftSnapshot {
  package var isEmpty: Bool { metadata.index == 0 }
}
