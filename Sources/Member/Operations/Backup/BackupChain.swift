import EtcdBase

/// What one member wrote while it had one data directory. Its entries are numbered through, so it can be restored without the
/// backups of other members.
package struct BackupChain: Sendable {
  /// `CLUSTER/MEMBER/START`, below the directory or bucket that was listed.
  package var path: String
  /// Ascending by index.
  package private(set) var snapshots: [BackupFile]
  package private(set) var entries: [BackupFile] = []
  /// Parts of a merged file that are not removed yet. They are not in `entries`.
  private(set) var superseded: [BackupFile] = []
  /// Empty while the history is unknown. More than one only if two clones of a data directory labeled the folder at the same time.
  package internal(set) var labels: Set<BackupLabel>
  /// Ascending by index and time.
  package internal(set) var checkpoints: [BackupCheckpoint]

  package init(
    path: String, _ files: [BackupFile], labels: Set<BackupLabel> = [], checkpoints: [BackupCheckpoint] = []
  ) {
    self.checkpoints = checkpoints.sorted()
    self.path = path
    self.labels = labels
    snapshots = files.filter(\.isSnapshot).sorted { ($0.last, $0.through) < ($1.last, $1.through) }
    // A merged file comes before its parts.
    for file in files.filter({ !$0.isSnapshot }).sorted(by: { ($0.first, $1.last) < ($1.first, $0.last) }) {
      if entries.last?.contains(file) == true { superseded.append(file) } else { entries.append(file) }
    }
  }

  package var isEmpty: Bool { snapshots.isEmpty && entries.isEmpty }
  package var files: [BackupFile] { snapshots + entries + superseded }
  package var through: BackupTime? { files.map(\.through).max() }
  /// The member had reached this revision, whether or not it can be restored.
  package var highestRevision: Int64 { (files.map(\.revision) + checkpoints.map(\.revision)).max() ?? 0 }
  /// Nil if the history is unknown.
  package var label: BackupLabel? { labels.count == 1 ? labels.first : nil }
  /// The ID of the key that encrypts the files, as the name of the folder gives it.
  package var keyID: String? { BackupKey.id(ofFolder: path) }
  /// The folders above the chain's own. Empty if the listing began below them.
  package var cluster: String { String(path.split(separator: "/").dropLast(2).last ?? "") }
  package var member: String { String(path.split(separator: "/").dropLast().last ?? "") }

  /// When the member began this chain: the time in the folder's name, or else that of the oldest snapshot.
  var start: BackupTime? {
    path.split(separator: "/").last.flatMap { BackupTime(name: $0.prefix { $0 != "-" }) }
      ?? snapshots.map(\.through).min()
  }

  /// From the first to the last time in any name.
  package var period: ClosedRange<BackupTime>? {
    let times: [BackupTime] = files.flatMap { [$0.from, $0.through] } + checkpoints.map(\.time)
    return times.min().map { $0...(times.max() ?? $0) }
  }

  /// Whether each chain was still being written after the other one had begun.
  func overlaps(_ other: BackupChain) -> Bool {
    guard let start, let through, let otherStart = other.start, let otherEnd = other.through else {
      return false
    }
    return start < otherEnd && otherStart < through
  }

  func filter(_ isKept: (BackupFile) -> Bool) -> BackupChain {
    BackupChain(path: path, files.filter(isKept), labels: labels, checkpoints: checkpoints)
  }

  /// Mostly the newest one: then nothing is sorted, since a chain may have tens of thousands of files.
  package mutating func add(_ file: BackupFile) {
    if !file.isSnapshot, file.first > entries.last?.last ?? 0 { return entries.append(file) }
    self = BackupChain(
      path: path, files.filter { $0 != file } + [file], labels: labels, checkpoints: checkpoints)
  }

  package mutating func remove(_ removed: Set<BackupFile>) {
    self = filter { !removed.contains($0) }
  }

  /// The folder of a member: no other member has the same, and no part of it is special in a path or a URL.
  package static func folder(cluster: ClusterID, member: String) -> String {
    "\(cluster.hex)/\(folder(member: member))"
  }

  package static func folder(member: String) -> String {
    let name = PercentEncoding.component(member.utf8).replacing("%", with: "~")
    return name.allSatisfy { $0 == "." } ? name.replacing(".", with: "~2E") : name
  }

  /// Sorts listed paths into chains. Files that belong to no backup are left out.
  package static func chains(of paths: some Sequence<String>) -> [BackupChain] {
    var found: [String: [BackupFile]] = [:]
    var labels: [String: Set<BackupLabel>] = [:]
    var checkpoints: [String: [BackupCheckpoint]] = [:]
    for path in paths {
      let parts = path.split(separator: "/")
      guard let name = parts.last else { continue }
      let folder: String = parts.dropLast().joined(separator: "/")
      if let file = BackupFile(name: name) {
        found[folder, default: []].append(file)
      } else if let label = BackupLabel(name: name) {
        labels[folder, default: []].insert(label)
      } else if let checkpoint = BackupCheckpoint(name: name) {
        checkpoints[folder, default: []].append(checkpoint)
      }
    }
    return Set(found.keys).union(labels.keys).sorted().map {
      BackupChain(path: $0, found[$0] ?? [], labels: labels[$0] ?? [], checkpoints: checkpoints[$0] ?? [])
    }
  }

  // MARK: Moments

  /// The files that continue the log behind `index` without a gap.
  package func continuation(of index: UInt64) -> [BackupFile] {
    var found: [BackupFile] = []
    var last = index
    for file in entries where file.last > last {
      if file.first > last + 1 { break }
      found.append(file)
      last = file.last
    }
    return found
  }

  /// The files that restore the newest state: a snapshot and the entries behind it. Empty without a snapshot.
  package var newestState: [BackupFile] { snapshots.last.map { [$0] + continuation(of: $0.last) } ?? [] }

  /// Times between which every moment can be restored. What lies between two of them is lost.
  package var spans: [ClosedRange<BackupTime>] { stretches.map(\.times) }

  /// What lies between the spans: the last entry and time before each gap, and the first ones after it.
  package var gaps: [(entries: ClosedRange<UInt64>, times: ClosedRange<BackupTime>)] {
    let all: [Stretch] = stretches
    return zip(all, all.dropFirst()).map { ($0.last...$1.first, $0.times.upperBound...$1.times.lowerBound) }
  }

  /// Entries that are missing after the newest snapshot, with a description. Nothing after them can be restored from this folder.
  package func finalGap(checkpoint: BackupCheckpoint?) -> (entries: ClosedRange<UInt64>, text: String)? {
    let reached = max(entries.last?.last ?? 0, checkpoint?.index ?? 0)
    guard let end = newestState.last, reached > end.last else { return nil }
    let text =
      "entries are missing after revision \(end.revision): the member had written up to entry \(reached), "
      + "but a restore reaches only entry \(end.last)"
    return (end.last...reached, text)
  }

  private typealias Stretch = (first: UInt64, last: UInt64, times: ClosedRange<BackupTime>)

  private var stretches: [Stretch] {
    var found: [Stretch] = []
    for snapshot in snapshots {
      let newest: BackupFile = continuation(of: snapshot.last).last ?? snapshot
      let end = max(snapshot.through, newest.through)
      // Nothing changed between the last known entry and a snapshot at the same place.
      if let (first, last, times) = found.last, snapshot.last <= last || times.upperBound >= snapshot.through {
        found[found.count - 1] = (first, max(last, newest.last), times.lowerBound...max(times.upperBound, end))
      } else {
        found.append((snapshot.last, newest.last, snapshot.through...end))
      }
    }
    return found
  }

  /// A new snapshot is due: there is none, entries are missing behind the newest, or it is older than `interval` and something has
  /// changed since.
  package func needsSnapshot(now: BackupTime, interval: TimeSpan) -> Bool {
    guard let newest = snapshots.last else { return true }
    guard let end = entries.last?.last, end > newest.last else { return false }
    return continuation(of: newest.last).last?.last != end || newest.through + interval <= now
  }

  // MARK: Retention

  /// The files that no moment from `oldest` on needs. The newest snapshot that is not younger stays, with everything behind it.
  package func unneeded(since oldest: BackupTime) -> [BackupFile] {
    guard let base = snapshots.last(where: { $0.through <= oldest }) else { return [] }
    return snapshots.filter { $0.last < base.last } + (superseded + entries).filter { $0.last <= base.last }
  }

  // MARK: Merging

  /// Groups of files that can each become one file. A group ends at a snapshot, so that retention can remove it as a whole and nothing is
  /// written a third time. It also ends where the member was not part of the cluster, since a name cannot tell that.
  ///
  /// - Parameter size: in bytes. Nil for a file that must stay as it is.
  func mergeable(size: (BackupFile) -> Int64?) -> [[BackupFile]] {
    var groups: [[BackupFile]] = []
    var later: ArraySlice<BackupFile> = snapshots[...]
    var room: Int64 = 0
    for file in entries {
      later = later.drop { $0.last < file.last }
      if later.isEmpty { break }
      guard let bytes: Int64 = size(file), (0...Limits.Backup.mergedBytes).contains(bytes) else { continue }
      if let previous: BackupFile = groups.last?.last, previous.last == file.first &- 1,
        previous.through == file.from,
        bytes <= room, snapshots[..<later.startIndex].last?.last ?? 0 < previous.last
      {
        groups[groups.count - 1].append(file)
        room -= bytes
      } else {
        groups.append([file])
        room = Limits.Backup.mergedBytes - bytes
      }
    }
    return groups.filter { $0.count > 1 }
  }
}
