extension Etcd {
  /// A user and its password. The client obtains a token with them, and renews it when the cluster rejects it.
  public struct Credentials: Sendable, CustomStringConvertible, CustomReflectable {
    private enum Source: Sendable {
      case fixed(user: String, password: String)
      case rotating(Provider<Credentials>)
    }

    private let source: Source

    private init(_ source: Source) { self.source = source }

    /// Creates credentials. They are also accepted while authentication is disabled.
    public init(user: String, password: String) { source = .fixed(user: user, password: password) }

    /// Creates credentials that call `provide` whenever the client needs a new token.
    ///
    /// While the closure throws or returns an outdated password, calls throw ``EtcdError/Code/authenticationFailed``, but running watches,
    /// views and locks keep retrying. The closure must not block its thread for long, or use this client.
    public static func rotating(_ provide: @escaping @Sendable () async throws -> Credentials) -> Credentials {
      Credentials(.rotating(Provider(subject: "credentials", failure: .authenticationFailed, provide: provide)))
    }

    /// The user, without the password.
    public var description: String { if case .fixed(let user, _) = source { user } else { "(rotating)" } }
    /// The user, without the password.
    public var customMirror: Mirror { Mirror(self, children: ["user": description]) }

    var canRotate: Bool { if case .rotating = source { true } else { false } }

    func current(until deadline: ContinuousClock.Instant) async throws -> (user: String, password: String) {
      switch source {
      case .fixed(let user, let password): (user, password)
      case .rotating(let provider): try await provider.value(until: deadline).current(until: deadline)
      }
    }
  }
}
