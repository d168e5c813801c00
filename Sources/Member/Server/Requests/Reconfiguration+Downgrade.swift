import EtcdBase
import EtcdInterfaces
import EtcdMonitoring
import EtcdPeers
import EtcdReplica
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire

// Takes the cluster to an earlier version than 3.7, or holds it there, so that members of that version can join.
// As etcd 3.5: etcdserver/v3_server.go, Downgrade. The version goes down at once, as in 3.6; 3.5 waits for the first such member.

extension Reconfiguration {
  func downgrade(_ request: DowngradeRequest, _ done: @escaping DowngradeCompletion) {
    switch request.action {
    case .validate, .enable:
      check(request.version) { [unowned self] result in
        switch result {
        case .success(let target) where request.action == .enable: enable(target, done)
        case .success: done(.success(response))
        case .failure(let error):
          log.paced(by: error.message)?(.warning, "reject downgrade request", LogField("error", error.message))
          done(.failure(error))
        }
      }
    case .cancel: cancel(done)
    default: done(.failure(.unmapped("etcdserver: unknown method")))
    }
  }

  private var response: DowngradeResponse { DowngradeResponse(version: membership.version?.short ?? "") }

  /// Checks whether the cluster can go to a version, and returns it.
  private func check(_ text: String, _ done: @escaping (Result<SemanticVersion, RPCStatus>) -> Void) {
    guard let target = (SemanticVersion(text) ?? SemanticVersion(text + ".0"))?.clusterVersion else {
      return done(.failure(.wrongDowngradeVersionFormat))
    }
    requests.awaitReadIndex { [unowned self] failure in
      if let failure { return done(.failure(failure)) }
      guard let current = membership.version else { return done(.failure(.clusterVersionUnavailable)) }
      // Go's etcd knows only the step to the version before. Among members of ours any version can be the target, also the present one:
      // that keeps the way back open while the last Go member is replaced. Nothing is needed to stay at 3.5.
      guard (ClusterVersionPolicy.earliestHeld..<ClusterVersionPolicy.latest).contains(target),
        target != .v35 || current > target
      else { return done(.failure(.invalidDowngradeTarget)) }
      // Once the cluster is at the target, a lower target may follow.
      if let running: SemanticVersion = membership.downgradeTarget,
        running != current || target >= running || target < .v35
      {
        // As etcd 3.7, which checks the target first: once the version is down, the same target is no longer a step down.
        return done(.failure(target < current ? .downgradeInProcess : .invalidDowngradeTarget))
      }
      if target >= .v35, target.isJustBefore(current), membership.downgradeTarget == nil {
        return done(.success(target))
      }
      checkMembers(target, done)
    }
  }

  /// Below their own version only members of ours can stay: a Go leader would take the cluster up again. No member can stay
  /// in a cluster above its own version.
  private func checkMembers(
    _ target: SemanticVersion, _ done: @escaping (Result<SemanticVersion, RPCStatus>) -> Void
  ) {
    transport.fetchVersions { [unowned self] found in
      let others = membership.members.filter { $0.id != replica.id }
      for other in others {
        guard let version = found[other.id] else {
          return done(.failure(.downgradeImpossible("member \(other.id.hex) does not tell its version")))
        }
        let release: SemanticVersion = version.server.clusterVersion
        if version.earliestHeld ?? release > target || release < target {
          return done(
            .failure(
              .downgradeImpossible(
                "member \(other.id.hex) runs etcd \(version.server.text), which does not stay in a cluster of "
                  + "\(target.short): replace it first")))
        }
      }
      done(.success(target))
    }
  }

  private func enable(_ target: SemanticVersion, _ done: @escaping DowngradeCompletion) {
    if target < .v35 { return setVersion(target, isHeld: true, done) }
    setTarget(DowngradeInfoSetRequest(enabled: true, ver: target.text), done)
  }

  private func cancel(_ done: @escaping DowngradeCompletion) {
    requests.awaitReadIndex { [unowned self] failure in
      if let failure { return done(.failure(failure)) }
      guard let current = membership.version, membership.downgradeTarget != nil else {
        // As etcd 3.6 and 3.7, so that a script can cancel without checking first. 3.5 replies with an error.
        log.paced()?(
          .warning, "failed to cancel downgrade", LogField("error", RPCStatus.noInflightDowngrade.message))
        return done(.success(response))
      }
      if membership.isHeld { return setVersion(current, isHeld: false, done) }
      setTarget(DowngradeInfoSetRequest()) { [unowned self] result in
        guard case .success = result, current == .v36 else { return done(result) }
        returnTo37 { done(result) }
      }
    }
  }

  /// Raises the version after a cancelled downgrade, because a leader of ours would not. Every member must answer now: a silent one
  /// may restart as etcd 3.6.
  private func returnTo37(_ done: @escaping () -> Void) {
    transport.fetchVersions { [unowned self] found in
      // Members of ours tell 3.6 until they have applied the cancellation.
      let fitting: Int = found.values.count { $0.server >= ($0.isOurs ? .v36 : .v37) }
      guard fitting + 1 == membership.count else { return done() }
      let request: ClusterVersionSetRequest = ClusterVersionSetRequest(ver: SemanticVersion.v37.text)
      requests.proposeOwn(.clusterVersionSet(request)) { _ in done() }
    }
  }

  private func setTarget(_ request: DowngradeInfoSetRequest, _ done: @escaping DowngradeCompletion) {
    requests.proposeOwn(.downgradeInfoSet(request)) { [response] result in
      if case .failed(let error) = result { done(.failure(error)) } else { done(.success(response)) }
    }
  }

  private func setVersion(_ version: SemanticVersion, isHeld: Bool, _ done: @escaping DowngradeCompletion) {
    requests.propose(.clusterVersion(version, isHeld: isHeld), isOwn: true) { [response] outcome in
      if case .failure(let error) = outcome { return done(.failure(.unmapped(error.cause))) }
      done(.success(response))
    }
  }
}

extension RPCStatus {
  fileprivate static func downgradeImpossible(_ reason: String) -> RPCStatus {
    RPCStatus(.failedPrecondition, "etcdserver: the cluster cannot be downgraded: \(reason)")
  }
}
