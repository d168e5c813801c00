import EtcdBase
import EtcdHTTP

extension Route {
  /// A PUT that changes the cluster. A web page must not be able to send it through an operator's browser.
  package static func command(_ page: @escaping (PageRequest) -> Void) -> Route {
    Route(
      method: .put,
      answer: .page {
        $0.exchange.headers.contains("origin") ? PlainText.reply($0.exchange, 403, "Forbidden\n") : page($0)
      })
  }
}

extension PageRequest {
  package func reply(_ status: Int, _ json: JSONValue) {
    exchange.respond(
      status, ["content-type": "application/json"], body: json.serialized(escapesHTML: false) + "\n".bytes)
  }
}
