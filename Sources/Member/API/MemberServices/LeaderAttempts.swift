import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdServices

/// Repeats a client's request that only the leader can answer, at the next leader too.
struct LeaderAttempts {
  unowned let leader: any LeaderClient
  private unowned let status: any ReplicaStatus
  private let timeout: TimeSpan
  private let loop: EventLoop

  init(_ member: MemberContext, _ leader: any LeaderClient) {
    self.leader = leader
    status = member.status
    timeout = member.proposer.requestTimeout
    loop = member.loop
  }

  /// Makes attempts until the call has ended, and fails it when its time is over. An attempt without an answer calls `again`.
  func run(
    for call: ServerCall, until deadline: Instant? = nil,
    _ attempt: @escaping (_ again: @escaping () -> Void) -> Void
  ) {
    guard !call.isFinished else { return }
    let deadline: Instant = deadline ?? loop.now + timeout
    if let failure = status.failureOfLeaderCall(isLate: loop.now >= deadline) { return call.fail(failure) }
    attempt { leader.whenWorthRepeating { run(for: call, until: deadline, attempt) } }
  }
}
