import EtcdBase

/// What a process with `--join` is waiting for.
package enum JoinCondition: Hashable, Sendable {
  // Conflicts between copies of the data
  case rival(leader: String)
  case formerRival(leader: String)
  case twoLeaders([String])
  case fork(member: String)
  case forkedFrom(leader: String)
  case clone(of: String)
  case removedByRival(leader: String)
  case restoredBeside(String)
  case forceRefused(running: String)
  case yielded(to: String)
  case stoppedForTakeover(coordinators: [String])

  // The bootstrap
  case pledged(coordinator: String)
  case knownCluster(String, seenBy: String)
  case backupsExist(target: String)
  case needsConsent
  /// `isListed`: that process is in this member's answer for the name.
  case answersDiffer(String, isListed: Bool)
  case wrongPeerURL(candidate: String)
  case sameName([String])

  // The autopilot
  case lostQuorum(missing: [String])
  case paused(reason: String)
  case unknownPlan(leader: String)
  case unconfirmedSize
  case noPlaceForLearner(takenBy: [String])
  case unsafeChange(Safety.Hazard)
  case nameInUse(candidateURLs: [String], memberURLs: [String])
  case candidate
  case standby(size: Int, canReplaceVoter: Bool)
  case unreachableLearner(removedIn: TimeSpan)
  case learner
  case spareLearner(replaceAfter: TimeSpan)
  case unreachableVoter(Outlook)
  case tooManyVoters(Int, size: Int, unfit: String?)
  case tooFewVoters(Int, size: Int)
  case formerMemberWaits(String, reason: String)
  case notAddedAgain(String, isWitness: Bool)
  case dataSetAside(paths: [String])
  /// `isCertain`: the member had seen that these writes were committed.
  case writesSetAside(revisions: ClosedRange<Int64>, path: String, isCertain: Bool)

  package enum Outlook: Hashable, Sendable {
    case removed(size: Int)
    case replacedByNamesake
    case replaced(after: TimeSpan)
    case stays
  }

  var classification: (severity: Finding.Severity, subject: Finding.Subject) {
    switch self {
    case .rival, .formerRival, .twoLeaders, .fork, .forkedFrom, .clone, .removedByRival, .restoredBeside,
      .forceRefused, .yielded, .stoppedForTakeover:
      (.problem, .history)
    case .pledged, .knownCluster, .backupsExist, .needsConsent, .wrongPeerURL, .sameName, .lostQuorum,
      .answersDiffer, .writesSetAside:
      (.problem, .join)
    case .paused, .unknownPlan, .unsafeChange, .nameInUse, .tooFewVoters, .formerMemberWaits,
      .noPlaceForLearner, .notAddedAgain:
      (.warning, .join)
    case .standby: (.note, .standby)
    case .unconfirmedSize, .candidate, .unreachableLearner, .learner, .spareLearner, .unreachableVoter,
      .tooManyVoters, .dataSetAside:
      (.note, .join)
    }
  }
}

extension Finding {
  package init(
    join condition: JoinCondition, member: String = "", remedies: [Remedy] = [],
    etcdctl: EtcdctlCall = EtcdctlCall()
  ) {
    self = Renderer(etcdctl: etcdctl, usesJoin: true).finding(
      Symptom(.join(condition), member: member, remedies: remedies))
  }
}
