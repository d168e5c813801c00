import EtcdBase

// What has happened lately.

extension ClusterFacts {
  /// The newest events of the last hour, oldest first.
  package var recentEvents: [ClusterEvent] { eventsOfLastHour.suffix(Threshold.shownEvents) }

  private var eventsOfLastHour: [ClusterEvent] {
    // The members' clocks have dated the events.
    guard let now: TimeSpan = replies.compactMap(\.facts.clock).min() ?? clock else { return [] }
    return events.filter { now.seconds - $0.time.seconds < Threshold.recentEvent.seconds }
  }

  /// This is normal for tenants that never compact, so it is only a note.
  func trimmedHistory() -> Symptom? {
    eventsOfLastHour.last { $0.kind == .compaction }.map {
      Symptom(.trimmedHistory($0), remedies: [.keepMoreHistory])
    }
  }

  /// Nobody knows whether a deletion was meant, so it is only a note.
  func deletions() -> [Symptom] {
    let found: [Symptom] = eventsOfLastHour.reversed().compactMap { event in
      guard let revision: Int64 = event.deletion?.revision, let arguments: String = event.undeleteArguments,
        event.deletion?.isUndone != true
      else { return nil }
      return Symptom(.deletion(event), remedies: [undoing(arguments, revision: revision)])
    }
    return Array(found.prefix(Threshold.shownDeletions))
  }

  private func undoing(_ arguments: String, revision: Int64) -> Remedy {
    guard replies.contains(where: { $0.facts.compactRevision ?? 0 >= revision }) else {
      return .run(.undelete(arguments: arguments))
    }
    guard let (member, facts) = replies.first(where: { $0.facts.backupTarget != nil }),
      let target: String = facts.backupTarget
    else {
      return .findBackupForUndelete(revision: revision)
    }
    return .run(
      .undeleteFromBackups(
        arguments: arguments, member: member.title, target: target, isEncrypted: facts.backup?.key != nil))
  }
}
