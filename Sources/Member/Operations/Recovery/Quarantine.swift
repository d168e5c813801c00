import EtcdBase
import EtcdDisk

/// Keeps the files that a repair or a leader's snapshot replaces, under dated names, with a note that says how to get the data back.
///
/// Files are renamed where they are, to `NAME.TIME.broken`, because the log may be on another file system. The note is
/// `member/quarantine.TIME.txt`. It is written first, so no file is ever there without one.
package struct Quarantine {
  package enum Kind: String, Sendable {
    /// The member has verified that the copy is damaged, and the source was of the same history. Only these are ever removed.
    case damaged
    /// The copy was intact, or its store was, and may hold what no other has.
    case intact
    /// A leader's snapshot replaced the copy, and nothing showed that both were of the same history.
    case unverified
  }

  package struct Copy: Equatable, Sendable {
    /// In UTC: `20261227T101500Z`, with `-2` and so on if that is taken.
    package var stamp: String
    /// Nil if the note is missing or unreadable.
    package var kind: Kind?
    /// `History.name`; empty if it was unknown.
    package var history: String
    package var files: [String]
    package var bytes: Int
  }

  private let disk: any Disk
  private let directory: DataDirectory

  package init(_ disk: any Disk, _ directory: DataDirectory) {
    self.disk = disk
    self.directory = directory
  }

  package func notePath(_ stamp: String) -> String { directory.member + "/quarantine.\(stamp).txt" }
  package static func suffix(_ stamp: String) -> String { ".\(stamp).broken" }

  /// The copies that still have files, oldest first.
  package var copies: [Copy] {
    let paths = [directory.snap, directory.wal].flatMap { folder in
      ((try? disk.names(in: folder)) ?? []).map { folder + "/" + $0 }
    }
    return stamps.compactMap { stamp in
      let files = paths.filter { $0.hasSuffix(Self.suffix(stamp)) }
      guard !files.isEmpty else { return nil }
      let lines = String(utf8: (try? disk.contents(of: notePath(stamp))) ?? []).split(separator: "\n")
      func field(_ name: String) -> String {
        lines.first { $0.hasPrefix(name + ": ") }.map { String($0.dropFirst(name.count + 2)) } ?? ""
      }
      return Copy(
        stamp: stamp, kind: Kind(rawValue: field("kind")), history: field("history"), files: files,
        bytes: files.reduce(0) { $0 + ((try? disk.status(of: $1))?.size ?? 0) })
    }
  }

  private var stamps: [String] {
    ((try? disk.names(in: directory.member)) ?? []).filter {
      $0.hasPrefix("quarantine.") && $0.hasSuffix(".txt")
    }
    .map { String($0.dropFirst("quarantine.".count).dropLast(".txt".count)) }.sorted()
  }

  /// Whether another copy of this kind may be added. Such copies are never removed, so the bound is kept by not adding one.
  package func hasRoom(for kind: Kind) -> Bool {
    let kept = copies.filter { $0.kind == kind }
    return kept.count < Limits.History.quarantinedCopies
      && kept.reduce(0) { $0 + $1.bytes } <= Limits.History.quarantinedBytes
  }

  /// Writes the note for a new copy, and moves the store there if there is one. Returns the stamp, for further files.
  package func admitStore(_ kind: Kind, reason: String, history: History?, unixSeconds: Int64) throws(DiskError)
    -> String
  {
    let time = CivilTime(unixSeconds: Int(unixSeconds)).text(decimals: 0).filter { $0 != "-" && $0 != ":" }
    let taken = stamps
    var (stamp, number) = (time, 1)
    while taken.contains(stamp) {
      number += 1
      stamp = "\(time)-\(number)"
    }
    let note = """
      kind: \(kind.rawValue)
      history: \(history?.name ?? "")
      reason: \(reason.map { $0 == "\n" ? " " : String($0) }.joined())

      The files named *\(Self.suffix(stamp)) in \(directory.snap) and \(directory.wal) were this member's data.
      To read their keys, or to go on with them, restore them as a new cluster:

        \(restoreCommand(stamp))

      If you do not need them, remove them and this note, or use `etcdctl cluster set-aside`.

      """
    try disk.write(note.bytes, to: notePath(stamp))
    try disk.syncDirectory(directory.member)
    if try disk.exists(storePath) { try disk.rename(storePath, to: storePath + Self.suffix(stamp)) }
    try disk.syncDirectory(directory.snap)
    return stamp
  }

  /// Keeps the store that a leader's snapshot is about to replace.
  package func keepUnverifiedStore(history: History?, unixSeconds: Int64, log: Log) throws(DiskError) {
    let reason = "a leader's snapshot replaced this store, and nothing showed that both are of the same history"
    let stamp = try admitStore(.unverified, reason: reason, history: history, unixSeconds: unixSeconds)
    log(
      .notice,
      "\(reason), as is usual beside Go etcd. The old store is kept: see \(notePath(stamp))"
    )
  }

  private var storePath: String { directory.snap + "/db" }

  package func restoreCommand(_ stamp: String) -> String { Self.salvageCommand(storePath + Self.suffix(stamp)) }

  package static func salvageCommand(_ store: String) -> String {
    "etcdutl snapshot restore \(shellQuoted(store)) --salvage --bump-revision 0 --data-dir recovered.etcd"
  }

  /// Removes the oldest damaged copies of this history that exceed the bounds, but never the one named `newest`. Returns their stamps.
  package func prune(keeping newest: String, of history: History) throws(DiskError) -> [String] {
    let all = copies
    var older = all.filter { $0.kind == .damaged && $0.history == history.name && $0.stamp != newest }
    var removed: [String] = []
    while older.count >= Limits.History.quarantinedCopies
      || older.reduce(0, { $0 + $1.bytes }) > Limits.History.quarantinedBytes
    {
      let oldest = older.removeFirst()
      invariant(
        oldest.kind == .damaged && oldest.history == history.name && oldest.stamp != newest,
        "the quarantine removes a copy that may be the only one of its data")
      for file in oldest.files { try disk.remove(file) }
      removed.append(oldest.stamp)
    }
    // Notes without files are left by crashes, and by operators who removed the files.
    for stamp in stamps
    where stamp != newest && (removed.contains(stamp) || !all.contains { $0.stamp == stamp }) {
      try disk.remove(notePath(stamp))
    }
    return removed
  }
}
