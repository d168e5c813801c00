import EtcdBase
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdTracing
import EtcdWire

/// The context of a call whose messages the proxy decodes. Every stage and every source works on it.
package final class ProxyCall: CallContext {
  /// Hides the encoding, and has the deadline, the metadata and the flow control. It owns this context until the call ends.
  package let server: ServerCall
  package let head: CallHead
  /// Set by a source that needs the call's later events.
  package var answer: (any PendingAnswer)?
  /// Called once when a member's reply begins to arrive, with the length of its first message. The client has seen none of it yet.
  package var onReplyBegins: ((_ bytes: Int) -> Void)?
  /// Called with the revision of a member's reply, before the client sees any of it.
  package var onRevision: ((Int64) -> Void)?
  /// Called with a member's reply as the client gets it, unless it is too long for the cache.
  package var onReply: ((Bytes) -> Void)?
  /// Called when the call is over, whatever its outcome.
  package var onEnd: (() -> Void)?
  /// A serializable read must not be answered below this revision.
  package var lowestRevision: Int64 = 0
  package let hiddenKeyBytes: Int
  private lazy var rewriting: Rewriting = head.rules.rewriting(of: server.method)
  /// The member has confirmed that the keys of its reply lack the prefix already.
  var isPrefixOmitted: Bool = false
  /// What has arrived of members' replies.
  var receivedReplyBytes: Int = 0
  private var nextSource: Int = 0
  private var decodedTxn: TxnRequest?

  package init(_ server: ServerCall, _ head: CallHead) {
    (self.server, self.head) = (server, head)
    hiddenKeyBytes = head.prefix.count
    server.context = self
    // Each tenant has its own rules.
    if head.tenantUser != nil { server.exchange.charge(to: ObjectIdentifier(head.rules)) }
  }

  package var kind: CallRoute.Kind { head.route.kind }
  package var exchange: Exchange { server.exchange }
  package var namespace: Namespace { head.rules.namespace }

  // MARK: Rewriting keys

  /// Takes an admitted request of the client, and gives it to the sources with absolute keys.
  package func rewriteKeys(_ message: ByteSpan) throws(RPCStatus) {
    guard hiddenKeyBytes > 0 else { return try deliver(message) }
    if kind == .range, EncodedRange.withPrefix(head.prefix, message, { passOn($0) }) { return }
    guard let rewritten = try rewriting.request?(message) else { return try deliver(message) }
    try rewritten.withSpan { message throws(RPCStatus) in try deliver(message) }
  }

  /// Adds a change to the later messages of a call in a namespace. It sees absolute keys.
  package func addRewriting(_ inner: Rewriting) { rewriting = rewriting.around(inner) }

  /// A stream has its source before its first request.
  private func deliver(_ message: ByteSpan) throws(RPCStatus) {
    if let answer { try answer.receive(message, for: self) } else { passOn(message) }
  }

  // MARK: Answering

  /// Offers the call to the sources that have not seen it yet.
  package func passOn(_ message: ByteSpan) {
    answer = nil
    defer { decodedTxn = nil }
    do throws(RPCStatus) {
      while !server.isFinished {
        server.trace?.answerer = head.route.sources[nextSource].traceName
        nextSource += 1
        if try head.route.sources[nextSource - 1].serve(self, message) { return }
      }
    } catch { server.fail(error) }
  }

  /// Offers a unary call to its sources again, after the last one has given it back.
  func startOver(_ message: ByteSpan) {
    nextSource = head.route.sources.prefix(while: \.admitsCalls).count
    passOn(message)
  }

  /// The call's transaction, which is decoded once for all sources.
  package func txn(_ message: ByteSpan) throws(RPCStatus) -> TxnRequest {
    if let decodedTxn { return decodedTxn }
    let txn = try message.decoded(TxnRequest.self)
    decodedTxn = txn
    return txn
  }

  // MARK: Restoring keys

  /// These replies can be of any size, and need no other change than shorter keys; see `OmittedPrefix`.
  var asksToOmitPrefix: Bool {
    hiddenKeyBytes > 0 && (kind == .range || kind == .txn || kind == .deleteRange || kind == .rangeStream)
  }

  var restoresKeys: Bool { hiddenKeyBytes > 0 && !isPrefixOmitted && rewriting.reply != nil }

  /// A reply with absolute keys, or some whole fields of one, as the client must see it.
  func restored(_ message: ByteSpan) throws(RPCStatus) -> Bytes {
    guard hiddenKeyBytes > 0, !isPrefixOmitted, let restore = rewriting.reply else { return Bytes(message) }
    return try restore(message)
  }

  /// The size of the reply so far, including what the client has not read yet of a member's reply.
  package var replyBytes: Int { max(receivedReplyBytes, server.sentBytes) }

  /// Sends the reply to a unary call, or one message of a stream. It has absolute keys.
  package func send(_ message: Bytes) {
    do throws(RPCStatus) {
      sendRestored(
        restoresKeys
          ? try message.withSpan { bytes throws(RPCStatus) in try restored(bytes) } : message)
    } catch { server.fail(error) }
  }

  package func send(_ reply: consuming RangeResponse) {
    if restoresKeys { namespace.out(&reply) }
    server.reply(reply)
  }

  package func send(_ reply: consuming TxnResponse) {
    if restoresKeys { namespace.out(&reply) }
    server.reply(reply)
  }

  /// The same for a message that is in the client's namespace already.
  package func sendRestored(_ message: Bytes) {
    message.withSpan {
      server.method.kind.streamsResponses ? server.send(encoded: $0) : server.reply(encoded: $0)
    }
  }

  package func callFinished() {
    onReplyBegins = nil
    answer.take()?.ended(self)
    onEnd.take()?()
  }
}
