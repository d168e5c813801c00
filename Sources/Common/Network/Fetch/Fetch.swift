// Fetch: HTTP requests through libcurl, for discovery services, object stores and health checks.
//
// It may import Base and TLS, and is the only module that uses libcurl, which is loaded with the first request. It never uses the event
// loop: a call blocks its thread until the reply is there.
//
// It is part of the unsafe core. Invariants: a request and its reply buffer outlive the transfer that points to them. A body leaves only
// as a copy, or as a span for the duration of one call.

import EtcdBase

/// One HTTP request.
package struct WebRequest: Sendable {
  package var method: String
  package var url: String
  /// Lines such as `Content-Type: text/plain`.
  package var headers: [String] = []
  package var body: Bytes?
  /// For the whole request. Nil: it may take for ever.
  package var timeout: TimeSpan?
  /// Ends a request that transfers less than a byte per second for so long. Nil: never.
  package var stallTimeout: TimeSpan?
  /// Ends a request that transfers no byte at all for so long. Nil: never.
  package var silenceTimeout: TimeSpan?
  /// CA certificates in PEM, in addition to the system's.
  package var caCertificates: Bytes?
  package var followsRedirects = false
  /// A longer reply is an error, unless it is received in pieces.
  package var replyBytes: Int
  /// A health check. It meets the server as a new run of curl would: with a new lookup, connection and TLS session, with HTTP/2 if the
  /// server offers it, and trusting only `caCertificates` if they are given. The body beyond `replyBytes` is read and discarded.
  package var isProbe: Bool = false

  package init(_ method: String, _ url: String, replyBytes: Int) {
    self.method = method
    self.url = url
    self.replyBytes = replyBytes
  }
}

package struct WebReply: Sendable {
  package var status: Int
  /// By names in lower case.
  package var headers: [String: String]
  /// Empty if it was received in pieces.
  package var body: Bytes
}

package enum WebFailure: Error, Hashable, Sendable {
  /// No complete reply: the connection failed, the request timed out, or the reply is too long.
  case unreachable(String)
  case cancelled
}
