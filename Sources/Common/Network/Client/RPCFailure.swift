import EtcdWire

/// The failure of a call, as its caller sees it.
package struct RPCFailure: Error, Equatable, Sendable, CustomStringConvertible {
  package var status: RPCStatus
  /// The caller's own deadline ended the call.
  package var isPastDeadline: Bool
  /// The failures of the endpoints, if the call found no connection.
  package var unusable: [EndpointFailure]
  /// The server's advice for people, from the trailer `hintField`; nil without one.
  package var hint: String?
  package static let hintField: String = "x-etcd-hint"
  /// The call found no connection, or the server has stated that it did not execute it.
  package var isUnsent: Bool
  /// The next call to this endpoint starts at another address of its name.
  package internal(set) var hasOtherAddress: Bool = false

  package init(
    _ status: RPCStatus, isPastDeadline: Bool = false, unusable: [EndpointFailure] = [], isUnsent: Bool = false
  ) {
    self.isUnsent = isUnsent
    self.status = status
    self.isPastDeadline = isPastDeadline
    self.unusable = unusable
  }

  /// True for etcd's own errors, which have fixed texts.
  package var isEtcdError: Bool { RPCStatus.table.contains { $0.message == status.message } }

  package func means(_ known: RPCStatus) -> Bool { status.message == known.message }

  /// As clientv3 prints it: etcd's own texts bare, others with their code. As etcd 3.4: clientv3/client.go, toErr.
  package var description: String {
    if isEtcdError { return status.message }
    if isPastDeadline, status.code == .deadlineExceeded || status.code == .cancelled {
      return "context deadline exceeded"
    }
    return status.description
  }

  /// True if a retry cannot succeed. As etcd 3.4: clientv3/client.go, isHaltErr.
  package var isFinal: Bool {
    isPastDeadline || (status.code != .unavailable && status.code != .internalError)
  }
}

extension RPCStatus {
  /// The server cannot serve at present, but another member or proxy might.
  package var blamesServer: Bool {
    // A client that is above its limits must not evade them, and a new leader is no fault of this server.
    if isRateLimit || self == .leaderChanged { return false }
    return code == .unavailable || message == Self.notSupportedForLearner.message
  }

  /// The server is overloaded, or the client is above its limits. The code depends on the limit.
  package var isRateLimit: Bool { message.hasPrefix(Self.tooManyRequests.message) }
}

/// Decides if a request may be repeated after a failure that leaves open if it was carried out.
package enum RetryPolicy: Sendable {
  /// A second execution does no harm.
  case repeatable
  /// Repeat only if no member was reached.
  case once

  /// As etcd 3.4: clientv3/retry.go. That client also repeats a write that a server has canceled or timed out, and so may execute it twice.
  func allows(_ failure: RPCFailure) -> Bool {
    if self == .repeatable {
      return [.unavailable, .deadlineExceeded, .cancelled].contains(failure.status.code)
    }
    guard failure.status.code == .unavailable else { return false }
    let text = failure.status.message
    return text == "there is no address available" || text == "there is no connection available"
  }
}
