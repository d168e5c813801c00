import EtcdBase

// The forms of a status in the JSON gateway.
extension RPCStatus {
  /// The gateway's body for a call that failed: `{"error":T,"message":T,"code":N}`.
  package var gatewayBody: Bytes {
    JSONValue(["error": .string(message), "message": .string(message), "code": .integer(code.rawValue)])
      .serialized()
  }

  /// The gateway's last line for a stream that failed.
  package var gatewayStreamBody: Bytes {
    let error: JSONValue = JSONValue([
      "grpc_code": .integer(code.rawValue), "http_code": .integer(code.httpStatus),
      "message": message.isEmpty ? nil : .string(message),
      "http_status": .string(reasonPhrase(code.httpStatus)),
      // Clients of etcd 3.6 and later read this one.
      "code": .integer(code.rawValue),
    ])
    return JSONValue(["error": error]).serialized()
  }
}
