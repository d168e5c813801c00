import GRPCCore
import NIOCore
import NIOSSL

/// The status with which a call has ended.
struct CallError: Error {
  let code: Status.Code
  let message: String
  /// An etcd-swift server has stated in a trailer that the request was neither proposed nor forwarded.
  var isUnsent: Bool = false
}

/// Why one attempt of a call has failed, and what may follow from that.
struct Failure: Error {
  enum Kind {
    /// The request was not sent, because there is no connection.
    case unsent
    /// The endpoint has refused the request without executing it. Another endpoint may serve it.
    case refused
    /// The request may or may not have been executed.
    case interrupted
    /// The request was refused because of its token, or for the lack of one.
    case needsToken
    /// The cluster's answer. Retrying would not change it.
    case final
  }

  /// What the failure shows about the connection.
  enum Symptom {
    case reply
    case silence
    case brokenConnection
  }

  var kind: Kind
  var code: EtcdError.Code
  var reason: String
  var symptom: Symptom = .reply
  /// How long the server took to send its error.
  var responseTime: Duration = .zero

  init(_ kind: Kind, _ code: EtcdError.Code, _ reason: String) {
    self.kind = kind
    self.code = code
    self.reason = reason
  }

  static func timeout(_ stage: AttemptProgress.Stage) -> Failure {
    var failure =
      switch stage {
      case .connecting, .abandoned: Failure(.unsent, .unreachable, "timed out while connecting")
      case .sent, .expired, .established: Failure(.interrupted, .unavailable, "timed out without a response")
      }
    failure.symptom = .silence
    return failure
  }

  init(_ error: any Error, _ stage: AttemptProgress.Stage) {
    switch (error, stage) {
    case (let failure as Failure, _): self = failure
    case (_, .abandoned): self = .timeout(stage)
    case (_, .connecting): self.init(connecting: error)
    case (let status as CallError, .sent(let time)):
      self.init(status, isPrompt: .now - time < ClientLimits.refusalTime)
      responseTime = .now - time
    case (let status as CallError, .established): self.init(status, isPrompt: false)
    default:
      self.init(
        .interrupted, .unavailable, "the connection was lost (\(Self.describe(Self.rootCause(of: error))))")
      symptom = .brokenConnection
    }
  }

  /// Servers use different codes for the same error depending on their release, so known errors are recognized by their text.
  init(_ status: CallError, isPrompt: Bool) {
    let text = status.message
    if let (kind, code) = Self.known.first(where: { text.hasSuffix($0.text) })?.meaning {
      self.init(kind, code, text)
    } else if text.hasPrefix("etcdproxy: tenant quota exceeded") {
      self.init(.final, .noSpace, text)
    } else if Self.refusals.contains(where: text.hasPrefix) {
      self.init(.refused, .unavailable, text)
    } else if text.hasSuffix("etcdserver: no leader") {
      self.init(isPrompt ? .refused : .interrupted, .unavailable, text)
    } else if text.contains("received message larger than max")
      || Self.oversizes.contains(where: text.hasPrefix)
    {
      self.init(.final, .invalidArgument, text)
    } else {
      switch status.code {
      case .invalidArgument: self.init(.final, .invalidArgument, text)
      case .permissionDenied: self.init(.final, .permissionDenied, text)
      case .unauthenticated: self.init(.needsToken, .authenticationFailed, text)
      case .failedPrecondition, .notFound, .alreadyExists, .outOfRange, .unimplemented:
        self.init(.final, .rejected, text)
      default:
        self.init(.interrupted, .unavailable, text.isEmpty ? "\(status.code)" : text)
        if Self.lostStreams.contains(where: text.hasPrefix) { symptom = .brokenConnection }
      }
    }
    if kind == .interrupted, status.isUnsent { kind = .refused }
  }

