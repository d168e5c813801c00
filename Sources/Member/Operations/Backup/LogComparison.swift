import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWAL
import EtcdWire

/// Tells from their entries whether two folders hold the same log.
///
/// A timeline forks when the volumes of a majority are rolled back. Both forks then use the same indexes, terms and revisions for different
/// entries, so neither labels nor file names prove anything. A request has a unique ID, however: two logs that have the same request at the
/// same index are equal up to there. The empty entry of a new leader can be equal in both forks, so it counts only together with the entry
/// before it.
///
/// Example: both logs have entries 1 to 5, and the member restarts in each fork. Entry 6 is empty and has term 3 in both, and entry 7
/// differs. The logs are shared through 6. If only entry 6 can be read, nothing is proven.
package final class LogComparison {
  private enum Verdict: Equatable {
    case same(through: UInt64)
    case different
    case unknown
  }

  private struct Fingerprint: Equatable {
    let hash: Int
    let isRequest: Bool
  }

  private let chains: [String: BackupChain]
  private let reader: BackupReader
  private let local: String
  /// The file that was read last in each of the two folders that are being compared.
  private var cache: [String: (file: BackupFile, entries: [Fingerprint])] = [:]
  /// For each pair of folders, the verdict on the newest entries that both have.
  private var verdicts: [Set<String>: Verdict] = [:]
  private var forks: [Set<String>: UInt64] = [:]

  /// - Parameter scratch: a directory for temporary files.
  package init(_ chains: [BackupChain], _ reader: BackupReader, scratch: String) {
    self.chains = Dictionary(chains.map { ($0.path, $0) }, uniquingKeysWith: { first, _ in first })
    self.reader = reader
    local = scratch + "/compared.log"
  }

  /// True only on proof that both folders have the same log up to this entry.
  package func isShared(_ one: String, _ other: String, through index: UInt64) -> Bool {
    if one == other { return true }
    if case .same(let last) = verdict(one, other) { return index <= last }
    return fork(one, other).map { index <= $0 } ?? false
  }

  /// If the logs contradict each other, the last entry that is proven to be shared, or 0. Nil if no contradiction can be read.
  package func fork(_ one: String, _ other: String) -> UInt64? {
    guard one != other, verdict(one, other) == .different else { return nil }
    if let known: UInt64 = forks[[one, other]] { return known }
    var (low, high, shared): (UInt64, UInt64, UInt64) = (0, chains[one]?.entries.last?.last ?? 0, 0)
    while high - low > 1 {
      let middle: UInt64 = low + (high - low) / 2
      switch compare(one, other, through: middle) {
      case .different: high = middle
      case .same(let last): (low, shared) = (middle, last)
      case .unknown: low = middle
      }
    }
    forks[[one, other]] = shared
    return shared
  }

  /// The chains without what they have written after forking from the log of `folder`.
  func withoutForks(_ all: [BackupChain], of folder: String) -> [BackupChain] {
    all.map { chain in
      guard let shared: UInt64 = fork(folder, chain.path) else { return chain }
      return BackupChain(path: chain.path, chain.files.filter { $0.last <= shared }, labels: chain.labels)
    }
  }

  private func verdict(_ one: String, _ other: String) -> Verdict {
    let found: Verdict = verdicts[[one, other]] ?? compare(one, other, through: .max)
    verdicts[[one, other]] = found
    return found
  }

  /// Goes back from `limit` to the first difference or common request. That usually takes one file of each folder.
  private func compare(_ one: String, _ other: String, through limit: UInt64) -> Verdict {
    cache = cache.filter { $0.key == one || $0.key == other }
    var (left, right): ([BackupFile], [BackupFile]) = (chains[one]?.entries ?? [], chains[other]?.entries ?? [])
    var equal: ClosedRange<UInt64>?
    var unreadable: Int = 0
    while let a: BackupFile = left.last, let b: BackupFile = right.last, unreadable < Limits.Backup.damagedFiles
    {
      if a.first >= b.first { left.removeLast() } else { right.removeLast() }
      let first: UInt64 = max(a.first, b.first)
      guard first <= min(a.last, b.last, limit) else { continue }
      let ours: ArraySlice<Fingerprint> = entries(of: a, in: one).dropFirst(Int(clamping: first - a.first))
      let theirs: ArraySlice<Fingerprint> = entries(of: b, in: other).dropFirst(Int(clamping: first - b.first))
      if ours.isEmpty || theirs.isEmpty { unreadable += 1 }
      for offset in (0..<min(ours.count, theirs.count)).reversed() where first + UInt64(offset) <= limit {
        let (index, entry): (UInt64, Fingerprint) = (first + UInt64(offset), ours[ours.startIndex + offset])
        guard entry == theirs[theirs.startIndex + offset] else { return .different }
        let last: UInt64 =
          equal.flatMap { $0.lowerBound > index && $0.lowerBound - 1 == index ? $0.upperBound : nil } ?? index
        if entry.isRequest { return .same(through: last) }
        equal = index...last
      }
    }
    return .unknown
  }

  /// The entries from the start of a file up to its end, or up to the first damage.
  private func entries(of file: BackupFile, in folder: String) -> [Fingerprint] {
    if let known = cache[folder], known.file == file { return known.entries }
    var found: [Fingerprint] = []
    defer { try? localDisk.value.remove(local) }
    if (try? reader.copy(file, in: folder, to: local)) != nil,
      let source: any DiskFile = try? localDisk.value.open(local, .read)
    {
      defer { source.close() }
      let log: AppliedLogReader = AppliedLogReader(source)
      while let record: AppliedLogReader.Record = try? log.next() {
        // A merged file may have replaced this one.
        guard case .entry(let entry) = record, entry.index >= file.first else { continue }
        guard entry.index <= file.last, entry.index - file.first == UInt64(found.count) else { break }
        found.append(Self.fingerprint(entry))
      }
    }
    cache[folder] = (file, found)
    return found
  }

  private static func fingerprint(_ entry: Entry) -> Fingerprint {
    var data: Bytes = entry.data ?? []
    // Each member salts the clear passwords of Go etcd 3.4 itself, so its copy of such a request differs in the hash.
    if entry.type == .normal, var request = try? InternalRaftRequest(decoding: data) {
      switch request.body {
      case .authUserAdd?, .authUserChangePassword?:
        request.body = nil
        data = request.encoded()
      default: break
      }
    }
    var hasher = Hasher()
    hasher.combine(entry.term)
    data.withSpan { hasher.combine(bytes: $0) }
    return Fingerprint(hash: hasher.finalize(), isRequest: !data.isEmpty)
  }
}
