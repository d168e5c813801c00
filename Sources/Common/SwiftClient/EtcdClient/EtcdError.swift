/// The error of a failed call.
///
/// ```swift
/// do { try await etcd.put("/mode", "blue") } catch EtcdError.Code.outcomeUnknown { … }
/// ```
public struct EtcdError: Error, Sendable, CustomStringConvertible {
  /// The kind of an error. Later releases may add codes.
  public struct Code: Hashable, Sendable, CustomStringConvertible {
    /// The name of the code, such as `compacted`.
    public let description: String

    private init(_ name: String) { description = name }

    /// The client's configuration or the request is invalid.
    public static let invalidArgument: Code = Code("invalidArgument")
    /// No endpoint accepted a connection. The request was not sent.
    public static let unreachable: Code = Code("unreachable")
    /// A certificate could not be loaded or verified, or the server refused the client's certificate.
    public static let tls: Code = Code("tls")
    /// The user or the password is wrong, or the cluster requires credentials and the client has none.
    public static let authenticationFailed: Code = Code("authenticationFailed")
    /// The user lacks a permission, or a readonly proxy has refused a write.
    public static let permissionDenied: Code = Code("permissionDenied")
    /// The cluster did not serve the request in time, for example because it has no leader. It is safe to retry.
    public static let unavailable: Code = Code("unavailable")
    /// A write was sent but not confirmed. It may have been applied, or may still be applied.
    public static let outcomeUnknown: Code = Code("outcomeUnknown")
    /// The revision has been compacted.
    public static let compacted: Code = Code("compacted")
    /// The revision does not exist yet.
    public static let futureRevision: Code = Code("futureRevision")
    /// A watch cannot begin or resume, because the cluster was restored to an earlier revision or replaced by another one.
    public static let historyChanged: Code = Code("historyChanged")
    /// The lease has expired or was revoked.
    public static let leaseNotFound: Code = Code("leaseNotFound")
    /// The session's lease could not be renewed in time, or was revoked.
    public static let sessionExpired: Code = Code("sessionExpired")
    /// The key of a lock or a leadership was deleted by somebody else.
    public static let lockLost: Code = Code("lockLost")
    /// The lock could not be taken within the time that the caller allowed, because of another holder or an outage.
    public static let lockBusy: Code = Code("lockBusy")
    /// The cluster has reached its storage quota. The write that reached it may have been applied.
    public static let noSpace: Code = Code("noSpace")
    /// A value could not be encoded or decoded, or a snapshot does not match its checksum.
    public static let invalidData: Code = Code("invalidData")
    /// The cluster has refused the request for another reason, which the message gives.
    public static let rejected: Code = Code("rejected")
    /// The client has been closed.
    public static let closed: Code = Code("closed")

    /// Lets a `catch` clause match an error by its code.
    public static func ~= (code: Code, error: any Error) -> Bool { (error as? EtcdError)?.code == code }
  }

  /// The kind of this error.
  public let code: Code
  /// The cause, for people. It includes the server's own message, if there is one.
  public let message: String

  /// Creates an error, for example in a test double.
  public init(_ code: Code, _ message: String) {
    self.code = code
    self.message = message
  }

  /// The code and the message.
  public var description: String { "etcd \(code): \(message)" }
}
