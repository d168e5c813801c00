import EtcdBase
import EtcdDownstream
import EtcdForwarding
import EtcdMirror
import EtcdMirroring
import EtcdTenancy
import EtcdUpstream
import EtcdWire

/// Finds out whether a proxy can serve. Each check calls back once, with nil or with the reason why it cannot.
package struct ClusterHealth {
  let link: ClusterLink
  let mirror: MirrorHost?

  /// NOSPACE does not count. Reads still work, and so do the deletions and the compaction that end the alarm.
  func probes(_ tenants: Tenants?) -> ProbePages {
    var checks = [("linearizable_read", checkReads), ("data_corruption", checkCorruption)]
    if let tenants { checks.append(("tenants", { $0(tenants.misconfiguration) })) }
    return ProbePages(readiness: checks)
  }

  package var servesDuringOutage: Bool { mirror?.answersDuringOutage == true }

  /// A linearizable read. A refusal for lack of permissions shows a healthy cluster too. As etcd 3.4: proxy/grpcproxy/health.go.
  package func checkCluster(_ done: @escaping (String?) -> Void) {
    link.client.probe(RangeRequest(probing: "a".bytes), timeout: Limits.Page.healthTimeout) { failure in
      guard let failure, !failure.isLackOfRights else { return done(nil) }
      if let problem = link.members.history.decision.problem { return done(problem) }
      guard failure.code == .deadlineExceeded, !servesDuringOutage, !link.members.servesOnlyGRPC else {
        return done(failure.message)
      }
      // A member can tell whether reads are late only because its disk is slow. A learner would pass, but refuses clients' reads.
      let page: MemberFetch = link.members.page("/readyz/linearizable_read", needsVoter: true)
      page.start(timeout: Limits.HTTPProxy.probeTimeout) { done($0.status == 200 ? nil : failure.message) }
    }
  }

  /// Passes during an outage too, as long as the mirror answers.
  func checkReads(_ done: @escaping (String?) -> Void) {
    if mirror?.isServingStale == true { return done(nil) }
    checkCluster { problem in
      guard problem != nil, servesDuringOutage, let mirror else { return done(problem) }
      // The mirror may not have noticed the outage yet.
      mirror.confirm(0) { done($0 ? nil : problem) }
    }
  }

  /// Fails only on a member's own report: older Go releases and gRPC-only ports lack the endpoint.
  private func checkCorruption(_ done: @escaping (String?) -> Void) {
    if mirror?.isServingStale == true || link.members.servesOnlyGRPC { return done(nil) }
    link.members.page("/readyz/data_corruption").start(timeout: Limits.Page.healthTimeout) { reply in
      let (line, label) = (String(utf8: reply.body).prefix { $0 != "\n" }, "[-]data_corruption failed: ")
      done(line.hasPrefix(label) ? String(line.dropFirst(label.count)) : nil)
    }
  }
}
