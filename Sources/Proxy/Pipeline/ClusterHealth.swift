import EtcdBase
import EtcdDownstream
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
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

  private var outage: OutageMonitor { link.members.outage }
  private var isServingStale: Bool { mirror?.isServingStale == true }

  /// A linearizable read. A denial or a rate limit shows a healthy cluster too. As etcd 3.4: proxy/grpcproxy/health.go.
  ///
  /// It reads in an outage as well, because the endpoint may be a mirror, or have just recovered.
  package func checkCluster(_ done: @escaping (String?) -> Void) {
    let read = RangeRequest(probing: "a".bytes)
    let metadata: HeaderList = outage.isOn ? ["hasleader": "true"] : [:]
    link.client.probe(read, metadata: metadata, timeout: Limits.Page.healthTimeout) { failure in
      guard let failure, !failure.isLackOfRights, !failure.isRateLimit else { return done(nil) }
      if let problem = link.members.history.decision.problem { return done(problem) }
      guard failure.code == .deadlineExceeded, !outage.isOn, !servesDuringOutage, !link.members.servesOnlyGRPC
      else {
        return done(failure.message)
      }
      // A member can tell whether reads are late only because its disk is slow. A learner would pass, but refuses clients' reads.
      let page: MemberFetch = link.members.page("/readyz/linearizable_read", needsVoter: true)
      page.start(timeout: Limits.HTTPProxy.probeTimeout) { done($0.status == 200 ? nil : failure.message) }
    }
  }

  /// Passes during an outage too, as long as the mirror answers. A read that fails before the verdict waits for it.
  func checkReads(_ done: @escaping (String?) -> Void) {
    if isServingStale { return done(nil) }
    checkCluster { problem in
      // Beside a mirror, passing probes do not show that the cluster serves.
      guard problem != nil, outage.isUndecided || mirror != nil else { return done(problem) }
      outage.whenDecided { outage.isOn ? done(isServingStale ? nil : problem) : checkCluster(done) }
    }
  }

  /// Fails only on a member's own report: older Go releases and gRPC-only ports lack the endpoint.
  private func checkCorruption(_ done: @escaping (String?) -> Void) {
    if isServingStale || link.members.servesOnlyGRPC { return done(nil) }
    link.members.page("/readyz/data_corruption").start(timeout: Limits.Page.healthTimeout) { reply in
      let (line, label) = (String(utf8: reply.body).prefix { $0 != "\n" }, "[-]data_corruption failed: ")
      done(line.hasPrefix(label) ? String(line.dropFirst(label.count)) : nil)
    }
  }
}
