import EtcdBase

// Damage that a member has mended, and differences that none can mend.

extension ClusterFacts {
  func repair(of member: Member) -> Symptom? {
    guard let repair: RepairFacts = member.facts?.repair, let now: TimeSpan = member.facts?.clock,
      now.seconds - repair.time.seconds < Threshold.recentRepair.seconds
    else { return nil }
    if repair.directory.isEmpty { return member.symptom(.repaired(repair), .reportBug) }
    return member.symptom(
      .repaired(repair), .inspectDisk(directory: repair.directory),
      replacement(of: member).map { .when(.diskIsUnreliable, $0) })
  }

  /// All members with data see the same difference, so one text is enough.
  func difference() -> Symptom? {
    replies.lazy.compactMap(\.facts.difference).first.map {
      Symptom(.differentDigests(report: $0), remedies: [.findCorrectCopy])
    }
  }
}
