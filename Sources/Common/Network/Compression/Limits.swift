import EtcdBase

extension Limits.HTTP2 {
  /// Longest frame that we accept. HTTP/2's default, and the least that is allowed.
  package static var frameBytes: Int { 16_384 }
}
