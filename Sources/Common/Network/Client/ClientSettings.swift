import EtcdBase
import EtcdTLS

/// The settings of a client.
package struct ClientSettings {
  /// As operators write them. The scheme of the first decides whether all are encrypted.
  package var endpoints: [String]
  /// Each endpoint's own scheme decides instead. DNS discovery may return both kinds.
  package var mixesSchemes = false
  /// Endpoints with `http` are called with TLS too. For URLs from a member list, which must not lead a client away from TLS.
  package var encryptsAll: Bool = false
  package var keepaliveTime = TimeSpan.zero
  package var keepaliveTimeout = TimeSpan.seconds(20)
  /// Encrypts where endpoints have no scheme or `https`; nil means plain, or the system's authorities for `https`.
  package var tls: TLSSettings?
  /// From a join secret: for a client port, and then for a peer port. Every connection tries these first, whatever its scheme. It falls back
  /// to the scheme and `tls` only if the server does not speak TLS, or has a certificate that no secret has issued.
  package var secretTLS: [TLSSettings] = []
  /// Both empty: no authentication.
  package var user = ""
  package var password = ""
  /// Tried if `password` is refused. See `Secret.markedBytes`.
  package var markedPassword: String?
  /// Set by `usePassword(in:)`. `password` is then the content that the file had at the start.
  package internal(set) var passwordFile: PasswordFile?
  /// Etcd's clients send nothing without a password, and a server knows them by their certificate or not at all.
  var canSignIn: Bool { !user.isEmpty && !password.isEmpty }
  /// For a command that runs until it is stopped. See `Balancer`.
  package var isLongLived: Bool = false
  /// Limits how long calls wait for a connection; nil: until their own deadline.
  package var connectWait: ConnectWait?
  package struct ConnectWait: Sendable {
    package var longest: TimeSpan
    /// While every endpoint has failed.
    package var duringOutage: TimeSpan
    package init(longest: TimeSpan, duringOutage: TimeSpan) {
      self.longest = longest
      self.duringOutage = duringOutage
    }
  }
  /// Calls fail at once if every endpoint has an error that waiting cannot fix. To find out, an endpoint that closes the
  /// connection is probed with TLS if it was tried without, and the other way round.
  package var failsFast = false
  /// The longest messages of calls.
  package var sendBytes = Limits.Client.sendBytes
  package var receiveBytes = Limits.Client.receiveBytes
  /// Go's gRPC proxy passes etcd's errors on with the code UNKNOWN. With this, they get their own codes back.
  package var restoresErrorCodes: Bool = false
  /// Seeds the random part of retry intervals.
  package var seed: UInt64 = 1
  /// Called for each failed attempt of a call; attempts count from 0.
  package var onFailedAttempt: (_ target: String, _ attempt: Int, _ status: RPCFailure) -> Void = { _, _, _ in }

  package init(endpoints: [String]) { self.endpoints = endpoints }
}

/// The reason why a client cannot be created.
package enum ClientError: Error, CustomStringConvertible {
  case noEndpoints
  case tls(TLSError)

  package var description: String {
    switch self {
    case .noEndpoints: "etcdclient: no available endpoints"
    case .tls(let error): error.description
    }
  }
}
