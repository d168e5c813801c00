import EtcdBase

// What should be equal in all members, and the time that certificates have left.

extension ClusterFacts {
  func certificates(of member: Member) -> [Symptom] {
    guard let facts = member.facts, let clock = facts.clock ?? clock else { return [] }
    return facts.certificates.compactMap {
      $0.symptom(member: member.title, at: clock.nanoseconds / 1_000_000_000)
    }
  }

  // MARK: Clocks

  func clocks() -> [Symptom] {
    let offsets = members.compactMap { member in
      member.clockOffset.map { (member: member, offset: $0, error: member.roundTrip ?? .zero) }
    }.sorted { $0.offset < $1.offset }
    guard let first = offsets.first, let last = offsets.last else { return [] }
    // The middle one is right, if most are.
    let middle = offsets[offsets.count / 2].offset
    func isOff(_ a: TimeSpan, _ b: TimeSpan, _ error: TimeSpan) -> Bool {
      TimeSpan(nanoseconds: Int64(clamping: (a - b).nanoseconds.magnitude)) > Threshold.clockDifference + error
    }
    if offsets.count == 2, isOff(first.offset, last.offset, first.error + last.error) {
      return [
        Symptom(
          .differentClocks(
            ahead: last.member.title, behind: first.member.title, by: last.offset - first.offset),
          remedies: [synchronization(of: first.member), synchronization(of: last.member)])
      ]
    }
    return offsets.filter { isOff($0.offset, middle, $0.error) }.map { member, offset, _ in
      member.symptom(
        .wrongClock(by: max(offset, middle) - min(offset, middle), isAhead: offset > middle),
        synchronization(of: member))
    }
  }

  private func synchronization(of member: Member) -> Remedy {
    .run(.synchronizeClock(member.title, deployment(of: member)))
  }

  // MARK: Versions and settings

  func versions() -> Symptom? {
    let known = replies.filter { !$0.facts.version.isEmpty }
    let groups = Self.groups(known.map { (name: $0.member.title, value: $0.facts.version) })
    guard groups.count > 1 else { return nil }
    let isMinor = Set(known.map { $0.facts.version.split(separator: ".").prefix(2) }).count > 1
    return Symptom(.differentVersions(groups, isMinor: isMinor), remedies: [.upgrade(isMinor: isMinor)])
  }

  /// Such a member does not report that its upgraded peers refuse it, and `etcdctl` may reach only members like it.
  func unsupportedRelease(of member: Member) -> Symptom? {
    guard let level = member.facts?.protocolLevel, level < Threshold.oldestProtocolLevel else { return nil }
    return member.symptom(.unsupportedRelease, .upgradeUnsupported)
  }

  /// Go etcd 3.7 rejects a transaction with a failing range at any cluster version. The other members do so only from 3.7 on.
  func go37BelowItsVersion() -> Symptom? {
    func minor(_ version: String) -> Int? {
      version.split(separator: ".").dropFirst().first.flatMap { Int($0) }
    }
    guard let agreed = replies.compactMap({ minor($0.facts.clusterVersion) }).max(), agreed < 7 else {
      return nil
    }
    // An etcd-swift member reports its clock, unless its details could not be read.
    let names = replies.filter {
      $0.facts.clock == nil && $0.member.unchecked.isEmpty && minor($0.facts.version) == 7
    }.map(\.member.title)
    guard !names.isEmpty else { return nil }
    return Symptom(.go37BelowItsVersion(names, clusterVersion: "3.\(agreed)"), remedies: [.finishMigration])
  }

  func settings() -> [Symptom] {
    let names = Set(replies.flatMap { $0.facts.settings.keys }).sorted()
    return names.compactMap { name -> Symptom? in
      let known = replies.compactMap { member, facts in
        facts.settings[name].map { (name: member.title, value: $0) }
      }
      let groups = Self.groups(known)
      // An empty value usually means a forgotten flag, and removing it from the other members could lock clients out.
      guard groups.count > 1, let usual = groups.first(where: { !$0.value.isEmpty }) else { return nil }
      let odd = groups.filter { $0.value != usual.value }.flatMap(\.names)
      return Symptom(
        .differentSetting(flag: name, groups), remedies: [.setFlag(name, value: usual.value, on: odd)])
    }
  }

  /// Members by value, the most frequent value first.
  static func groups(_ values: [(name: String, value: String)]) -> [Condition.Group] {
    Dictionary(grouping: values, by: \.value).map { ($0.key, $0.value.map(\.name)) }
      .sorted { ($1.1.count, $0.0) < ($0.1.count, $1.0) }.map { Condition.Group(value: $0.0, names: $0.1) }
  }
}
