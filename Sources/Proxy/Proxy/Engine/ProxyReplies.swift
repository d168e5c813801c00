import Base
import HTTP
import Upstream

/// Errors that a proxy itself sends.
enum ProxyReplies {
  /// As etcd 3.4: etcdserver/api/v2http/httptypes/errors.go.
  static func message(
    _ exchange: Exchange, _ status: Int, _ text: String, _ fields: HeaderList = HeaderList()
  ) {
    let body = JSONValue(["message": .string(text)]).serialized()
    var head: HeaderList = ["content-type": "application/json"]
    head.append(fields)
    exchange.respond(status, head, body: body)
  }

  static func fault(_ exchange: Exchange, _ fault: GRPC.Fault) {
    exchange.isGRPC ? exchange.replyError(fault) : gateway(exchange, fault)
  }

  /// A gRPC error in the JSON gateway's form. As grpc-gateway 1.x: runtime/errors.go.
  static func gateway(_ exchange: Exchange, _ fault: GRPC.Fault) {
    let body = JSONValue([
      "error": .string(fault.message), "message": .string(fault.message), "code": .integer(fault.code),
    ]).serialized()
    let status =
      switch fault.code {
      case 3: 400
      case 7: 403
      case 8: 429
      case 14: 503
      default: 500
      }
    exchange.respond(status, ["content-type": "application/json"], body: body)
  }
}

extension ViaMark {
  /// Answers a request that came back. The mark in the reply tells its sender that no member has seen the request.
  func refuse(_ exchange: Exchange) {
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
