import EtcdBase
import EtcdWire

/// Changes the messages of one call on their way; nil leaves them as they are.
package struct Rewriting {
  package typealias Change = (ByteSpan) throws(RPCStatus) -> Bytes
  package var request: Change?
  package var reply: Change?
  /// Its replies depend on its earlier requests, so calls cannot share it.
  var keepsState: Bool

  package init(request: Change? = nil, reply: Change? = nil, keepsState: Bool = false) {
    (self.request, self.reply, self.keepsState) = (request, reply, keepsState)
  }
}

extension Rewriting {
  init<Query: WireMessage, Reply: WireMessage>(
    _: Query.Type, _: Reply.Type, keepsState: Bool = false,
    _ into: @escaping (inout Query) throws(RPCStatus) -> Void,
    _ out: @escaping (inout Reply) -> Void
  ) {
    self.init(
      request: Self.change(into), reply: Self.change { (reply: inout Reply) in out(&reply) },
      keepsState: keepsState)
  }

  /// Leaves the replies as they are.
  static func checking<Query: WireMessage>(
    _: Query.Type, _ check: @escaping (inout Query) throws(RPCStatus) -> Void
  ) -> Rewriting { Rewriting(request: change(check)) }

  /// Leaves the requests as they are.
  package static func changingReply<Reply: WireMessage>(_: Reply.Type, _ out: @escaping (inout Reply) -> Void)
    -> Rewriting
  {
    Rewriting(reply: change { (reply: inout Reply) in out(&reply) })
  }

  /// Requests pass this rewriting and then `inner`; replies pass them in the opposite order.
  package func around(_ inner: Rewriting) -> Rewriting {
    Rewriting(
      request: Self.chain(request, inner.request), reply: Self.chain(inner.reply, reply),
      keepsState: keepsState || inner.keepsState)
  }

  private static func change<Message: WireMessage>(_ body: @escaping (inout Message) throws(RPCStatus) -> Void)
    -> Change
  {
    { bytes throws(RPCStatus) in
      var message: Message = try bytes.decoded(Message.self)
      try body(&message)
      return message.encoded()
    }
  }

  private static func chain(_ first: Change?, _ second: Change?) -> Change? {
    guard let first, let second else { return first ?? second }
    return { bytes throws(RPCStatus) in
      let between: Bytes = try first(bytes)
      return try between.withSpan(second)
    }
  }
}
