import EtcdBase
import EtcdPlatform
import Synchronization

/// Shows another thread for how long a call to the target has made no progress. A share that hangs blocks its caller without an error.
final class TargetActivity: Sendable {
  /// Monotonic time of the last progress. Zero while no call is under way.
  private let last: Atomic<Int64> = Atomic(0)

  func advance() { last.store(System.now.nanoseconds, ordering: .relaxed) }
  func rest() { last.store(0, ordering: .relaxed) }

  var silence: TimeSpan {
    let time: Int64 = last.load(ordering: .relaxed)
    return time == 0 ? .zero : TimeSpan(nanoseconds: System.now.nanoseconds - time)
  }
}

/// Reports the progress of all calls to a `TargetActivity`.
final class ObservedTarget: BackupTarget {
  private let target: any BackupTarget
  private let activity: TargetActivity
  /// False for an object store, which may take minutes for one request of a multipart upload. Those requests have their own timeouts.
  private let observesSnapshots: Bool

  init(_ target: any BackupTarget, _ activity: TargetActivity, observesSnapshots: Bool) {
    self.target = target
    self.activity = activity
    self.observesSnapshots = observesSnapshots
  }

  var text: String { target.text }

  func scan(_ folder: String) throws(BackupError) -> [BackupObject] { try observed(target.scan(folder)) }
  func remove(_ path: String) throws(BackupError) { try observed(target.remove(path)) }
  func discardUnfinished(in folder: String) { try? observed(target.discardUnfinished(in: folder)) }

  func write(_ path: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError) {
    if !observesSnapshots, path.hasSuffix(".db") { return try target.write(path, next) }
    activity.advance()
    defer { activity.rest() }
    try target.write(path) { () throws(BackupError) in
      activity.rest()
      defer { activity.advance() }
      return try next()
    }
  }

  func read(_ path: String, _ receive: (ByteSpan) throws(BackupError) -> Void) throws(BackupError) {
    activity.advance()
    defer { activity.rest() }
    try target.read(path) { piece throws(BackupError) in
      try receive(piece)
      // Afterwards, because `receive` may have made a call of its own, whose end has reset the activity.
      activity.advance()
    }
  }

  private func observed<Value>(_ call: @autoclosure () throws(BackupError) -> Value) throws(BackupError)
    -> Value
  {
    activity.advance()
    defer { activity.rest() }
    return try call()
  }
}
