import EtcdBackup
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdMVCC
import EtcdStoreFiles
import EtcdTimes
import EtcdWAL

/// `backup verify`: reads every file, restores the newest state, and compares it with what the member has recorded.
final class BackupVerification {
  private let invocation: Invocation
  private let target: any BackupTarget
  private let chains: [BackupChain]
  private let progress: Progress = Progress(besideOutput: true)
  /// The newest checkpoint of each folder, if it is intact.
  private var checkpoints: [String: (file: BackupCheckpoint, hash: BackupCheckpoint.KeysHash?)] = [:]
  /// When the files were listed. The time that reading them takes does not count toward their age.
  private let now: BackupTime
  private var problems: Int = 0
  /// The faults about keys that have been shown, each with its folder. They tend to apply to all files there.
  private var keyFaults: Set<String> = []
  private var repeatedKeyFaults: Int = 0

  init(_ invocation: Invocation, _ target: any BackupTarget, _ objects: [BackupObject]) {
    self.invocation = invocation
    self.target = target
    now = BackupTime(roundingUp: invocation.loop.wallNanoseconds)
    chains = BackupChain.chains(of: objects.map(\.path))
  }

  func run() throws {
    do { try verify() } catch  where isLocalDiskFault(error) {
      progress.clear()
      throw BackupError(
        "the backups were not verified, because a temporary file cannot be used: \(error). Set TMPDIR to choose another directory"
      )
    }
  }

  private func verify() throws {
    if chains.allSatisfy(\.isEmpty) {
      throw BackupError(
        "there are no backups in \(target.text), so nothing can be restored: check the location")
    }
    // These come first, because a running member soon replaces them.
    for chain in chains { readCheckpoint(of: chain) }
    for chain in chains { try readFiles(of: chain) }
    let catalog: BackupCatalog = BackupCatalog(chains, in: target)
    for timeline in catalog.timelines { try compareLogs(of: timeline) { checkGaps(of: timeline, $0) } }
    for history in histories(in: catalog) {
      do { try restore(catalog.lineage(named: history)) } catch  where !isLocalDiskFault(error) {
        report("the newest state\(history.isEmpty ? "" : " of " + history) cannot be restored: \(error)")
      }
    }
    if repeatedKeyFaults > 0 {
      Output.line("further files that cannot be decrypted for the same reason: \(repeatedKeyFaults)")
    }
    guard problems > 0 else { return }
    throw Failure(.error, problems == 1 ? "1 problem was found" : "\(problems) problems were found")
  }

  private func report(_ problem: String) {
    progress.clear()
    Output.line(problem)
    problems += 1
  }

  private func report(_ error: any Error, of name: String, in chain: BackupChain) {
    if let error = error as? BackupError, error.kind == .key,
      !keyFaults.insert("\(chain.path) \(error)").inserted
    {
      return (problems, repeatedKeyFaults) = (problems + 1, repeatedKeyFaults + 1)
    }
    report("\(chain.path)/\(name): \((error as? WALError)?.fault ?? "\(error)")")
  }

  // MARK: Files

  private func readCheckpoint(of chain: BackupChain) {
    guard let newest: BackupCheckpoint = chain.checkpoints.last else { return }
    do throws(BackupError) {
      checkpoints[chain.path] = (newest, try newest.read(in: chain.path, of: target))
    } catch {
      report(error, of: newest.name, in: chain)
    }
  }

  private func readFiles(of chain: BackupChain) throws {
    let directory: ScratchDirectory = try ScratchDirectory()
    defer { withExtendedLifetime(directory) {} }
    let reader: BackupReader = BackupReader(target)
    let files: [BackupFile] = chain.files
    for (number, file) in files.enumerated() {
      progress.show(at: invocation.loop.clock) { "\(chain.path): \(number + 1) of \(files.count) files" }
      let local: String = directory.path + "/" + file.name
      defer { try? SystemDisk().remove(local) }
      do {
        guard let found: BackupFile = try reader.fetch(file, in: chain.path, to: local) else { continue }
        try Self.check(local, found, label: chain.label)
      } catch is BackupReader.Expired {
        continue
      } catch  where !isLocalDiskFault(error) { report(error, of: file.name, in: chain) }
    }
    for label in chain.labels {
      do throws(BackupError) { _ = try label.read(in: chain.path, of: target) } catch {
        report(error, of: label.name, in: chain)
      }
    }
    if chain.snapshots.isEmpty, !chain.isEmpty || checkpoints[chain.path] != nil {
      report("\(chain.path): there is no snapshot, so nothing can be restored from this folder")
    }
    progress.clear()
    Output.line("\(chain.path): \(files.count) files read")
  }

  private static func check(_ path: String, _ file: BackupFile, label: BackupLabel?) throws {
    if file.isSnapshot {
      let snapshot: SnapshotFile = try SnapshotFile(path: path)
      try snapshot.checkDigest()
      _ = try snapshot.status()
      return try snapshot.check(is: file, label: label)
    }
    let source: any DiskFile = try SystemDisk().open(path, .read)
    defer { source.close() }
    try file.checkLog(source)
  }

