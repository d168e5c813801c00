extension Etcd {
  /// The certificates for TLS. Files are read for every new connection, so rotated certificates need no restart.
  public struct TLS: Sendable {
    /// Printing it does not reveal the key.
    struct PEM: Sendable, CustomReflectable {
      var ca: String?
      var certificate: String?
      var key: String?

      var customMirror: Mirror { Mirror(self, children: [:]) }
    }

    /// The CA certificates to trust, or nil for those of the system.
    public var caFile: String?
    /// The client's certificate chain.
    public var certificateFile: String?
    /// The private key of the client's certificate.
    public var keyFile: String?
    /// The name to expect in the server's certificate, or nil for the host of the endpoint. SwiftNIO also accepts a certificate for the IP
    /// address to which it has connected.
    public var serverName: String?
    private(set) var pem: PEM = PEM()
    private var provider: Provider<TLS>?

    /// Creates a configuration. Set both or neither of `certificateFile` and `keyFile`.
    public init(
      caFile: String? = nil, certificateFile: String? = nil, keyFile: String? = nil, serverName: String? = nil
    ) {
      self.caFile = caFile
      self.certificateFile = certificateFile
      self.keyFile = keyFile
      self.serverName = serverName
    }

    /// Creates a configuration from PEM text. A file that you set afterwards takes the place of the corresponding text.
    ///
    /// - Parameters:
    ///   - ca: The CA certificates to trust, or nil for those of the system.
    ///   - certificate: The client's certificate chain.
    ///   - key: The unencrypted private key of that certificate.
    ///   - serverName: See ``serverName``.
    /// - Returns: The configuration.
    public static func pem(
      ca: String? = nil, certificate: String? = nil, key: String? = nil, serverName: String? = nil
    ) -> TLS {
      var tls = TLS(serverName: serverName)
      tls.pem = PEM(ca: ca, certificate: certificate, key: key)
      return tls
    }

    /// Creates a configuration that calls `provide` for each new connection. Properties that you set afterwards override its result.
    ///
    /// The closure is called often during an outage, so it should return a cached value. It must not block its thread for long.
    public static func rotating(_ provide: @escaping @Sendable () async throws -> TLS) -> TLS {
      var tls = TLS()
      tls.provider = Provider(subject: "certificates", failure: .tls, provide: provide)
      return tls
    }

    func current() async throws -> TLS {
      guard var tls = try await provider?.value(until: .after(ClientLimits.backgroundTimeout)).current() else {
        return self
      }
      for property in [\TLS.caFile, \.certificateFile, \.keyFile, \.serverName] {
        tls[keyPath: property] = self[keyPath: property] ?? tls[keyPath: property]
      }
      return tls
    }
  }
}
