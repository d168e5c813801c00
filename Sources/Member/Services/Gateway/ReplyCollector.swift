import EtcdBase
import EtcdWire

/// Receives the replies of a call in place of its client. The callbacks run inside the call's service, and must not begin another call.
package final class ReplyCollector {
  /// Gets a message of a stream, or some whole fields of a unary reply.
  private let onFields: (ByteSpan) throws(DecodeError) -> Void
  /// Gets nil after a success. It is not called for a canceled call.
  let onEnd: (RPCStatus?) -> Void
  private(set) var byteCount: Int = 0

  package init(
    onFields: @escaping (ByteSpan) throws(DecodeError) -> Void,
    onEnd: @escaping (RPCStatus?) -> Void
  ) {
    self.onFields = onFields
    self.onEnd = onEnd
  }

  func receive(_ fields: ByteSpan) throws(DecodeError) {
    byteCount += fields.count
    try onFields(fields)
  }
}
