import EtcdBase
import EtcdReplica
import EtcdWire

/// Checks that a member of a secured cluster serves neither plain text nor an anonymous client, from its first start on.
struct Stranger {
  private let host: MemberHost
  private let caller: Caller

  static func watch(_ host: MemberHost) {
    for usesTLS in [false, true] { world.operatorProcess.spawn { Stranger(host, usesTLS: usesTLS).run() } }
  }

  private init(_ host: MemberHost, usesTLS: Bool) {
    self.host = host
    caller = Caller(usesTLS ? "the stranger with TLS" : "the stranger without TLS")
    caller.tls = usesTLS ? .anonymous : nil
    caller.use(host)
  }

  /// Its request waits at a member that is starting, and so is among the first that the member serves.
  private func run() {
    while world.hasTraffic {
      let replica = host.replica
      // A process without a store drops every connection, and frequent handshakes would slow the run down.
      let isRefused = host.process == nil || send(to: replica) || replica == nil
      sleep(.milliseconds(20))
      poll(atMost: isRefused ? .seconds(2) : .zero, every: .milliseconds(20)) { host.replica !== replica }
    }
    caller.disconnect()
  }

  /// Returns false if the member may still be starting.
  private func send(to replica: Replica?) -> Bool {
    let sentAt = now
    // The deletion is a write, although it changes nothing.
    let operation: RequestOp.Request =
      chance.oneIn(4)
      ? .requestDeleteRange(DeleteRangeRequest(key: Keys.unused))
      : .requestRange(RangeRequest(key: Keys.unused, serializable: !chance.oneIn(4)))
    let txn = TxnRequest(only: operation)
    // Only over HTTP/1.1 does a client send its request before the server has said anything.
    let (reply, attempt): (Reply<TxnResponse>, _) =
      chance.oneIn(4) ? caller.call("KV/Txn", txn) : caller.post("kv/txn", txn, timeout: .seconds(5))
    guard let failure = reply.failure else { finding("\(attempt) is served by a secured cluster") }
    guard case .status = failure.cause else { return caller.tls == nil && now - sentAt < .seconds(1) }
    guard failure.needsToken else { return true }
    counts.add("refusals of anonymous clients")
    // This error shows that the request was processed. Only a process without a store may accept plain text.
    expect(
      caller.tls != nil || replica == nil || host.replica !== replica,
      "\(host.name) accepts a request in plain text")
    expect(
      !chance.oneIn(8) || caller.fetch("GET", "/v2/keys/").status != 200,
      "\(host.name) serves v2 keys to an anonymous client")
    return true
  }
}
