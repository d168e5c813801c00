import Base

// Damage that a member has mended, and differences that none can mend.

extension ClusterFacts {
  func repair(of member: Member) -> Finding? {
    guard let repair: RepairFacts = member.facts?.repair, let now: TimeSpan = member.facts?.clock,
      now.seconds - repair.time.seconds < Threshold.recentRepair.seconds
    else { return nil }
    let time: String = CivilTime(unixSeconds: Int(repair.time.seconds)).text(decimals: 0)
    let source: String = repair.source.isEmpty ? "" : " with the state of \(repair.source)"
    let earlier: String = repair.count > 1 ? ". That was its repair number \(repair.count)" : ""
    return Finding(
      .warning, .repair, member: member.title,
      "repaired itself at \(time)\(source): \(repair.reason)\(earlier)",
      remedy: Self.onMachine(
        of: member, "distrust the disk of \(repair.directory), and look for its errors",
        run: "journalctl -k -p warning"),
      replacement(of: member, "to move it to another disk or machine"))
  }

  /// All members with data see the same difference, so one text is enough.
  func difference() -> Finding? {
    replies.lazy.compactMap(\.facts.difference).first.map { text in
      Finding(
        .warning, .hash, text,
        remedy: Finding.Step(
          "compare with a backup which member is right, and replace the others. The next compaction compares them again"
        ))
    }
  }
}
