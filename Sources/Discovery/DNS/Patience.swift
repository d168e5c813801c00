import EtcdBase
import EtcdEvent
import EtcdPlatform

/// How long a start waits for DNS: `--discovery-timeout`.
struct Patience: Sendable {
  let timeout: TimeSpan

  /// Retries `attempt` after temporary failures until the timeout. Blocks its thread.
  ///
  /// Without a reply, the queries of one attempt can take minutes, so it runs on another thread and may be abandoned. With a timeout of
  /// zero, there is one attempt without a limit.
  func retry<Found: Sendable>(_ log: Log, _ attempt: @escaping @Sendable () -> Result<Found, SRVFailure>)
    throws(SRVFailure) -> Found
  {
    guard timeout > .zero else { return try attempt().get() }
    let end: Instant = System.now + timeout
    var last: SRVFailure?
    func announce(_ failure: SRVFailure) {
      guard exchange(&last, with: failure) != failure else { return }
      log(.warning, "\(failure); trying again for \(GoDuration.text(timeout))")
    }
    while true {
      let results = Mailbox<Result<Found, SRVFailure>>()
      let arrival = Wake()
      _ = Thread(name: "srv") {
        results.post(attempt())
        arrival.signal()
      }
      while !arrival.wait(for: max(.zero, min(Limits.Discovery.requestTimeout, end - System.now))) {
        let failure: SRVFailure =
          last ?? .temporary("the name server does not answer the queries for SRV records")
        if System.now >= end { throw failure }
        announce(failure)
      }
      for result in results.takeAll() {
        guard case .failure(let failure) = result, case .temporary = failure else { return try result.get() }
        announce(failure)
        if System.now + Limits.Discovery.srvRetryInterval >= end { throw failure }
      }
      System.sleep(for: Limits.Discovery.srvRetryInterval)
    }
  }
}
