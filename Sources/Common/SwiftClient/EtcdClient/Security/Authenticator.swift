import SwiftProtobuf
import Synchronization

/// Obtains the token that all calls of a client share, and replaces it when it no longer works.
final class Authenticator: Sendable {
  let credentials: Etcd.Credentials
  /// Empty while authentication is disabled.
  private let token: SharedValue<String> = SharedValue()
  private let lastRefresh: Mutex<(job: Job<Void>, start: ContinuousClock.Instant)?> = Mutex(nil)

  init(_ credentials: Etcd.Credentials) { self.credentials = credentials }

  var currentToken: String? { token.current }

  func token(_ caller: Caller, _ route: Route, until deadline: ContinuousClock.Instant) async throws -> String {
    let value = try await token.value(until: deadline) {
      try await authenticate(caller, route, until: deadline)
    }
    guard let value else { throw EtcdError(.unavailable, "timed out while waiting for authentication") }
    return value
  }

  /// Decides whether a failure is due to the token, and discards the token if so.
  ///
  /// - Parameter isRenewed: the call has already tried a new token.
  func review(_ failure: Failure, token used: String?, isRenewed: Bool, isStream: Bool) -> Failure {
    var failure = failure
    // A member takes a client certificate for a user, so a call without a token then lacks permissions instead of a name. A watch lacks
    // them when a rotation deletes its user.
    if failure.code == .permissionDenied, !isRenewed, used == "" || isStream && credentials.canRotate {
      failure.kind = .needsToken
    }
    if failure.kind == .needsToken, let used { token.replace(used, with: nil) }
    return failure
  }

  /// Obtains a new token in the background, after a call with this one has had no response.
  ///
  /// A simple token has the form `SECRET.INDEX`. Go etcd holds a call until it has applied that Raft index, which after a restore may be
  /// never. The old token stays in use until there is a new one, because a mirror accepts it during an outage.
  func refresh(unanswered old: String, _ caller: Caller, _ route: Route) -> Job<Void>? {
    guard old.count(where: { $0 == "." }) == 1, token.current == old else { return nil }
    return lastRefresh.withLock { last in
      if let last, !last.job.hasEnded || .now - last.start < ClientLimits.tokenRefreshInterval {
        return last.job
      }
      let job = Job(on: caller.pool.thread(of: route.lane)) { [self] in
        do {
          token.replace(
            old, with: try await authenticate(caller, route, until: .after(ClientLimits.backgroundTimeout)))
        } catch let error as EtcdError where error.message.hasSuffix("invalid user ID or password") {
          token.replace(old, with: nil)
        }
      }
      last = (job, .now)
      return job
    }
  }

  private func authenticate(_ caller: Caller, _ route: Route, until deadline: ContinuousClock.Instant)
    async throws -> String
  {
    let (user, password) = try await credentials.current(until: deadline)
    let request = Etcdserverpb_AuthenticateRequest.with { ($0.name, $0.password) = (user, password) }
    var call = Call(caller, RPCs.authenticate, request, route: route, timeout: deadline - .now) {
      try await $0.single().token
    }
    do {
      return try await call.run()
    } catch let error as EtcdError where error.message.hasSuffix("authentication is not enabled") {
      return ""
    } catch let error as EtcdError where error.code == .authenticationFailed {
      throw EtcdError(error.code, "user \"\(user)\": \(error.message)")
    }
  }
}
