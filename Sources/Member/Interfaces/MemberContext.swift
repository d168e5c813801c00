import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdMVCC
import EtcdMonitoring
import EtcdRecovery
import EtcdStateMachine
import EtcdTracing

/// What most parts of a member are made with. A part keeps only the properties that it uses.
package struct MemberContext {
  package let settings: Settings
  package let stateMachine: StateMachine
  package unowned let status: any ReplicaStatus
  package unowned let proposer: any Proposer
  package let history: HistoryKeeper
  package let metrics: Metrics
  package let leaseClients: LeaseClients
  package let completions: Completions
  package let longWork: LongWork
  package let loop: EventLoop
  package let log: Log
  /// Nil without tracing.
  package let tracer: Tracer?

  /// `status` and `proposer` must outlive all parts.
  package init(
    _ settings: Settings, _ stateMachine: StateMachine, status: any ReplicaStatus, proposer: any Proposer,
    history: HistoryKeeper, metrics: Metrics, longWork: LongWork, loop: EventLoop, log: Log,
    tracer: Tracer? = nil
  ) {
    self.settings = settings
    self.stateMachine = stateMachine
    self.status = status
    self.proposer = proposer
    self.history = history
    self.metrics = metrics
    leaseClients = LeaseClients(hasLock: stateMachine.store.hasLock)
    completions = longWork.completions
    self.longWork = longWork
    self.loop = loop
    self.log = log
    self.tracer = tracer
  }

  /// The client ports refuse plain text, whatever their URLs say.
  package var requiresClientTLS: Bool {
    stateMachine.auth.requiresClientTLS && settings.securesClientsWithSecret
  }

  /// Configured client URLs, with the scheme that clients must use now.
  package func withClientScheme(_ urls: [EndpointURL]) -> [EndpointURL] {
    guard requiresClientTLS else { return urls }
    return urls.map { url in
      (try? EndpointURL(parsing: "\(url.scheme.isUnix ? "unixs" : "https")://\(url.authority)")) ?? url
    }
  }
}
