import EtcdBase

extension Renderer {
  /// A sentence about the cluster if `members` is 0. Otherwise the predicate of a sentence that begins with the members' names.
  func text(of condition: Condition, members: Int) -> String {
    func form(_ singular: String, _ plural: String) -> String { members > 1 ? plural : singular }
    let (has, isOrAre, does, upTo) = (
      form("has", "have"), form("is", "are"), form("does", "do"), form("", "up to ")
    )
    let alarm = members == 0 ? "the cluster has the alarm" : "\(has) raised the alarm"
    switch condition {
    case .noQuorum(let replying, let voters, let quorum):
      return
        "no quorum: \(replying) of \(ClusterFacts.count(voters, "member")) reply, \(quorum) are needed. The cluster accepts no writes"
    case .down(let errors, let isWitness):
      return "\(isWitness ? "is the witness and " : "")\(does) not reply: \(errors.joined(separator: "; "))"
    case .obstructed(let error):
      return "\(isOrAre) running, but connections to \(form("it", "them")) fail: \(error)"
    case .neverStarted(let urls, let isLearner):
      return "was added with \(list(urls)) but has never started"
        + (isLearner ? "" : ". It counts toward the quorum")
    case .notServing(let phase, let age, let activity, let transfer, _):
      return text(of: phase, age, activity, transfer)
    case .impaired(let impairment):
      let effect = impairment.preventsServing ? "cannot serve" : "\(isOrAre) unfit to lead"
      return "\(effect), because \(form("", "each reports that "))\(impairment.text)"
    case .noLeader(let errors):
      return "\(has) no leader, and cannot serve writes or linearizable reads"
        + (errors.isEmpty ? "" : ". Peers report: " + errors.joined(separator: "; "))
    case .frequentElections(let count):
      return "the leader changed \(count) times in the last hour. Writes wait during each election"
    case .stuck: return "\(form("replies", "reply")), but \(has) stopped applying entries"
    case .lagging(let entries):
      return "\(does) not keep up with the leader"
        + (entries > 1 ? ", and \(isOrAre) \(upTo)\(entries) entries behind" : "")
    case .laggingLearner(let entries):
      return "is a learner that is still catching up"
        + (entries > 1 ? ", and is \(entries) entries behind" : "")
    case .readyLearner: return "\(has) caught up as \(form("a learner", "learners")), but \(does) not vote yet"

    case .brokenLinks(let pairs):
      return "there is no working connection " + Safety.Hazard.text(pairs)
    case .unreachableFromPeer(let error): return "is unreachable from some of its peers: \(error)"
    case .rejectedPeerCertificate(let error):
      return "is cut off as soon as a connection breaks, because its peers cannot open a new one: \(error)"
    case .closedClientURL(let url, let error):
      return "is serving, but its client URL \(url) does not reply: \(error)"
    case .unknownEndpoint(let endpoint, let error):
      return "the endpoint \(endpoint) does not reply, and no member advertises it: \(error)"
    case .foreignEndpoint(let endpoint, let evidence):
      return "the endpoints belong to different clusters: \(endpoint) \(evidence)"
    case .noEndpoint(let error): return error.replacing("\n  ", with: "; ")

    case .uselessWitness(let witness, let member):
      return
        "one data member and a witness cannot tolerate a failure: writes stop if \(member) or \(witness) fails"
    case .reliesOnWitness(let witness, let missing, let copies):
      return
        "relies on the witness \(witness) in place of \(list(missing)): new writes have only \(copies == 1 ? "one copy" : "\(copies) copies")"
    case .blockedElection(let witness, let candidates, let missing):
      return
        "no leader: the newest writes are only on \(list(missing)), so the witness \(witness) does not vote for "
        + "\(list(candidates)). The cluster accepts no writes"

    case .noSpaceAlarm: return "\(alarm) NOSPACE: writes are refused in the whole cluster"
    case .corruptAlarm(true):
      return "\(alarm) CORRUPT: its store is damaged, and no other member can repair it. Writes are refused"
    case .corruptAlarm(false):
      return
        "\(members == 0 ? alarm : "is named in the alarm") CORRUPT: the members hold different data, so requests are refused"
    case .damagedStore: return "has a damaged store. Requests that read a damaged value fail"
    case .oddHash(let revision):
      return "holds data that differs from the rest of the cluster at revision \(revision)"
    case .differentHashes(let groups, let revision):
      return "the members hold different data at revision \(revision). The hashes are \(text(of: groups))"
    case .split(let groups, let revision):
      let sides = groups.map { list($0.names) }.joined(separator: " against ")
      return
        "the members hold different data at revision \(revision), and have no common leader: \(sides). The cluster may have split, "
        + "which can happen if a clone of a volume starts during a network partition"
    case .differentDigests(let report): return report
    case .differentHistories(let groups): return "the members hold different histories: \(text(of: groups))"
    case .repaired(let repair):
      let source = repair.source.isEmpty ? "" : " with the state of \(repair.source)"
      return "repaired itself at \(timestamp(repair.time))\(source): \(repair.reason)"
        + (repair.count > 1 ? ". It has repaired itself \(repair.count) times" : "")
    case .quarantine(let copies):
      return "keeps \(copies) replaced \(copies == 1 ? "copy" : "copies") of its data in quarantine"
    case .deletion(let event): return event.text

    case .nearQuota(let percent, let quota):
      return
        "\(form("uses", "use")) \(upTo)\(percent)% of the quota of \(sizeText(quota)). At 100%, writes are refused"
    case .uncompacted(let revisions, let bytes, let tenant):
      return "the store has grown to \(sizeText(bytes)) with \(revisions) revisions, and is not being compacted"
        + (tenant.map { ": the tenant with the prefix \($0) holds it back" } ?? "")
    case .trimmedHistory(let event): return event.text
    case .fragmented(let unused, let size):
      return
        "\(has) \(form("a fragmented store", "fragmented stores")): \(upTo)\(sizeText(unused)) of \(sizeText(size)) are unused"
    case .lowDiskSpace(let directories, let free, let need, let isFull):
      let effect = isFull ? form(". It refuses writes", ". They refuse writes") : ", and " + text(of: need)
      return
        "\(isOrAre) low on disk space: \(form("", "as little as "))\(sizeText(free)) are free on the \(form("disk", "disks")) of \(list(directories))\(effect)"
    case .slowDisk(let slowest, let isWitness):
      return "\(has) \(form("a slow disk", "slow disks")): the slowest fsyncs take \(duration(slowest)). "
        + (isWitness ? "This delays writes while the leader relies on this witness" : "This delays writes")
    case .slowLeader(let slowest):
      return
        "is the leader and has a slow disk: the slowest fsyncs take \(duration(slowest)). This delays all clients"
    case .refusedTransfer(let reason):
      return "cannot catch up, because it has no disk space for the leader's store (\(reason))"

    case .failingBackups(let error, let restorable):
      return "\(has) failing backups: \(error). "
        + (restorable.map { "Backups can be restored up to \(timestamp($0))" }
          ?? "No backup is known to be restorable")
    case .noBackup(let target): return "\(has) not found a restorable backup in \(target) yet"
    case .unencryptedBackups(let target, let folders):
      return
        "\(form("encrypts", "encrypt")) new backups, but unencrypted backups remain in \(target): \(ClusterFacts.list(folders))"
    case .lateBackups(let target, let minutes, let restorable, _):
      return
        "\(has) backups in \(target) that lag by \(upTo)\(minutes) minutes. They can be restored up to \(timestamp(restorable))"

    case .expiringCertificate(let certificate, let now):
      return (members == 0 ? "" : "\(form("needs", "need")) a new certificate: ")
        + expiry(of: certificate, at: now)
    case .wrongClock(let distance, let isAhead):
      return
        "has a clock that is \(duration(distance)) \(isAhead ? "ahead of" : "behind") the other members. This affects when certificates and tokens expire"
    case .differentClocks(let ahead, let behind, let distance):
      return "the clock of \(ahead) is \(duration(distance)) ahead of the clock of \(behind)"
    case .differentVersions(let groups, _): return "the members have different versions: \(text(of: groups))"
    case .unsupportedRelease:
      return "\(form("runs", "run")) etcd-swift before 0.6.0, which members of 0.7.0 or later refuse"
    case .go37BelowItsVersion(let names, let version):
      return "the data of \(list(names)) can diverge, because Go etcd 3.7 rejects some transactions that other "
        + "members apply at cluster version \(version)"
    case .differentSetting(let flag, let groups): return "--\(flag) differs: \(text(of: groups))"
    case .unchecked(let check, let names, let error):
      return "could not check \(check) of \(list(names)): \(error)"

    case .openPeerPort(let obstacles):
      return
        "the peer port is open, so whoever reaches it can read and change all data. It closes once every member has proved the join secret"
        + (obstacles.isEmpty ? "" : ": " + obstacles.joined(separator: "; "))
    case .heldPeerPort: return "the peer port is held open, so whoever reaches it can read and change all data"
    case .outsidePeerPort(let reason): return "is cut off from the closed peer port, because it \(reason.text)"
    case .noAuthentication:
      return "authentication is off, so every client has full access, even without a certificate"

    case .history(let condition): return text(of: condition)
    case .join(let condition): return text(of: condition)
    case .reported(let finding): return finding.text
    }
  }

