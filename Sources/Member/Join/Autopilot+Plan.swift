import EtcdBase
import EtcdDiagnosis

// What the autopilot is waiting for, as the doctor, the console and the candidates show it.

extension Autopilot {
  /// Empty if the cluster has its size and no process waits.
  package func plan(_ view: MemberView) -> [Finding] {
    if let reason = reasonToPause(view) {
      return [
        Finding(
          .warning, .join, "automatic membership is paused, because \(reason)",
          remedy: Finding.Step("run this release with the same --join settings on every member"))
      ]
    }
    guard let size = view.agreedSize else {
      return [Finding(.note, .join, "automatic membership waits for a quorum to confirm the cluster size")]
    }
    let held =
      hazard.map { [Finding(.warning, .join, "the next membership change waits until it is safe: \($0.text)")] }
      ?? []
    return held + view.candidates.map { plan(for: $0, size) } + learners.map { plan(forLearner: $0, size) }
      + voters.filter(\.isGone).map { plan(forUnreachable: $0, size) } + sizeMismatch(size, view)
  }

  private func plan(for candidate: Presence, _ size: Int) -> Finding {
    if let other = namesake(of: candidate), other.vitals.isHeard {
      return Finding(
        .warning, .join, member: candidate.name,
        "at \(candidate.peerURLs.joined(separator: ",")) cannot join while the member at "
          + "\(other.seat.peerURLs.joined(separator: ",")) runs under the same name",
        remedy: Finding.Step("give each its own --name"))
    }
    guard vacancies(size) <= 0, !members.contains(where: { $0.seat.name == candidate.name }) else {
      return Finding(.note, .join, member: candidate.name, "is empty, and will be added as a learner")
    }
    return Finding(
      .note, .standby, member: candidate.name,
      "is a standby, because the cluster size is \(size). It joins "
        + (members.count(where: { !$0.seat.isLearner }) > 2 ? "if a voter fails, or " : "")
        + "after `etcdctl cluster resize`"
    )
  }

  private func plan(forLearner learner: Watched, _ size: Int) -> Finding {
    let next =
      if learner.isGone {
        "is an unreachable learner, and will be removed \(countdown(learner))"
      } else if voters.count < size || predecessor(named: learner.seat.name) != nil {
        "is a learner, and will be promoted when it has caught up and is fit"
      } else {
        "is a learner, and will replace a voter that is unreachable for \(GoDuration.text(replaceAfter))"
      }
    return Finding(.note, .join, member: learner.seat.title, next)
  }

  private func plan(forUnreachable voter: Watched, _ size: Int) -> Finding {
    let next =
      if voters.count > size {
        "will be removed, because the cluster size is \(size)"
      } else if learners.contains(where: { $0.seat.name == voter.seat.name }) {
        "will be replaced by the learner of the same name"
      } else if learners.contains(where: { !$0.isGone }) {
        "will be replaced \(countdown(voter)) unless it returns"
      } else {
        "stays a voter until it returns, another machine starts with --join, or `etcdctl cluster resize` lowers the size"
      }
    return Finding(.note, .join, member: voter.seat.title, "is unreachable, and " + next)
  }

  private func countdown(_ member: Watched) -> String {
    let seconds = (replaceAfter - member.silentTime).nanoseconds / 1_000_000_000
    return seconds > 0 ? "in " + GoDuration.text(.seconds(seconds)) : "shortly"
  }

  private func sizeMismatch(_ size: Int, _ view: MemberView) -> [Finding] {
    let fact = "the cluster size is \(size), and the number of voters is \(voters.count)"
    if voters.count > size {
      let awaited = members.first { !$0.seat.isLearner && !$0.isFit }.map {
        ", and no fit one while \($0.seat.title) is unfit"
      }
      return [Finding(.note, .join, fact + ". Voters are removed one at a time" + (awaited ?? ""))]
    }
    guard voters.count + learners.count + view.candidates.count < size else { return [] }
    return [
      Finding(
        .warning, .join, fact,
        remedy: Finding.Step("start more machines with --join, or lower the size with `etcdctl cluster resize`")
      )
    ]
  }
}
