import EtcdBase
import EtcdHTTP

/// A small request of the proxy itself on one connection. It gathers the reply.
final class ProbeCall: CallHandler {
  /// Gets the call, and the beginning of its body.
  typealias Done = (Call, Result<Bytes, CallFailure>) -> Void

  private var call: Call?
  private var body: Bytes = []
  private var done: Done?

  /// Nil if the connection cannot be used. Otherwise calls `done` once, after `init` has returned.
  init?(_ connection: UpstreamConnection, get path: String, _ done: @escaping Done) {
    guard let call = connection.get(path, [IdentityProbe.field: "true"], self) else { return nil }
    (self.call, self.done) = (call, done)
  }

  /// The same for a gRPC call with an empty message.
  init?(_ connection: UpstreamConnection, call path: String, _ metadata: HeaderList, _ done: @escaping Done) {
    guard let call = connection.open(path, timeout: nil, metadata: metadata, self) else { return nil }
    (self.call, self.done) = (call, done)
    call.sendMessage([])
    call.finish()
  }

  /// `done` is not called.
  func cancel() {
    done = nil
    call.take()?.cancel()
  }

  func callBody(_ call: Call, _ bytes: UnsafeRawBufferPointer) {
    if body.count + bytes.count <= Limits.Page.bodyBytes { body.append(contentsOf: bytes) }
    call.consumed(bytes.count)
  }

  func callEnded(_ call: Call) { done.take()?(call, .success(body)) }
  func callFailed(_ call: Call, _ failure: CallFailure) { done.take()?(call, .failure(failure)) }
}
