import EtcdBase

extension Renderer {
  func text(of condition: JoinCondition) -> String {
    switch condition {
    case .rival(let leader): "\(leader) leads another cluster or history under the same --join name"
    case .formerRival(let leader): "\(leader) led another cluster or history under the same --join name"
    case .twoLeaders(let leaders): "\(list(leaders)) lead different clusters"
    case .fork(let member):
      "the cluster has split: the committed log of \(member) contradicts that of another member. This can happen if a clone of a volume "
        + "starts during a network partition, or if most volumes are rolled back"
    case .forkedFrom(let leader):
      "this member has committed writes that the cluster of \(leader) lacks. This can happen if a clone of a volume starts during a network partition"
    case .clone(let twin):
      "this volume is a clone: \(twin) has the same member ID. The data is kept until a leader confirms that the other copy is up to date"
    case .removedByRival(let leader):
      "this member was removed, but \(leader) leads another history, which may lack writes that this member has"
    case .restoredBeside(let other):
      "this member has restored data, and would form a second cluster beside \(other)"
    case .forceRefused(let other): "--force-new-cluster is refused while \(other) is running with data"
    case .yielded(let other):
      "this member has ignored --force-new-cluster, because it would have formed a second cluster beside \(other). It keeps its data"
    case .stoppedForTakeover(let coordinators):
      "this member has stopped for a restore or recovery on \(list(coordinators)), and is waiting for the outcome"

    case .answersDiffer(let other, isListed: true):
      "--join leads to \(other), but that process does not find this member under its own --join. It may belong to another cluster"
    case .answersDiffer(let other, isListed: false):
      "\(other) finds this member under its --join, but not the reverse. It may belong to another cluster"
    case .pledged(let coordinator):
      "this member has agreed to bootstrap a cluster, and is waiting for \(coordinator) to begin"
    case .knownCluster(let cluster, let candidate):
      "\(candidate) has seen the cluster \(cluster), and none of its members replies"
    case .backupsExist(let target): "\(target) holds backups of an earlier cluster"
    case .needsConsent: "all members are empty"
    case .wrongPeerURL(let candidate): "\(candidate) cannot be reached at that URL"
    case .sameName(let candidates): "\(list(candidates)) have the same name"

    case .lostQuorum(let missing):
      "the cluster has lost its quorum, which is never repaired automatically. The data of \(list(missing)) is missing or unreachable"
    case .paused(let reason): "automatic membership is paused, because \(reason)"
    case .unknownPlan(let leader): "waiting for the leader \(leader) to report its pending membership changes"
    case .noPlaceForLearner(let learners):
      "no member can join or be replaced, because --max-learners leaves no place beside \(list(learners))"
    case .unconfirmedSize: "automatic membership is waiting for a quorum to confirm the cluster size"
    case .unsafeChange(let hazard): "the next membership change waits until it is safe: \(hazard.text)"
    case .nameInUse(let candidate, let member):
      "cannot join from \(list(candidate)) while the member at \(list(member)) runs under the same name"
    case .candidate: "is empty, and will be added as a learner"
    case .standby(let size, let canReplaceVoter):
      "is a standby, because the cluster size is \(size). It joins \(canReplaceVoter ? "if a voter fails, or " : "")after `etcdctl cluster resize`"
    case .unreachableLearner(let time): "is an unreachable learner, and will be removed \(countdown(time))"
    case .learner: "is a learner, and will be promoted when it has caught up and is fit"
    case .spareLearner(let time):
      "is a learner, and will replace a voter that is unreachable for \(GoDuration.text(time))"
    case .unreachableVoter(.removed(let size)):
      "is unreachable, and will be removed, because the cluster size is \(size)"
    case .unreachableVoter(.replacedByNamesake):
      "is unreachable, and will be replaced by the learner of the same name"
    case .unreachableVoter(.replaced(let time)):
      "is unreachable, and will be replaced \(countdown(time)) unless it returns"
    case .unreachableVoter(.stays):
      "is unreachable, and stays a voter until it returns, another machine starts with --join, or `etcdctl cluster resize` lowers the size"
    case .tooManyVoters(let voters, let size, let unfit):
      "the cluster size is \(size), and the number of voters is \(voters). Voters are removed one at a time"
        + (unfit.map { ". No fit voter is removed while \($0) is unfit" } ?? "")
    case .formerMemberWaits(let name, let reason): "\(name) has returned, but cannot join yet: \(reason)"
    case .tooFewVoters(let voters, let size):
      "the cluster size is \(size), and the number of voters is \(voters)"
    case .dataSetAside(let paths): "keeps data that it has set aside in \(list(paths))"
    case .notAddedAgain(let name, let isWitness):
      "the \(isWitness ? "witness" : "standby") \(name) has not been added again since the cluster was restored or recovered"
    case .writesSetAside(let revisions, let path, let isCertain):
      "has set aside \(isCertain ? "" : "possibly ")acknowledged writes that a recovery did not keep: \(path) holds "
        + (revisions.lowerBound == revisions.upperBound ? "revision" : "revisions \(revisions.lowerBound) to")
        + " \(revisions.upperBound) of the former timeline"
    }
  }

  private func countdown(_ time: TimeSpan) -> String {
    let seconds = time.nanoseconds / 1_000_000_000
    return seconds > 0 ? "in " + GoDuration.text(.seconds(seconds)) : "shortly"
  }
}
