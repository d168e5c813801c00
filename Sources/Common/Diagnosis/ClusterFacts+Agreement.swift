import EtcdBase

// What should be equal in all members, and the time that certificates have left.

extension ClusterFacts {
  func certificates(of member: Member) -> [Finding] {
    guard let facts = member.facts, let clock = facts.clock ?? clock else { return [] }
    return facts.certificates.compactMap {
      $0.finding(member: member.title, at: clock.nanoseconds / 1_000_000_000)
    }
  }

  // MARK: Clocks

  func clocks() -> [Finding] {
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
        Finding(
          .warning, .clock,
          "the clock of \(last.member.title) is \(Self.text(last.offset - first.offset)) ahead of the clock of \(first.member.title)",
          remedy: Self.synchronize(first.member), Self.synchronize(last.member))
      ]
    }
    return offsets.filter { isOff($0.offset, middle, $0.error) }.map { member, offset, _ in
      let (distance, side) = offset > middle ? (offset - middle, "ahead of") : (middle - offset, "behind")
      return Finding(
        .warning, .clock, member: member.title,
        "its clock is \(Self.text(distance)) \(side) the others'. This affects when certificates and tokens expire",
        remedy: Self.synchronize(member))
    }
  }

  private static func synchronize(_ member: Member) -> Finding.Step {
    onMachine(of: member, run: "timedatectl set-ntp true")
  }

  // MARK: Versions and settings

  func versions() -> [Finding] {
    let known = replies.filter { !$0.facts.version.isEmpty }
    let groups = Self.groups(known.map { (name: $0.member.title, value: $0.facts.version) })
    guard groups.count > 1 else { return [] }
    let isMinor = Set(known.map { $0.facts.version.split(separator: ".").prefix(2) }).count > 1
    return [
      Finding(
        isMinor ? .warning : .note, .version, "the members have different versions: \(Self.text(groups))",
        remedy: Finding.Step(
          isMinor
            ? "finish the upgrade: the cluster is limited to the features of the oldest version"
            : "upgrade the older members when convenient"))
    ]
  }

  func settings() -> [Finding] {
    let names = Set(replies.flatMap { $0.facts.settings.keys }).sorted()
    return names.compactMap { name -> Finding? in
      let known = replies.compactMap { member, facts in
        facts.settings[name].map { (name: member.title, value: $0) }
      }
      let groups = Self.groups(known)
      guard groups.count > 1, let usual = groups.first else { return nil }
      let odd = groups.dropFirst().flatMap(\.names)
      return Finding(
        .warning, .settings, "--\(name) differs: \(Self.text(groups))",
        remedy: Finding.Step("restart \(Self.list(odd)) with --\(name)=\(usual.value)"))
    }
  }

  /// Members by value, the most frequent value first.
  static func groups(_ values: [(name: String, value: String)]) -> [(value: String, names: [String])] {
    Dictionary(grouping: values, by: \.value).map { ($0.key, $0.value.map(\.name)) }
      .sorted { ($1.1.count, $0.0) < ($0.1.count, $1.0) }.map { (value: $0.0, names: $0.1) }
  }

  /// `3.4.45 (m1 and m2), 3.5.1 (m3)`
  private static func text(_ groups: [(value: String, names: [String])]) -> String {
    groups.map { "\($0.value.isEmpty ? "none" : $0.value) (\(list($0.names)))" }.joined(separator: ", ")
  }
}
