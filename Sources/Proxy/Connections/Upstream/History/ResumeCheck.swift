import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdWire

/// Verifies the last changes that a proxy has seen against the cluster, whenever the proxy resumes.
///
/// An identity does not reveal every fork: Go members report none, and a majority of volumes that is rolled back keeps its own. So the
/// proxy reads each changed key at the revision of its change, linearizably. A cluster with the same history has the same key-value there,
/// and also has the highest revision that the proxy has seen.
package final class ResumeCheck {
  package enum Outcome: Equatable {
    case verified
    /// The revision is compacted, or the proxy cannot read the key, for example because its value is too large.
    case unverifiable
    case contradicted(String)
  }

  /// Something that the proxy has seen.
  package enum Fact {
    case revision(Int64)
    /// An event, with the key as members know it.
    case change(KeyValue, isDeletion: Bool)

    var request: RangeRequest {
      switch self {
      case .revision(let revision): RangeRequest(key: "a".bytes, revision: revision, countOnly: true)
      case .change(let pair, _): RangeRequest(key: pair.key, revision: pair.modRevision)
      }
    }

    /// Nil if the read must be repeated.
    func outcome(of result: Result<RangeResponse, RPCStatus>) -> Outcome? {
      switch result {
      case .success(let reply):
        guard case .change(let pair, let isDeletion) = self, reply.kvs != (isDeletion ? [] : [pair]) else {
          return .verified
        }
        return .contradicted("the cluster does not have the change of revision \(pair.modRevision)")
      case .failure(.futureRevision):
        return .contradicted("the cluster no longer has revision \(request.revision)")
      case .failure(let status):
        return [.unavailable, .deadlineExceeded, .resourceExhausted].contains(status.code) ? nil : .unverifiable
      }
    }
  }

  /// True from `start` until the outcome. Nothing may be resumed or answered from memory meanwhile.
  package private(set) var isPending: Bool = false
  private let client: Client
  private let facts: () -> [Fact]
  private let onOutcome: (Outcome) -> Void
  private var timer: Timer?
  /// Replies to earlier attempts do not count.
  private var attempt: Int = 0
  /// Attempts in a row in which the cluster has answered the first read, but not a later one.
  private var partialFailures: Int = 0
  /// Grows after each read that has timed out, because a chain of proxies on a slow network needs several round trips for one.
  private var timeout: Backoff = Backoff(from: Limits.Mirror.confirmationTimeout, doublings: 3)

  package init(_ client: Client, facts: @escaping () -> [Fact], onOutcome: @escaping (Outcome) -> Void) {
    (self.client, self.facts, self.onOutcome) = (client, facts, onOutcome)
  }

  /// Begins a check, unless there is no fact to check. One that is under way begins again.
  package func start() {
    let facts: [Fact] = facts()
    attempt += 1
    (isPending, timer) = (!facts.isEmpty, nil)
    if isPending { check(facts[...], soFar: .verified) }
  }

  private func check(_ facts: ArraySlice<Fact>, soFar: Outcome) {
    guard let fact = facts.first else {
      isPending = false
      partialFailures = 0
      timeout.reset()
      return onOutcome(soFar)
    }
    let deadline: Instant = client.now + timeout.delay(after: timeout.attempts)
    client.call(EtcdRPC.rangeOnce, fact.request, deadline: deadline) { [weak self, attempt] result in
      guard let self, self.attempt == attempt else { return }
      if case .failure(let failure) = result, failure.status.code == .deadlineExceeded { _ = timeout.next() }
      let outcome: Outcome? = fact.outcome(of: result.mapError(\.status))
      if outcome == nil { partialFailures = facts.startIndex > 0 ? partialFailures + 1 : 0 }
      switch outcome {
      case nil where partialFailures < Limits.ProxyHistory.partialFailures:
        timer = Timer(client.loop, after: Limits.ProxyHistory.retryInterval) { [weak self] in self?.start() }
      case .verified: check(facts.dropFirst(), soFar: soFar)
      case nil, .unverifiable: check(facts.dropFirst(), soFar: .unverifiable)
      case let contradiction?: check([], soFar: contradiction)
      }
    }
  }
}
