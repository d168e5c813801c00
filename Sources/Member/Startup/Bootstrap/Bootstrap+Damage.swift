import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdPeers
import EtcdRecovery
import EtcdStartPlan
import EtcdStateMachine
import EtcdWAL
import EtcdWire

// Damage that a start finds in the WAL or in the store, and what `--force-new-cluster` accepts of it.

extension Bootstrap {
  var renderer: Renderer { Renderer(settings) }

  /// Opens the WAL, unless it has lost entries. A member applies an entry only after its own WAL has made it durable, so a store that is
  /// ahead of the WAL proves a loss.
  func openLog(at position: SnapshotMetadata, isForced: Bool) throws -> (WAL, WALContents) {
    let applied: UInt64 = engine.lastApplied(path: storePath).index
    do throws(WALError) {
      return try WAL.open(
        disk, in: directory.wal, at: WALSnapshot(index: position.index, term: position.term),
        reaching: isForced ? nil : applied, options: walOptions)
    } catch {
      guard case .damaged(.lostRecords, _, _) = error else { throw error }
      // The index itself may be what is damaged.
      do throws(BackendError) { try engine.verify(path: storePath) } catch {
        throw BootstrapError.lostLog(
          "\(error). The log of member \(settings.name) in \(directory.wal) may have lost entries too")
      }
      let hint: String = forceHint(.forceWithStore)
      throw BootstrapError.lostLog(
        "\(error). The store of member \(settings.name) is intact"
          + (applied > 0 ? " and ends at index \(applied)" : "") + hint)
    }
  }

  /// A store that Go etcd wrote may be ahead of an intact log. In a cluster the leader sends the missing entries again. A single member would
  /// give their indexes to new writes and skip those as applied, so its store continues at the end of the log instead.
  func renumberIfAlone(
    _ store: any DurableStore, _ opened: OpenedLog, _ entries: [Entry], _ state: inout HardState
  ) throws {
    let end: UInt64 = entries.last?.index ?? opened.snapshot?.metadata.index ?? 0
    guard store.consistentIndex > end,
      try ForcedCluster.membership(of: opened.clusterID, opened.snapshot, entries).members.map(\.id) == [
        opened.id
      ]
    else { return }
    log(
      .warning,
      "the log in \(directory.wal) ends at index \(end), and the store at \(store.consistentIndex). This single member continues with the keys in its store"
    )
    store.renumber(consistentIndex: end)
    state.commit = max(state.commit, end)
  }

  /// Names the member in an error about its store, and the last resort.
  func explained(_ error: BackendError) -> any Error {
    guard case .damaged = error else { return error }
    return BootstrapError.lostData(
      "\(error). Member \(settings.name) does not start with it"
        + forceHint(.forceWithReadableData))
  }

  /// Only for a member that no other one can repair.
  private func forceHint(_ remedy: Remedy) -> String {
    guard !facts.hasRepairSource, facts.force == nil else { return "" }
    return ". " + renderer.advice(.when(.noOtherCopy, remedy))
  }

  /// `--force-new-cluster` declares this copy to be the only one. If the store does not open because of damage, it is replaced by what can
  /// still be read. A store in which only values are damaged opens, and goes on refusing them. True if the store was replaced.
  func salvageStore(
    of id: MemberID, in clusterID: ClusterID, _ snapshot: RaftSnapshot?, _ contents: WALContents
  )
    throws -> Bool
  {
    guard try engine.hasStore(at: storePath) else { return false }
    let reason: BackendError
    do throws(BackendError) {
      try engine.open(path: storePath, unsafeNoSync: settings.skipsSync, log: log) {}.close()
      return false
    } catch {
      guard case .damaged = error else { throw error }
      reason = error
    }
    // If the flag is refused afterwards, the damage would return to its cluster with valid checksums.
    let membership: ClusterMembership = try ForcedCluster.possibleMembership(
      of: clusterID, snapshot, ForcedCluster.skipping(pendingBump?.skipped ?? [], in: contents.entries),
      committed: contents.state.commit)
    guard !membership.isRemoved(id) else { throw reason }
    try refuseWhileOthersReply(membership.members.filter { $0.id != id }, clusterID)
    let salvage: Salvage = try engine.salvage(path: storePath)
    log(.error, "\(reason). --force-new-cluster goes on with what can be read. \(Self.losses(of: salvage))")
    return true
  }

  private static func losses(of salvage: Salvage) -> String {
    var sentences: [String] = []
    if !salvage.droppedRows.isEmpty {
      let named: String = salvage.droppedRows.prefix(Limits.Scrub.namedRows).map { "\($0.main)" }.joined(
        separator: ", ")
      sentences.append(
        "Rows that were dropped: \(salvage.droppedRows.count), among them those of revision \(named)")
    }
    if !salvage.unverifiedTables.isEmpty {
      sentences.append(
        "Entries of these tables may be missing, outdated or wrong: \(salvage.unverifiedTables.joined(separator: ", "))"
      )
    }
    return (sentences + ["The damaged file is kept as \(salvage.original)"]).joined(separator: ". ")
  }
}