  /// A gap is a problem only if no other member covers it. A member that receives the leader's store skips entries by design.
  private func checkGaps(of timeline: BackupTimeline, _ logs: LogComparison) {
    for chain in timeline.chains {
      for (entries, text) in BackupRow.gaps(in: chain, checkpoint: checkpoints[chain.path]?.file) {
        guard timeline.covers(entries, of: chain, logs) else {
          report("\(chain.path): \(text)")
          continue
        }
        Output.line(
          "\(chain.path): other folders cover its gap from entry \(entries.lowerBound + 1) to \(entries.upperBound)"
        )
      }
    }
    timeline.gaps(logs).forEach(report)
  }

  private func compareLogs<Value>(of timeline: BackupTimeline, _ find: (LogComparison) -> Value) throws -> Value
  {
    let directory: ScratchDirectory = try ScratchDirectory()
    defer { withExtendedLifetime(directory) {} }
    return find(LogComparison(timeline.chains, BackupReader(target), scratch: directory.path))
  }

  // MARK: Restoring

  /// What a restore would choose. If it would refuse because there are several clusters, each of them.
  private func histories(in catalog: BackupCatalog) -> [String] {
    let wanted: String = invocation.flags.text("history")
    let systems: Set<String> = Set(catalog.timelines.map { $0.label?.system.hex ?? BackupTimeline.unknownName })
    guard wanted.isEmpty, systems.count > 1 else { return [wanted] }
    do throws(BackupError) { _ = try catalog.lineage() } catch {
      let text: String = "a restore without --history is refused: \(error)"
      // Clusters with different IDs may share a location by design: the folder of each one is unambiguous.
      let isSeparate: Bool = Dictionary(grouping: chains.filter { !$0.isEmpty }, by: \.cluster).values
        .allSatisfy {
          (try? BackupCatalog($0, in: target).lineage()) != nil
        }
      if isSeparate { Output.errorLine("Warning: \(text)") } else { report(text) }
      return systems.sorted()
    }
    return [wanted]
  }

  private func restore(_ lineage: BackupLineage) throws {
    for text in lineage.warnings { Output.errorLine("Warning: \(text)") }
    let timeline: BackupTimeline = try lineage.part(for: .newest).timeline
    let directory: ScratchDirectory = try ScratchDirectory()
    defer { withExtendedLifetime(directory) {} }
    var compared: (recorded: BackupCheckpoint.KeysHash, found: KVHash?)?
    let (replay, plan): (BackupReplay, RestorePlan) = try BackupReplay.run(
      .newest, of: timeline, from: target, in: directory.path,
      onState: { [checkpoints] folder, index, store in
        guard let recorded = checkpoints[folder]?.hash, recorded.index == index else { return }
        compared = (recorded, try? HashComputation(store: store, revision: recorded.revision).finish())
      }, report: { text in progress.show(at: invocation.loop.clock) { text } })
    let image: String = directory.path + "/restored.db"
    let revision: Int64 = try replay.finish(to: image, history: timeline.history)
    _ = try SnapshotFile(path: image).status()
    progress.clear()
    let time: BackupTime = newestTime(of: plan)
    Output.line("restored revision \(revision) from \(plan.path): the state of \(time.text)")
    if let (recorded, found) = compared {
      compare(recorded, found)
    } else {
      Output.line(
        "no hash of the keys is recorded for this state; only the checksums of its files were compared")
    }
    checkAge(time)
    for text in try compareLogs(of: timeline, { timeline.contradictions(of: plan, $0) }) {
      report("\(text). Move the folders of the abandoned state out of this location")
    }
  }

  private func compare(_ recorded: BackupCheckpoint.KeysHash, _ found: KVHash?) {
    let value: UInt32? = found.map { $0.contentHash ?? $0.hash }
    guard value == recorded.value, found?.compactRevision == recorded.compactRevision else {
      return report(
        "the restored keys differ from the member's: at revision \(recorded.revision) it recorded the hash \(recorded.value), "
          + "but the restore has \(value.map { "\($0)" } ?? "no such revision")")
    }
    Output.line(
      "the hash \(recorded.value) of the keys at revision \(recorded.revision) matches the recorded one")
  }

  /// The restored state stays current for as long as checkpoints show no later entry.
  private func newestTime(of plan: RestorePlan) -> BackupTime {
    let end: BackupFile = plan.borrowed.last?.file ?? plan.entries.last ?? plan.snapshot
    let folders: [String] = [plan.path] + plan.borrowed.map(\.folder)
    let times: [BackupTime] = Set(folders).compactMap { checkpoints[$0]?.file }.filter { $0.index <= end.last }
      .map(\.time)
    return times.reduce(end.through, max)
  }

  private func checkAge(_ time: BackupTime) {
    guard invocation.flags.isChanged("max-age") else { return }
    let allowed: TimeSpan = invocation.flags.duration("max-age")
    if time + allowed < now {
      let age: TimeSpan = .seconds((now.milliseconds - time.milliseconds) / 1_000)
      report("the newest state is \(GoDuration.text(age)) old, more than --max-age \(GoDuration.text(allowed))")
    } else if now + Limits.Backup.clockSlack < time {
      report("the age of the newest state is unknown, because its time is in the future: check the clocks")
    }
  }
}
