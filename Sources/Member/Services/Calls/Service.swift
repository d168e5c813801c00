import EtcdBase
import EtcdWire

/// One gRPC service. Its calls come from gRPC clients and through the JSON gateway.
package protocol Service: AnyObject {
  /// The service's name on the wire: `etcdserverpb.KV`.
  static var name: String { get }
  /// Handles the request of a unary call, or one message of a stream. The bytes are valid during the call only.
  func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus)
  /// The client has sent its last message.
  func requestsEnded(_ call: ServerCall)
  /// The client cancelled the call, or its deadline passed.
  func cancelled(_ call: ServerCall)
  /// The output of a stream has space again.
  func drained(_ call: ServerCall)
}

extension Service {
  package func requestsEnded(_ call: ServerCall) {}
  package func cancelled(_ call: ServerCall) {}
  package func drained(_ call: ServerCall) {}

  /// Decodes a request; bytes that are no such message get grpc-go's error.
  package func decode<Request: WireMessage>(_ type: Request.Type, _ bytes: ByteSpan)
    throws(RPCStatus)
    -> Request
  {
    do { return try Request(decoding: bytes) } catch {
      throw RPCStatus(.internalError, "grpc: error unmarshalling request: \(error)")
    }
  }
}

/// Stands for a service that this server does not have, so that the gateway refuses as gRPC does.
final class UnknownService: Service {
  static let name = ""
  func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    throw .unknownService(call.method.service)
  }
}