  private static let known: [(text: String, meaning: (Kind, EtcdError.Code))] = [
    ("required revision has been compacted", (.final, .compacted)),
    ("required revision is a future revision", (.final, .futureRevision)),
    ("database space exceeded", (.final, .noSpace)),
    ("lease not found", (.final, .leaseNotFound)),
    ("permission denied", (.final, .permissionDenied)),
    ("invalid user ID or password", (.final, .authenticationFailed)),
    ("password was given for no password user", (.final, .authenticationFailed)),
    ("not enough started members", (.final, .rejected)),
    ("etcdserver: unhealthy cluster", (.final, .rejected)),
    ("etcdserver: corrupt cluster", (.interrupted, .unavailable)),
    ("invalid auth token", (.needsToken, .authenticationFailed)),
    ("user name is empty", (.needsToken, .authenticationFailed)),
    ("revision of auth store is old", (.needsToken, .authenticationFailed)),
    ("revision in header is old", (.needsToken, .authenticationFailed)),
    ("rpc not supported for learner", (.refused, .unavailable)),
    ("use the client URL of another member", (.refused, .unavailable)),
    ("etcdserver: this member's disk is full", (.refused, .unavailable)),
    ("etcdserver: this member's disk does not respond", (.refused, .unavailable)),
    ("etcdserver: too many requests", (.refused, .unavailable)),
    ("etcdserver: not capable", (.refused, .unavailable)),
    ("raft proposal dropped", (.refused, .unavailable)),
  ]

  /// The beginnings of further errors that occur only before a request is proposed or forwarded.
  private static let refusals: [String] = [
    "etcdserver: too many requests: ", "etcdserver: the request did not arrive in time",
    "etcdproxy: zero endpoints currently available", "all SubConns are in TransientFailure",
    "connection error: desc = \"transport: Error while dialing",
    "connection error: desc = \"transport: authentication handshake failed",
    "too many calls wait for a connection", "too many writes wait for the owners of their keys",
    "Stream unexpectedly closed: received RST_STREAM frame (0x7:", "Unexpected non-200 HTTP Status Code (429",
  ]
  private static let oversizes: [String] = [
    "etcdserver: the reply would have more than ", "Unexpected non-200 HTTP Status Code (413",
  ]
  /// The transport reports a lost connection as a status too.
  private static let lostStreams: [String] = ["Stream unexpectedly closed", "the connection was closed"]

  private init(connecting error: any Error) {
    let cause = Self.rootCause(of: error)
    let text = Self.describe(cause)
    let isCutOff = cause as? NIOSSLError == .uncleanShutdown || text.contains("EOF during handshake")
    if let error = cause as? EtcdError {
      self.init(.unsent, error.code == .unreachable ? .unreachable : .tls, error.message)
    } else if !isCutOff, cause is NIOSSLError || cause is NIOSSLExtraError || cause is BoringSSLError {
      self.init(.unsent, .tls, Self.explainHandshake("\(cause)") + " (\(text))")
    } else {
      self.init(.unsent, .unreachable, text)
    }
    symptom = .brokenConnection
  }

  private static func explainHandshake(_ text: String) -> String {
    let causes: [(sign: String, explanation: String)] = [
      ("CERTIFICATE_VERIFY_FAILED", "the server's certificate has expired or is not signed by a trusted CA"),
      ("failedToValidateHostname", "the server's certificate is not valid for this host name or address"),
      ("WRONG_VERSION_NUMBER", "the server does not use TLS on this port"),
      ("CERTIFICATE_REQUIRED", "the server requires a client certificate"),
      ("ALERT_PROTOCOL_VERSION", "the server supports neither TLS 1.2 nor TLS 1.3"),
      ("NO_APPLICATION_PROTOCOL", "the server does not offer HTTP/2 on this port"),
      (
        "HANDSHAKE_FAILURE_ON_CLIENT_HELLO",
        "the client does not support the server's key type or cipher suites"
      ),
      (
        "ALERT_HANDSHAKE_FAILURE",
        "the client does not support the server's key type or cipher suites, or a TLS 1.2 server requires a client certificate"
      ),
      ("ALERT_INTERNAL_ERROR", "the server could not complete the handshake; see its log"),
      ("_ALERT_", "the server has refused the handshake; check the client certificate"),
    ]
    return causes.first { text.contains($0.sign) }?.explanation ?? "the TLS handshake has failed"
  }

  private static func rootCause(of error: any Error) -> any Error {
    (error as? RPCError)?.cause.map(rootCause) ?? error
  }

  private static func describe(_ error: any Error) -> String {
    let text = (error as? RPCError)?.message ?? "\(error)"
    // SwiftNIO calls every failure to connect a reset.
    if text.contains("Connection refused") { return "Connection refused" }
    // BoringSSL appends the place in its source code.
    return String(text.split(separator: " at /", maxSplits: 1).first ?? "")
  }
}
