/// A backend that outlives the process: what its owner needs beside the reads and writes of the state machine.
///
/// A `StoreEngine` opens it. Everything is called on the loop thread.
package protocol DurableStore: Backend {
  /// Commits since the store was opened.
  var commits: UInt64 { get }
  /// Duration of the last commit. Nil before the first one.
  var lastCommitSeconds: Double? { get }
  /// Set while a commit waits for disk space. It is repeated until it succeeds, and writes collect behind it.
  var shortage: BackendError? { get }
  /// Number of open read transactions: the loop's own and those of frozen views.
  var openReaders: Int { get }

  /// Starts to rewrite the store densely, without blocking writes or commits. False if that is in progress already.
  /// The end is reported like that of a commit: after `reapCommit`, `takeDefragmentResult` returns the result.
  func beginDefragment() -> Bool
  var isDefragmenting: Bool { get }
  /// Result of the last defragmentation, returned once. Nil while it runs. A failure, such as a full disk, leaves the
  /// store unchanged.
  func takeDefragmentResult() -> Result<Void, BackendError>?

  /// What happens when a read meets a damaged row. False: it calls `damaged`, and the process ends or restarts. True: see `damagedReads`.
  /// A store that is opened with damaged values begins with true, any other with false.
  var isolatesDamage: Bool { get set }
  /// True if the store was opened from its row index, so that its values have not been verified yet.
  var hasSkippedValues: Bool { get }
  /// Damage that was found since the last call, on any thread: at the start, by a read, or by a copy. Nil if there was none.
  func takeDamage() -> String?

  /// As `commitAndWait`, but throws on a full disk instead of waiting for space. For tools, which must then close the store.
  func commitUnlessFull() throws(BackendError)
  /// Sets the index after the log was numbered anew. It may fall. Durable when it returns.
  func renumber(consistentIndex: UInt64)
  /// Makes everything durable and closes the store. Frozen views stay readable. With a full disk it does not wait for
  /// space: the log has the missing writes. The store must not be used afterwards.
  func close()
}

extension DurableStore {
  // Without a file there is no damage.
  package var isolatesDamage: Bool {
    get { false }
    set {}
  }
  package var hasSkippedValues: Bool { false }
  package func takeDamage() -> String? { nil }
  package func commitUnlessFull() throws(BackendError) { commitAndWait() }
}