  private func text(
    of phase: MemberStatus.Phase, _ age: TimeSpan?, _ activity: String?, _ transfer: TransferProgress?
  ) -> String {
    var text = "does not serve clients, because " + Standing.Cause.phase(phase).text
    if let age { text += " (for \(Int(age.seconds)) s)" }
    if let activity, phase != .receiving { text += ": " + activity }
    guard let transfer else { return text }
    text += ". It has received " + sizeText(transfer.receivedBytes)
    if let total = transfer.totalBytes { text += " of about " + sizeText(total) }
    if let pause = transfer.age, pause > Limits.Peer.silenceTime {
      text += ", and nothing in the last \(Int(pause.seconds)) s"
    }
    return text
  }

  private func text(of need: Condition.SpaceNeed) -> String {
    switch need {
    case .wal: "the WAL may need \(sizeText(Threshold.freeDisk))"
    case .witness: "a witness may need \(sizeText(Threshold.freeWitnessDisk))"
    case .storeCopy(let bytes): "a copy of the store needs \(sizeText(bytes))"
    }
  }

  /// `3.4.45 (m1 and m2), 3.5.1 (m3)`
  private func text(of groups: [Condition.Group]) -> String {
    groups.map { "\($0.value.isEmpty ? "none" : $0.value) (\(list($0.names)))" }.joined(separator: ", ")
  }

  private func expiry(of certificate: CertificateFacts, at now: Int64) -> String {
    let name =
      "the \(certificate.use.rawValue) certificate"
      + (certificate.subject.isEmpty ? "" : " \(certificate.subject)")
    var date = Bytes()
    CivilTime(unixSeconds: Int(clamping: certificate.end)).appendDate(to: &date)
    if certificate.end < now { return "\(name) expired on \(String(utf8: date))" }
    let hours = Int((certificate.end - now) / 3_600)
    let left =
      hours >= 24
      ? ClusterFacts.count(hours / 24, "day")
      : hours == 0 ? "less than an hour" : ClusterFacts.count(hours, "hour")
    return "\(name) expires in \(left), on \(String(utf8: date))"
  }
}
