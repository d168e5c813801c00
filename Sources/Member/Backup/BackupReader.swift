import EtcdBase
import EtcdStorage
import EtcdWire

/// Reads backups while their members still write, merge and remove files.
package final class BackupReader {
  /// A file was removed after it was listed, because it is older than `--backup-retention`.
  package struct Expired: Error, CustomStringConvertible {
    package var description: String
  }

  private let target: any BackupTarget
  private let disk: SystemDisk = SystemDisk()
  /// The chain in which a file was missing, as listed then.
  private var relisted: BackupChain?
  /// The merged file that `fetch` returned last.
  private var replacement: (folder: String, file: BackupFile)?

  package init(_ target: any BackupTarget) { self.target = target }

  /// Copies a file to the local disk, or the merged file that has replaced it. Returns which, or nil if the caller already got it as
  /// part of the last one. Call it for the files of a chain in their order.
  ///
  /// - Parameter received: gets the bytes so far. If it throws, the copy ends with a `BackupError` of the same text.
  package func fetch(
    _ file: BackupFile, in folder: String, to local: String, _ received: (Int64) throws -> Void = { _ in }
  ) throws -> BackupFile? {
    if let replacement, replacement.folder == folder, replacement.file.contains(file) { return nil }
    let found: BackupFile = try copy(file, in: folder, to: local, received)
    if found != file { replacement = (folder, found) }
    return found
  }

  func copy(
    _ file: BackupFile, in folder: String, to local: String, _ received: (Int64) throws -> Void = { _ in }
  ) throws -> BackupFile {
    do { try target.copy("\(folder)/\(file.name)", to: local, on: disk, received) } catch {
      // The file is there, so another listing would explain nothing.
      guard (error as? BackupError)?.kind == .other else { throw error }
      if relisted?.path != folder || relisted?.files.contains(file) == true {
        guard let paths: [String] = try? target.list(folder).map(\.path) else { throw error }
        relisted = BackupChain.chains(of: paths).first { $0.path == folder } ?? BackupChain(path: folder, [])
      }
      if let whole: BackupFile = relisted?.entries.first(where: { $0 != file && $0.contains(file) }) {
        return try copy(whole, in: folder, to: local, received)
      }
      // Retention removes the oldest files. One behind a snapshot that is still there is lost.
      guard let relisted, !relisted.files.contains(file),
        relisted.snapshots.allSatisfy({ $0.last >= file.last })
      else { throw error }
      throw Expired(description: "\(target.text)/\(folder)/\(file.name) has just been removed: it was too old")
    }
    return file
  }

  // MARK: Moments

  /// How far a member had got by a time on its own clock.
  private struct Position {
    var path: String
    var times: ClosedRange<BackupTime>
    /// The last entry that it had applied.
    var index: UInt64
    /// The same `Limits.Backup.clockSlack` later. Nil unless it was part of the cluster then.
    var laterIndex: UInt64?

    /// This member was still behind the other one's position, later than a follower can be. Indexes begin anew after a restore, so only
    /// members that ran at the same time are compared.
    func contradicts(_ other: Position) -> Bool {
      times.overlaps(other.times) && laterIndex ?? .max < other.index
    }
  }

  /// Chooses the files for a moment. For a time, it reads where each member was then: a follower applies entries a little later than
  /// the leader, and a member whose clock is behind shows later changes at that time, so the others outvote it.
  ///
  /// - Parameters:
  ///   - chains: nil: all that the target has.
  ///   - scratch: a directory for temporary files.
  package func plan(_ moment: RestoreMoment, in chains: [BackupChain]? = nil, scratch: String) throws
    -> RestorePlan
  {
    let chains: [BackupChain] = try chains ?? BackupChain.chains(of: target.list("").map(\.path))
    var plan: RestorePlan = try RestorePlan(moment, in: chains)
    guard case .time(let time) = moment, chains.count > 1 else { return plan }
    let local: String = scratch + "/witness.log"
    defer { try? disk.remove(local) }
    let positions: [Position] = try chains.compactMap { try position(of: $0, at: time, local) }
    var warnings: [String] = []
    var outvoted: Set<String> = []
    for position in positions {
      let against: [String] = positions.filter { $0.contradicts(position) }.map(\.path)
      guard let other: String = against.first else { continue }
      let agreeing: Int = positions.count { $0.path != position.path && $0.laterIndex ?? 0 >= position.index }
      if against.count > agreeing + 1 { outvoted.insert(position.path) }
      if outvoted.contains(position.path) || warnings.isEmpty {
        warnings.append(
          "\(position.path) has changes at that time that \(other) has only later. A clock was wrong, or a member lagged. "
            + "To restore what one of them has, add its folder to --from")
      }
    }
    if !outvoted.isEmpty { plan = try RestorePlan(moment, in: chains.filter { !outvoted.contains($0.path) }) }
    if plan.disagreements.isEmpty || !outvoted.isEmpty { plan.disagreements += warnings }
    let witnesses: [String] = plan.witnesses.map { parentPath(of: $0) }
    plan.witnessed = positions.filter { witnesses.contains($0.path) }.map(\.index).max() ?? 0
    return plan
  }

  /// Nil if the chain begins after `time`.
  private func position(of chain: BackupChain, at time: Int64, _ local: String) throws -> Position? {
    guard let first: BackupTime = chain.snapshots.map(\.through).min(), first.nanoseconds <= time,
      let last: BackupTime = chain.through
    else { return nil }
    let later: Int64 = (TimeSpan(nanoseconds: time) + Limits.Backup.clockSlack).nanoseconds
    var index: UInt64 = chain.files.filter { $0.through.nanoseconds < time }.map(\.last).max() ?? 0
    var laterIndex: UInt64 = index
    var wall: Int64 = .min
    for file in chain.entries where file.through.nanoseconds >= time && wall <= later {
      // A member whose file cannot be read is no witness.
      do { _ = try copy(file, in: chain.path, to: local) } catch  where !(error is DiskError) { return nil }
      let source: any DiskFile = try disk.open(local, .read)
      defer { source.close() }
      let reader: AppliedLogReader = AppliedLogReader(source)
      // What is damaged is no evidence. The chain that is restored is checked when it is replayed.
      wall = .min
      while wall <= later, let record: AppliedLogReader.Record = try? reader.next() {
        switch record {
        case .mark(let mark): wall = mark.wall
        case .entry(let entry):
          laterIndex = max(laterIndex, entry.index)
          if wall <= time { index = max(index, entry.index) }
        }
      }
    }
    let isMember: Bool = chain.entries.contains { $0.covers(later) }
    // A member's first snapshot may come well after its first entries.
    let began: BackupTime = chain.files.map(\.from).min() ?? first
    return Position(
      path: chain.path, times: began...last, index: index, laterIndex: isMember ? laterIndex : nil)
  }
}
