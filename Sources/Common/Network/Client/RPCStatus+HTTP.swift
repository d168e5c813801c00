import EtcdHTTP
import EtcdWire

extension RPCStatus {
  package init(_ fault: GRPC.Fault) {
    self.init(StatusCode(rawValue: UInt32(max(0, fault.code))), fault.message)
  }

  /// The status of a call that ended without one. As grpc-go: internal/transport/http_util.go, http2ErrConvTab.
  /// A stream that the server has canceled is `UNAVAILABLE` here: proxies pass this status on, and clientv3 resends a write after `CANCELED`.
  package init(_ failure: CallFailure) {
    switch failure {
    case .notProcessed, .connectionLost: self.init(.unavailable, "transport is closing")
    case .cancelled: self = .contextCanceled
    case .malformed(let reason): self.init(.internalError, "transport: \(reason)")
    case .reset(let code):
      self.init(
        code == .cancel ? .unavailable : .internalError,
        "stream terminated by RST_STREAM with error code: \(code)")
    }
  }
}
