// Fetch: HTTP requests through libcurl, for discovery services and object stores.
//
// It may import Base, and is the only module that uses libcurl, which is loaded with the first request. It never uses the event
// loop: a call blocks its thread until the reply is there.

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
  /// CA certificates in PEM, in place of the system's file of them. The system's directory of certificates is trusted in any case.
  package var caCertificates: Bytes?
  package var followsRedirects = false
  package var signature: AWSSignature?
  /// A longer reply is an error, unless it is received in pieces.
  package var replyBytes: Int

  package init(_ method: String, _ url: String, replyBytes: Int) {
    self.method = method
    self.url = url
    self.replyBytes = replyBytes
  }
}

/// What libcurl needs to sign a request with AWS's version 4.
package struct AWSSignature: Sendable {
  package var region: String
  package var service: String
  package var accessKey: String
  package var secretKey: String

  package init(region: String, service: String, accessKey: String, secretKey: String) {
    self.region = region
    self.service = service
    self.accessKey = accessKey
    self.secretKey = secretKey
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
