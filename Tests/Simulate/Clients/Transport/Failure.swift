import EtcdBase

typealias Reply<Response> = Result<Response, Failure>

/// Why a request has no result.
struct Failure: Error, CustomStringConvertible {
  enum Cause: Equatable {
    /// There was no connection, or HTTP/2 says that the server did not process the request.
    case unsent
    case broken
    case gaveUp
    case status(Int)
  }

  static let permissionDenied: String = "etcdserver: permission denied"
  static let userEmpty: String = "etcdserver: user name is empty"
  static let invalidToken: String = "etcdserver: invalid auth token"
  static let oldToken: String = "etcdserver: revision of auth store is old"
  static let noSpace: String = "etcdserver: mvcc: database space exceeded"
  static let noLeader: String = "etcdserver: no leader"
  static let tooLargeToWatch: String =
    "etcdserver: the changes of one revision are too large to be watched at once"
  static let readOnly: String = "etcdproxy: readonly"

  let cause: Cause
  let message: String
  /// A well-known client sends the request again, so it must not have been executed.
  let meansUnexecuted: Bool

  init(_ cause: Cause) {
    self.cause = cause
    message = ""
    meansUnexecuted = cause == .unsent
  }

  init(code: Int, _ message: String, isUnsent: Bool = false, _ attempt: Attempt) {
    cause = .status(code)
    self.message = message
    // Go's clientv3 retries after CANCELED and DEADLINE_EXCEEDED, unless its own deadline has passed.
    let isEarly =
      (code == 1 || code == 4) && attempt.timeout.map { now - attempt.sentAt < $0.withoutDrift } ?? true
    meansUnexecuted =
      isUnsent || isEarly || message.hasPrefix("etcdproxy: tenant quota exceeded")
      || [
        Self.oldToken, Self.permissionDenied, Self.userEmpty, Self.invalidToken, Self.noLeader, Self.readOnly,
      ].contains(message)
  }

  /// The manual says that a write with this error has no effect.
  var isDefinite: Bool {
    guard case .status(let code) = cause, !meansUnexecuted else { return meansUnexecuted }
    let mayBeAboutResponse =
      world.plan.usesLeasing && message.hasPrefix("grpc: received message larger than max")
    return ![1, 4, 14].contains(code) && !meansApplied && !mayBeAboutResponse
  }

  /// The error says that the write has been applied, and that only its response is missing.
  var meansApplied: Bool { message.hasPrefix("etcdserver: the request was applied") }

  var needsToken: Bool {
    [Self.userEmpty, Self.invalidToken, Self.oldToken].contains(message)
      || message.hasPrefix("etcdproxy: the caller belongs to no tenant")
  }

  /// Another endpoint may do better.
  var blamesEndpoint: Bool {
    guard case .status(let code) = cause else { return true }
    return code == 4 || code == 14 || message == Self.readOnly
  }

  var description: String { "\(cause) \(message)" }
}
