import TLS

/// The TLS context of one client's connections.
struct EndpointTLS {
  private let mixesSchemes: Bool
  /// For all endpoints, or with `mixesSchemes` for those with `https`.
  private var context: TLSContext?

  /// Reads the files at once, so that errors show at the start.
  init(_ settings: ClientSettings) throws(ClientError) {
    guard !settings.endpoints.isEmpty else { throw .noEndpoints }
    mixesSchemes = settings.mixesSchemes
    let endpoints: [ClientEndpoint] = settings.endpoints.map { ClientEndpoint($0) }
    if let deciding = endpoints.first(where: { !settings.mixesSchemes || $0.scheme == .https }) {
      context = try Client.context(settings, deciding)
    }
  }

  func context(for endpoint: ClientEndpoint) -> TLSContext? {
    mixesSchemes && endpoint.scheme != .https ? nil : context
  }
}
