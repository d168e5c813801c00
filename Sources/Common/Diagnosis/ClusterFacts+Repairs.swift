import EtcdBase

// Damage that a member has mended, and differences that none can mend.

extension ClusterFacts {
  func repair(of member: Member) -> Finding? {
    guard let repair: RepairFacts = member.facts?.repair, let now: TimeSpan = member.facts?.clock,
      now.seconds - repair.time.seconds < Threshold.recentRepair.seconds
    else { return nil }
    let time: String = CivilTime(unixSeconds: Int(repair.time.seconds)).text(decimals: 0)
    let source: String = repair.source.isEmpty ? "" : " with the state of \(repair.source)"
    let earlier: String = repair.count > 1 ? ". It has repaired itself \(repair.count) times" : ""
    let text: String = "repaired itself at \(time)\(source): \(repair.reason)\(earlier)"
    if repair.directory.isEmpty {
      return Finding(
        .warning, .repair, member: member.title, text,
        remedy: Finding.Step(
          "its copy was intact, so the cause is probably a bug. Keep the quarantined copy, and report it"))
    }
    return Finding(
      .warning, .repair, member: member.title, text,
      remedy: Self.onMachine(
        of: member, "check the disk of \(repair.directory) for errors",
        run: "journalctl -k -p warning"),
      replacement(of: member, "to move it to another disk or machine"))
  }

  /// All members with data see the same difference, so one text is enough.
  func difference() -> Finding? {
    replies.lazy.compactMap(\.facts.difference).first.map { text in
      Finding(
        .warning, .hash, text,
        remedy: Finding.Step(
          "use a backup to determine which member is correct, and replace the others. The next compaction compares them again"
        ))
    }
  }
}
