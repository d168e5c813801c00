import EtcdBase
import EtcdDisk
import EtcdOfflineCommands
import EtcdWire

/// What `undelete` found out about a key, or did with it. The raw values are those of `-w json`.
enum KeyFate: String, CaseIterable {
  // To be written.
  case gone, overwritten, recreated
  // Staying, by the plan.
  case createdAnew, keptOverwritten, leaseEnded, alreadyBack, lock
  // Results of writing.
  case written, changedMeanwhile, refused

  var isToBeWritten: Bool { self == .gone || self == .overwritten || self == .recreated }

  /// Compares a key's old pair with its present one. Nil if there is no difference.
  init?(old: KeyValue, present: KeyValue?, writesOverwritten: Bool) {
    guard let present else {
      self = .gone
      return
    }
    let isEqual: Bool = present.value == old.value && present.lease == old.lease
    if present.createRevision != old.createRevision {
      self = present.value == old.value ? .alreadyBack : .createdAnew
    } else if isEqual {
      return nil
    } else {
      self = writesOverwritten ? .overwritten : .keptOverwritten
    }
  }
}

/// The keys that differ from the old state, in order, with the values to write. Once it is made, no compaction can harm it.
///
/// A large plan lies in a file without a name, so that nothing is left behind however the command ends.
final class UndeletePlan {
  struct Step: Equatable {
    let fate: KeyFate
    /// What to put. Its `modRevision` is the one that the key must still have: 0 if it is gone.
    var pair: KeyValue
  }

  /// Of the old state.
  let revision: Int64
  /// The backup that the values came from; nil for the store's history.
  var backup: String?
  /// Lines for a person on how the old state was chosen.
  var notes: [String] = []
  /// The plan undoes the deletion at the next revision, and nothing else.
  var isOneDeletion: Bool = false
  /// The keys that earlier deletions have left missing, if the search has seen any.
  var earlier: (keys: MissingKeys.Earlier, isPartial: Bool)?
  /// The deletion may be the end of a series, but the changes up to this revision could not be read.
  var uncheckedRevision: Int64?
  /// Keys that the old state does not have. They are only counted.
  var createdCount: Int = 0
  private(set) var counts: [KeyFate: Int] = [:]
  private let memoryBytes: Int
  private var file: (any DiskFile)?
  /// The end of each part in the file.
  private var partEnds: [Int] = []
  /// The steps behind those of the file: a `RangeResponse`, with each fate's number in `version`.
  private var tail: Bytes = []

  init(revision: Int64, memoryBytes: Int = Limits.Undelete.planBytes) {
    self.revision = revision
    self.memoryBytes = memoryBytes
  }

  deinit { file?.close() }

  var writeCount: Int { counts.reduce(0) { $0 + ($1.key.isToBeWritten ? $1.value : 0) } }

  /// True if a key of the old state was deleted since, whatever became of it.
  var showsDeletion: Bool {
    [.gone, .recreated, .createdAnew, .leaseEnded, .alreadyBack, .lock].contains { counts[$0] != nil }
  }

  func add(_ step: Step) throws {
    counts[step.fate, default: 0] += 1
    var pair: KeyValue = step.pair
    pair.version = Int64(KeyFate.allCases.firstIndex(of: step.fate) ?? 0)
    tail += RangeResponse(kvs: [pair]).encoded()
    guard tail.count >= memoryBytes else { return }
    if file == nil {
      let directory: ScratchDirectory = try ScratchDirectory()
      file = try withExtendedLifetime(directory) { try SystemDisk().open(directory.path + "/plan", .create) }
    }
    let start: Int = partEnds.last ?? 0
    try file?.write(tail, at: start)
    partEnds.append(start + tail.count)
    tail.removeAll(keepingCapacity: true)
  }

  func forEach(_ visit: (Step) throws -> Void) throws {
    for (start, end) in zip([0] + partEnds, partEnds) {
      let part: Bytes = try file?.read(count: end - start, at: start) ?? []
      try Self.forEach(in: part, visit)
    }
    try Self.forEach(in: tail, visit)
  }

  private static func forEach(in part: Bytes, _ visit: (Step) throws -> Void) throws {
    for var pair in try RangeResponse(decoding: part).kvs {
      let fate: KeyFate = KeyFate.allCases[Int(exchange(&pair.version, with: 0))]
      try visit(Step(fate: fate, pair: pair))
    }
  }
}
