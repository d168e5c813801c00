import EtcdBase
import EtcdHTTP
import EtcdServices
import EtcdWire

/// What a proxy's own services tell clients about their server.
final class ProxyStatus: ServerStatus, ReadAccounting {
  /// Nil without a mirror. Then all replies come from members, who tell clients about themselves.
  private let host: MirrorHost?

  init(_ host: MirrorHost?) { self.host = host }

  var memberCount: Int { 1 }
  func refusal(of exchange: Exchange, _ method: EtcdWire.Method) -> RPCStatus? { nil }
  func header() -> ResponseHeader { host?.header ?? ResponseHeader() }
  func record(_ query: ReadQuery, bytes: Int, took: TimeSpan) {}
}
