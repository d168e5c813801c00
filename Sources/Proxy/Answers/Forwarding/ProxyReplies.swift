import EtcdBase
import EtcdHTTP
import EtcdInternalClient
import EtcdUpstream
import EtcdWire

/// Errors that a proxy itself sends.
package enum ProxyReplies {
  /// As etcd 3.4: etcdserver/api/v2http/httptypes/errors.go.
  package static func message(
    _ exchange: Exchange, _ status: Int, _ text: String, _ fields: HeaderList = HeaderList()
  ) {
    let body = JSONValue(["message": .string(text)]).serialized()
    var head: HeaderList = ["content-type": "application/json"]
    head.append(fields)
    exchange.respond(status, head, body: body)
  }

  /// A gRPC error. A call in JSON gets it in the gateway's form. As grpc-gateway 1.x: runtime/errors.go.
  static func fault(_ exchange: Exchange, _ status: RPCStatus) {
    if exchange.isGRPC { return exchange.fail(status) }
    exchange.respond(status.code.httpStatus, ["content-type": "application/json"], body: status.gatewayBody)
  }

  /// The same with advice for people. It has a field of its own, because programs compare the message.
  package static func fault(_ exchange: Exchange, _ status: RPCStatus, hint: String) {
    guard exchange.isGRPC else {
      guard exchange.mayShowAdvice else { return fault(exchange, status) }
      let body: JSONValue = JSONValue([
        "error": .string(status.message), "message": .string(status.message),
        "code": .integer(status.code.rawValue), "hint": .string(hint),
      ])
      return exchange.respond(
        status.code.httpStatus, ["content-type": "application/json"], body: body.serialized())
    }
    var fields: HeaderList = ["grpc-status": String(status.code.rawValue)]
    for (name, text) in [("grpc-message", status.message), (RPCFailure.hintField, hint)] {
      fields.add(name, String(utf8: PercentEncoding.grpcMessage(text)))
    }
    exchange.endGRPC(fields)
  }
}

extension ViaMark {
  /// Answers a request that came back. The mark in the reply tells its sender that no member has seen the request.
  package func refuse(_ exchange: Exchange) {
    var fields = HeaderList()
    add(to: &fields)
    guard exchange.isGRPC else {
      return ProxyReplies.message(exchange, 508, "httpproxy: \(Self.refusal)", fields)
    }
    fields.add("grpc-status", "14")
    fields.add("grpc-message", "etcdproxy: \(Self.refusal)")
    exchange.endGRPC(fields)
  }
}

extension Exchange {
  /// curl, browsers and our `etcdctl` say what they accept, and show a reply's body. Etcd's clients do neither: their refusals stay as
  /// they are, to the byte.
  package var mayShowAdvice: Bool { headers.contains("accept") }
}
