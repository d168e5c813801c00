import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdInternalClient
import EtcdTLS
import EtcdTransport

/// Decides for each URL whether the v2 mode uses TLS, and with which certificates, as `Client` does for the v3 mode.
struct V2Dialer {
  /// For a server that does not use the join secret.
  private let usual: PeerCall.Dialer
  private var settings: ClientSettings = ClientSettings(endpoints: [])

  init(_ usual: PeerCall.Dialer, _ choice: TLSChoice, encryptsAll: Bool) {
    self.usual = usual
    settings.tls = choice.files
    settings.secretTLS = choice.secretTLS
    settings.encryptsAll = encryptsAll
  }

  var loop: EventLoop { usual.loop }

  /// With the join secret, this makes a connection of its own, so that no request is sent twice.
  func route(to url: EndpointURL, timeout: TimeSpan) -> (dialer: PeerCall.Dialer, url: EndpointURL) {
    let secure: EndpointURL =
      url.scheme == .http ? EndpointURL(scheme: .https, host: url.host, port: url.port) : url
    guard !settings.secretTLS.isEmpty, !url.scheme.isUnix,
      var secretTLS = check([url.text], timeout: timeout).secretTLS
    else {
      return (usual, settings.encryptsAll ? secure : url)
    }
    secretTLS.protocols = []
    let tls: TLSContext? = try? TLSContext(.client, secretTLS)
    return (
      PeerCall.Dialer(loop: loop, resolver: usual.resolver, tls: tls, dialTimeout: usual.dialTimeout), secure
    )
  }

  /// One line for each endpoint that cannot be reached: why, and what to do.
  func advice(_ endpoints: [String]) -> [String] {
    // The v2 mode has other names for these flags.
    check(endpoints).failures.map {
      $0.advice.replacing("--cacert", with: "--ca-file").replacing("--cert ", with: "--cert-file ")
        .replacing("--cert:", with: "--cert-file:").replacing("--key", with: "--key-file")
    }
  }

  private func check(_ endpoints: [String], timeout: TimeSpan? = nil) -> (
    failures: [EndpointFailure], secretTLS: TLSSettings?
  ) {
    var settings: ClientSettings = settings
    settings.endpoints = endpoints
    var check: ConnectCheck?
    let failures: [EndpointFailure]? = try? loop.wait {
      check = try ConnectCheck(loop, settings, timeout: timeout, $0)
    }
    return (failures ?? [], check?.secretTLS)
  }
}
