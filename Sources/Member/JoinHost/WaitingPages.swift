import EtcdBase
import EtcdHTTP
import EtcdJoin
import EtcdTelemetry
import EtcdTransport

/// The client and metrics ports of a process that waits: it is live, it is not ready, and it says why.
///
/// Any other request has its connection closed, and so does HTTP/2. Clients and proxies then treat the process as down and fail over, which
/// they would not do after an error response to a write.
struct WaitingPages {
  let reason: () -> String
  /// An operator has run `etcdctl cluster init`.
  var allow: (Presence.Consent) -> Void = { _ in }

  func context(log: Log) -> ServerContext {
    var table = PageTable()
    table["/livez"] = .get { PlainText.page($0.exchange, "ok\n") }
    table["/livez/"] = table["/livez"]
    table["/readyz"] = .get { PlainText.reply($0.exchange, 503, "[-]join failed: \(reason())\n\n") }
    table["/readyz/"] = table["/readyz"]
    table["/health"] = .get(health)
    table["/metrics"] = .get {
      var text = MetricsText()
      text.begin("etcd_join_waiting", .gauge, "1 while the process waits to become a member or for a leader.")
      text.sample(UInt64(1))
      $0.exchange.respond(200, ["content-type": "text/plain; version=0.0.4; charset=utf-8"], body: text.bytes)
    }
    table["/cluster"] = .get(status)
    table["/cluster/init"] = .command { request in
      let isClientPort = (request.exchange.connection?.owner as? Connection)?.isOnClientPort == true
      guard isClientPort else { return PlainText.notFound(request.exchange) }
      allow(request.query["force"] == "true" ? .forced : .given)
      status(request)
    }
    table["/"] = .any { $0.exchange.reset(.refusedStream) }
    let context = ServerContext(handler: Pages(table, access: nil, log: log))
    context.servesHTTP2 = false
    return context
  }

  /// Liveness probes use `serializable=true`.
  private func health(_ request: PageRequest) {
    let isLive = request.query["serializable"] == "true"
    request.reply(
      isLive ? 200 : 503,
      JSONValue(["health": .string("\(isLive)"), "reason": .string("WAITING: " + reason())]))
  }

  private func status(_ request: PageRequest) { request.reply(200, JSONValue(["waiting": .string(reason())])) }
}

extension Route {
  /// A PUT that changes the cluster. A web page must not be able to send it through an operator's browser.
  static func command(_ page: @escaping (PageRequest) -> Void) -> Route {
    Route(
      method: .put,
      answer: .page {
        $0.exchange.headers.contains("origin") ? PlainText.reply($0.exchange, 403, "Forbidden\n") : page($0)
      })
  }
}

extension PageRequest {
  func reply(_ status: Int, _ json: JSONValue) {
    exchange.respond(
      status, ["content-type": "application/json"], body: json.serialized(escapesHTML: false) + "\n".bytes)
  }
}
