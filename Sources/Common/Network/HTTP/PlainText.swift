import EtcdBase

/// Short plain-text replies, as Go's `http.Error` sends them.
package enum PlainText {
  package static func reply(
    _ exchange: Exchange, _ status: Int, _ text: String, _ headers: HeaderList = HeaderList()
  ) {
    var headers = headers
    headers.add("content-type", "text/plain; charset=utf-8")
    headers.add("x-content-type-options", "nosniff")
    exchange.respond(status, headers, body: text.bytes)
  }

  package static func notFound(_ exchange: Exchange) { reply(exchange, 404, "404 page not found\n") }

  package static func methodNotAllowed(_ exchange: Exchange, allow: String) {
    reply(exchange, 405, "Method Not Allowed\n", ["allow": allow])
  }

  /// A whole page in plain text. Without `x-content-type-options`, which Go sends with errors only.
  package static func page(_ exchange: Exchange, _ text: String) {
    exchange.respond(200, ["content-type": "text/plain; charset=utf-8"], body: text.bytes)
  }
}
