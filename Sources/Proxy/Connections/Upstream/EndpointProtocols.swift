import EtcdBase

/// What an endpoint has refused to speak. With `--listen-client-http-urls`, a member serves gRPC and other HTTP requests on separate ports.
///
/// This is only a preference. If no other endpoint is left, a request is sent regardless, and its success corrects a wrong conclusion.
struct EndpointProtocols {
  /// When the endpoint last refused HTTP; nil if it has served HTTP since.
  private(set) var refusedHTTPAt: Instant?
  /// The member has said so, or the last health probe has concluded it, perhaps on another thread.
  var isKnownAsGRPCOnly: Bool = false
  var refusesGRPC: Bool = false

  /// - Parameter found: nil if the endpoint closed the new connection, which is how Go's gRPC server refuses HTTP/1.1.
  mutating func checked(_ lane: Lane, _ found: ConnectionCheck?, at now: Instant) {
    if found?.refusesHTTP ?? !lane.isHTTP2 {
      refusedHTTPAt = now
      if found != nil { isKnownAsGRPCOnly = true }
    } else if !lane.isHTTP2 || found?.isFromPage == true {
      (refusedHTTPAt, isKnownAsGRPCOnly) = (nil, false)
    }
  }
}
