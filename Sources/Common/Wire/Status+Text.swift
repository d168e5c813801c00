import Base

// The forms of a status in the JSON gateway.
extension RPCStatus {
  /// The gateway's body for a call that failed: `{"error":T,"message":T,"code":N}`.
  package var gatewayBody: Bytes {
    JSONValue.object([
      .init("error", .string(message)), .init("message", .string(message)),
      .init("code", .integer(code.rawValue)),
    ]).serialized()
  }

  /// The gateway's last line for a stream that failed.
  package var gatewayStreamBody: Bytes {
    var error: [JSONValue.Member] = [
      .init("grpc_code", .integer(code.rawValue)), .init("http_code", .integer(code.httpStatus)),
    ]
    if !message.isEmpty { error.append(.init("message", .string(message))) }
    error.append(.init("http_status", .string(reasonPhrase(code.httpStatus))))
    return JSONValue.object([.init("error", .object(error))]).serialized()
  }
}
