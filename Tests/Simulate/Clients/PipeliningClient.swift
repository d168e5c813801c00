import EtcdBase
import EtcdWire

/// Sends requests on one connection without waiting for their replies, so a stalled endpoint holds requests of every age. Some of them
/// have deadlines of a few milliseconds.
final class PipeliningClient {
  private let caller: Caller
  /// Each with the function that checks its reply.
  private var pending: [(stream: Stream, check: () -> Void)] = []

  init(_ name: String) {
    let usesLeasing = world.plan.usesLeasing
    caller = Caller(name, user: "root") { $0.traits.usesLeasing == usesLeasing && !$0.traits.isReadOnly }
  }

  func run() {
    while world.hasTraffic {
      let failures = collectFailures()
      if failures.contains(where: \.needsToken) { caller.authenticate() }
      if failures.contains(where: { $0.cause == .unsent }) || pending.isEmpty && chance.oneIn(40) {
        caller.failOver()
      }
      for _ in 0..<chance.among(1, 1, 1, 4) where pending.count < 18 {
        send()
        caller.wait(atMost: chance.span(upTo: .milliseconds(3)))
      }
      caller.wait(atMost: chance.span(upTo: .milliseconds(800)))
    }
    caller.disconnect()
  }

  /// Sends puts at a fixed rate, however slowly they are executed. It gives up on each after a short time.
  func flood(_ host: ServerHost, every interval: TimeSpan, valueBytes: Int, until end: Instant) {
    caller.use(host)
    while now < end {
      if collectFailures().contains(where: \.needsToken) { caller.authenticate() }
      put(Values.next(padding: valueBytes), timeout: interval * 15)
      caller.wait(atMost: interval)
    }
    caller.disconnect()
  }

  private func send() {
    let timeout = chance.oneIn(2) ? chance.span(upTo: .milliseconds(chance.among(20, 2_000))) : .seconds(15)
    let key = Keys.random()
    switch chance.below(5) {
    case 0 where !caller.endpoint.traits.isIsolated:
      let lease = truth.state.leases.max { $0.value.grantIndex < $1.value.grantIndex }?.key ?? 1
      let stream = caller.start(
        "Lease/LeaseTimeToLive", LeaseTimeToLiveRequest(id: lease, keys: true), timeout: timeout)
      expectReply(to: stream) { (reply: Reply<LeaseTimeToLiveResponse>) in
        if let response = reply.value { truth.check(response, ofLease: lease, stream.attempt) }
      }
    case 1:
      let stream = caller.start("KV/Range", RangeRequest(key: caller.local(key)), timeout: timeout)
      expectReply(to: stream) { (reply: Reply<RangeResponse>) in
        let response = reply.map { TxnResponse($0.header, .responseRange($0)) }
        truth.check(TxnRequest(only: .requestRange(RangeRequest(key: key))), response, of: stream.attempt)
      }
    default: put(Values.next(), timeout: timeout)
    }
  }

  private func put(_ value: Bytes, timeout: TimeSpan) {
    let key = Keys.random()
    let stream = caller.start("KV/Put", PutRequest(key: caller.local(key), value: value), timeout: timeout)
    expectReply(to: stream) { (reply: Reply<PutResponse>) in
      let response = reply.map { TxnResponse($0.header, .responsePut($0)) }
      truth.check(
        TxnRequest(only: .requestPut(PutRequest(key: key, value: value))), response, of: stream.attempt)
    }
  }

  private func expectReply<Response: WireMessage>(
    to stream: Stream, _ check: @escaping (Reply<Response>) -> Void
  ) {
    pending.append((stream, { [caller] in check(caller.finish(stream)) }))
  }

  private func collectFailures() -> [Failure] {
    for (stream, _) in pending where now - stream.attempt.sentAt > stream.attempt.timeout ?? .zero {
      stream.cancel()
    }
    let ended = pending.filter(\.stream.isOver)
    pending.removeAll(where: \.stream.isOver)
    for (stream, check) in ended {
      check()
      expect(
        stream.failure?.cause != .status(4) || stream.failure?.meansUnexecuted == false,
        "\(stream.attempt) gets DEADLINE_EXCEEDED before its deadline")
    }
    return ended.compactMap(\.stream.failure)
  }
}
