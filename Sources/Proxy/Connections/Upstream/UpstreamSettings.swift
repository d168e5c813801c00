import EtcdBase
import EtcdHTTP
import EtcdInternalClient
import EtcdSettings
import EtcdTLS

/// The part of a `ProxyConfiguration` that says how members are probed, chosen and called.
package struct UpstreamSettings: Sendable {
  package var timings: EndpointTable.Timings
  package var wording: ProxyWording.Style
  /// Voters are probed with `GET /health`, which also reports alarms, instead of gRPC's health check.
  package var probesPage: Bool = false
  /// While an outage is suspected or on, only a linearizable read counts as an answer, and a probe does not. See `OutageMonitor`.
  package var confirmsByReads: Bool = false
  /// Clients make their own TLS connections to the members. The proxy has to find out whether an endpoint uses TLS, and may lack a
  /// certificate for it.
  package var passesTLSThrough: Bool = false
  package var sendsProxyProtocol: Bool = false
  /// How long a gRPC call waits for a connected member. Nil: it tries each member once, as all other requests do.
  package var connectWait: ClientSettings.ConnectWait?
  package var dialTimeout: TimeSpan
  /// Zero: none.
  package var readTimeout: TimeSpan = .zero
  package var writeTimeout: TimeSpan = .zero
  /// These replace the timeouts above on HTTP/2 connections, where a timeout fails the calls of many clients.
  package var sharedDialTimeout: TimeSpan?
  package var sharedWriteTimeout: TimeSpan?
  var removalTime: TimeSpan = Limits.Upstream.removalTime
  package var keepalive: Keepalive = Keepalive(
    interval: Limits.HTTPProxy.pingInterval, timeout: Limits.HTTPProxy.pingTimeout, onlyWithStreams: true)
  package var prefersNearest: Bool = false
  /// Shares by `host:port`. If there are any, the other endpoints have 1.
  package var weights: [String: UInt16] = [:]
  package var endpointTLS: TLSSettings = TLSSettings()
  package var peerTLS: TLSSettings = TLSSettings()
  /// The files of `endpointTLS` are read at the start, so that a mistake shows.
  package var certificateCheck: ProxyCompatibility.CertificateCheck = .calls

  package init(failureWait: TimeSpan, dialTimeout: TimeSpan, _ wording: ProxyWording.Style) {
    timings = EndpointTable.Timings(failureWait: failureWait)
    self.dialTimeout = dialTimeout
    self.wording = wording
  }
}
