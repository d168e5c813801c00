import EtcdBase
import EtcdReplica
import EtcdWire

/// Checks that a member of a secured cluster serves neither plain text nor an anonymous client, from its first start on.
struct Stranger {
  private let host: MemberHost
  private let plain: Caller = Caller("the stranger without TLS")
  private let anonymous: Caller = Caller("the stranger with TLS")

  static func watch(_ host: MemberHost) { world.operatorProcess.spawn { Stranger(host).run() } }

  private init(_ host: MemberHost) {
    self.host = host
    plain.tls = nil
    anonymous.tls = .anonymous
    for caller in [plain, anonymous] { caller.use(host) }
  }

  /// Its requests wait at a member that is starting, so they are the first ones that the member serves.
  private func run() {
    while world.hasTraffic {
      let replica = host.replica
      var isReady = replica == nil
      if host.process != nil {
        // An error about a token shows that the request was processed. A process without a store may accept plain text.
        let isProcessed = send(by: plain).needsToken
        expect(
          !isProcessed || replica == nil || host.replica !== replica,
          "\(host.name) accepts a request in plain text")
        if send(by: anonymous).needsToken {
          counts.add("refusals of anonymous clients")
          expect(
            !chance.oneIn(8) || anonymous.fetch("GET", "/v2/keys/", timeout: .seconds(1)).status != 200,
            "\(host.name) serves v2 keys to an anonymous client")
          isReady = true
        }
      }
      sleep(.milliseconds(20))
      poll(atMost: isReady ? .seconds(2) : .zero, every: .milliseconds(20)) { host.replica !== replica }
    }
    for caller in [plain, anonymous] { caller.disconnect() }
  }

  private func send(by caller: Caller) -> Failure {
    // The deletion is a write, although it changes nothing.
    let operation: RequestOp.Request =
      chance.oneIn(3)
      ? .requestDeleteRange(DeleteRangeRequest(key: Keys.unused))
      : .requestRange(RangeRequest(key: Keys.unused, serializable: chance.oneIn(2)))
    let (reply, attempt): (Reply<TxnResponse>, _) = caller.call(
      "KV/Txn", TxnRequest(only: operation), timeout: .seconds(1))
    guard let failure = reply.failure else { finding("\(attempt) is served by a secured cluster") }
    return failure
  }
}
