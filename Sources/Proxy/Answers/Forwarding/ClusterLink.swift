import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdUpstream
import EtcdWire

/// What the sources of answers need in order to call the members themselves.
package final class ClusterLink {
  package let members: UpstreamMembers
  /// For the proxy's own calls. It has no user.
  package let client: Client
  package let order: RevisionOrder
  package var limits: MessageLimits { didSet { calls.settings.receiveBytes = limits.reply } }
  private let calls: OwnCalls
  package let log: Log

  package init(
    _ members: UpstreamMembers, ordersReads: Bool, limits: MessageLimits, seed: UInt64,
    log: Log
  ) {
    (self.members, self.limits, self.log) = (members, limits, log)
    var settings = ClientSettings(endpoints: [])
    (settings.seed, settings.receiveBytes) = (seed, limits.reply)
    calls = OwnCalls(members, settings)
    client = Client(calls)
    order = RevisionOrder(isEnforced: ordersReads)
  }

  package var loop: EventLoop { members.loop }

  /// For reads that no client sees, and to which the limit on responses therefore does not apply.
  package var unlimitedClient: Client {
    var settings: ClientSettings = calls.settings
    settings.receiveBytes = Limits.Client.receiveBytes
    return Client(OwnCalls(members, settings))
  }
}

/// The longest messages that a proxy accepts, in bytes of their gRPC form.
package struct MessageLimits: Sendable {
  package let grpcRequest: Int
  package let jsonRequest: Int
  package let reply: Int

  /// A flag has set a limit, which applies to calls in JSON too.
  package var restrictJSON: Bool {
    jsonRequest != Limits.HTTPProxy.messageBytes || reply < Limits.Client.receiveBytes
  }

  package init(grpcRequest: Int, jsonRequest: Int, reply: Int) {
    (self.grpcRequest, self.reply) = (grpcRequest, reply)
    // The limit of the JSON text is a multiple of this, and must not overflow.
    self.jsonRequest = min(jsonRequest, Limits.Client.receiveBytes)
  }
}

extension Client {
  /// Makes a unary call of the proxy itself, once: anonymous, or with the token in a client's `metadata`. Calls `done` once, after
  /// this method has returned.
  package func callOnce(
    _ path: String, _ message: some WireMessage, metadata: HeaderList = HeaderList(), timeout: TimeSpan,
    _ done: @escaping (Result<Bytes, RPCStatus>) -> Void
  ) {
    attempt(EtcdRPC.method(path), message.encoded(), RPCOptions(deadline: now + timeout, metadata: metadata)) {
      done($0.mapError(\.status))
    }
  }

  /// Reads once, and calls `done` with the reason of a failure; with nil after a success.
  package func probe(
    _ range: RangeRequest, metadata: HeaderList = [:], timeout: TimeSpan, _ done: @escaping (RPCStatus?) -> Void
  ) {
    callOnce("/etcdserverpb.KV/Range", range, metadata: metadata, timeout: timeout) {
      if case .failure(let status) = $0 { done(status) } else { done(nil) }
    }
  }
}

extension RPCStatus {
  package var isLackOfRights: Bool {
    [Self.permissionDenied, .userEmpty].contains { $0.message == message }
  }
}
