import EtcdBase

extension Limits.GRPCProxy {
  /// Keep-alives of one client stream without a reply. While there are more, the client is not read.
  package static var keepAlivesPerStream: Int { 1_024 }
}
