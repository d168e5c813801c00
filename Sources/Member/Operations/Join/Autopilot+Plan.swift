import EtcdBase
import EtcdDiagnosis

// What the autopilot is waiting for, as the doctor, the console and the candidates show it.

extension Autopilot {
  /// Empty if the cluster has its size and no process waits.
  package func plan(_ view: MemberView) -> [Finding] {
    if let reason = reasonToPause(view) {
      return [Finding(join: .paused(reason: reason), remedies: [.alignJoinSettings])]
    }
    guard let size = view.agreedSize else {
      return [Finding(join: .unconfirmedSize)]
    }
    let held = hazard.map { [Finding(join: .unsafeChange($0))] } ?? []
    return held + learnerShortage + view.candidates.map { plan(for: $0, size) }
      + learners.map { plan(forLearner: $0, size) }
      + voters.filter(\.isGone).map { plan(forUnreachable: $0, size) } + sizeMismatch(size, view)
  }

  private var learnerShortage: [Finding] {
    let unmanaged = members.filter(\.seat.isUnmanaged).map(\.seat.title)
    guard unmanaged.count >= maxLearners else { return [] }
    let remedy = Remedy.setFlag("max-learners", value: "\(unmanaged.count + 1)", on: members.map(\.seat.title))
    return [Finding(join: .noPlaceForLearner(takenBy: unmanaged), remedies: [remedy])]
  }

  private func plan(for candidate: Presence, _ size: Int) -> Finding {
    if let other = namesake(of: candidate), other.vitals.isHeard {
      return Finding(
        join: .nameInUse(candidateURLs: candidate.peerURLs, memberURLs: other.seat.peerURLs),
        member: candidate.name, remedies: [.rename])
    }
    guard vacancies(size) <= 0, !members.contains(where: { $0.seat.name == candidate.name }) else {
      return Finding(join: .candidate, member: candidate.name)
    }
    return Finding(
      join: .standby(size: size, canReplaceVoter: members.count { !$0.seat.isLearner } > 2),
      member: candidate.name)
  }

  private func plan(forLearner learner: Watched, _ size: Int) -> Finding {
    let next: JoinCondition =
      if learner.isGone {
        .unreachableLearner(removedIn: replaceAfter - learner.silentTime)
      } else if voters.count < size || predecessor(named: learner.seat.name) != nil {
        .learner
      } else {
        .spareLearner(replaceAfter: replaceAfter)
      }
    return Finding(join: next, member: learner.seat.title)
  }

  private func plan(forUnreachable voter: Watched, _ size: Int) -> Finding {
    let next: JoinCondition.Outlook =
      if voters.count > size {
        .removed(size: size)
      } else if learners.contains(where: { $0.seat.name == voter.seat.name }) {
        .replacedByNamesake
      } else if learners.contains(where: { !$0.isGone }) {
        .replaced(after: replaceAfter - voter.silentTime)
      } else {
        .stays
      }
    return Finding(join: .unreachableVoter(next), member: voter.seat.title)
  }

  private func sizeMismatch(_ size: Int, _ view: MemberView) -> [Finding] {
    if voters.count > size {
      let unfit = members.first { !$0.seat.isLearner && !$0.isFit }
      return [Finding(join: .tooManyVoters(voters.count, size: size, unfit: unfit?.seat.title))]
    }
    guard voters.count + learners.count + view.candidates.count < size else { return [] }
    return [Finding(join: .tooFewVoters(voters.count, size: size), remedies: [.addMachines])]
  }
}
