import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdWire

/// Checks an endpoint once, on a connection that the proxy keeps. The check also finds out whether the endpoint leads back to this
/// proxy, perhaps through a load balancer.
struct HealthProbe {
  static let callPath: String = "/grpc.health.v1.Health/Check"

  let pool: ConnectionPool
  /// The marks of the proxies in front of this one.
  let downstream: DownstreamProxies
  let done: (EndpointHealth) -> Void

  func start(role: EndpointRole) {
    if pool.dialer.settings.passesTLSThrough { return guessScheme(mayTryOther: true) }
    let hasJustRefusedHTTP: Bool =
      pool.protocols.refusedHTTPAt.map { pool.dialer.loop.now - $0 < Limits.HTTPProxy.httpRetryInterval }
      ?? false
    // Only the call shows that a learner has been promoted.
    let needsCall: Bool =
      role != .voter && !pool.protocols.refusesGRPC || pool.servesOnlyGRPC && hasJustRefusedHTTP
    if pool.dialer.settings.probesPage, !needsCall { askForPage() } else { call(finish) }
  }

  private func finish(_ health: EndpointHealth) {
    var health: EndpointHealth = health
    health.servesOnlyGRPC = health.state.responds && pool.protocols.refusedHTTPAt != nil && pool.acceptsCalls
    done(health)
  }

  private func get(_ path: String, _ then: @escaping (MemberFetch) -> Void) {
    MemberFetch(path, [ConnectionCheck.field: "true"], to: .pool(pool, .pages))
      .start(timeout: Limits.HTTPProxy.probeTimeout, then)
  }

  private func askForPage() {
    get("/health") { reply in
      if reply.failure?.state == .silent {
        // This page needs neither disk nor quorum.
        return get("/version") {
          finish($0.failure ?? EndpointHealth(.unhealthy, "no answer to GET /health in time"))
        }
      }
      let (page, isVague) = judge(reply)
      guard isVague || reply.failure != nil && pool.protocols.refusedHTTPAt != nil else { return finish(page) }
      call { found in
        if page.state == .unhealthy ? found.state == .leaderless : found.state.responds { return finish(found) }
        finish(isVague ? EndpointHealth(.unhealthy, page.reason) : page)
      }
    }
  }

  /// The call needs no permission and no quorum: every etcd refuses a call that requires a leader while it knows none.
  private func call(on lane: Lane = .calls, _ then: @escaping (EndpointHealth) -> Void) {
    var metadata: HeaderList = ["hasleader": "true", ConnectionCheck.field: "true"]
    downstream.add(to: &metadata)
    let fetch = MemberFetch(Self.callPath, metadata, message: [], to: .pool(pool, lane))
    fetch.expectsPromptReply = true
    fetch.start { then(judge($0).health) }
  }

  private func guessScheme(mayTryOther: Bool) {
    let hadConnection: Bool = pool.acceptsCalls
    call { found in
      if found.state.responds, pool.hasFailedTunnel {
        return call(on: .check) { new in
          pool.hasFailedTunnel = !new.state.responds
          finish(new.state.responds ? found : EndpointHealth(.unreachable, new.reason))
        }
      }
      guard found.state == .unreachable, found.wasAccepted, !hadConnection else { return finish(found) }
      if !found.isRejection {
        pool.usesTLS.toggle()
        if mayTryOther { return guessScheme(mayTryOther: false) }
      }
      var opaque: EndpointHealth = found
      opaque.state = .opaque
      finish(opaque)
    }
  }

  private func judge(_ reply: MemberFetch) -> (health: EndpointHealth, isVague: Bool) {
    if let failure = reply.failure { return (failure, false) }
    if pool.dialer.via.isIn(reply.headers) || downstream.isIn(reply.headers) {
      // Shared streams must not stay on it, and the next connection may reach a member.
      if reply.callStatus != nil { reply.connection?.close(ViaMark.refusal) }
      return (EndpointHealth(.unreachable, ViaMark.refusal), false)
    }
    if reply.callStatus?.message == GRPC.onlyHTTP {
      pool.protocols.refusesGRPC = true
      // The TCP gateway does not know which protocol its clients speak.
      return (
        EndpointHealth(pool.dialer.settings.passesTLSThrough ? .healthy : .unhealthy, GRPC.onlyHTTP), false
      )
    }
    var result = EndpointHealth.interpret(status: reply.status, body: reply.body, call: reply.callStatus)
    result.health.roundTrip = roundTrip(of: reply)
    result.health.isLeader =
      reply.headers.contains(History.leaderField) && reply.connection?.finding?.isProxy != true
    return result
  }

  /// The kernel's measurement is the last resort, because it ends at a sidecar or a tunnel. `GET /health` waits for a quorum, and Go etcd
  /// does not say for how long.
  private func roundTrip(of reply: MemberFetch) -> TimeSpan? {
    if reply.callStatus != nil { return reply.responseTime }
    guard let microseconds = reply.headers[History.durationField].flatMap({ UInt32($0) }) else {
      return reply.connection?.roundTrip
    }
    return max(.zero, reply.responseTime - .microseconds(Int64(microseconds)))
  }
}
