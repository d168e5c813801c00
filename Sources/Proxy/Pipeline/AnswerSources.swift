import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdLeasing
import EtcdMirroring
import EtcdPolicy
import EtcdSettings
import EtcdSharing
import EtcdTelemetry
import EtcdTenancy
import EtcdUpstream

/// The sources of answers that a proxy's features call for, and the order in which they are asked.
package final class AnswerSources {
  package let link: ClusterLink
  package let forwarder: Forwarder
  package let tenants: Tenants?
  let memberList: ProxyMemberList
  /// Nil unless the proxy serves `/kv/`.
  let keyReads: KeyReads?
  package private(set) var mirrorHost: MirrorHost?
  private(set) var v2Mirror: MirroredV2Keys?
  private var mirror: MirroredKV?
  private var leasing: LeasedKeys?
  private var cache: CachedReads?
  private(set) var watches: SharedWatches?
  private var renewals: SharedRenewals?
  private var authentication: AuthenticationMonitor?

  /// - Parameter namespace: the prefixes in the proxy's flags are relative to it.
  init(_ link: ClusterLink, _ settings: PipelineSettings, _ namespace: Namespace) throws {
    let features = settings.features
    self.link = link
    forwarder = Forwarder(link, hasMetrics: settings.forwardsPages)
    memberList = ProxyMemberList(link, settings)
    keyReads = settings.servesKeys && settings.servesJSON ? KeyReads(link) : nil
    tenants = features.hasTenants ? Tenants(try .read(features.tenantsFile), link) : nil
    link.members.history.onReset = { [unowned self] in dropState(.historyChanged) }
    link.members.outage.onChange = { [unowned self] in verdictChanged() }
    guard features.handlesCalls else { return }
    if features.mirror.isOn, let directory = settings.mirrorDirectory {
      let host = try MirrorHost(features.mirror, directory: directory, link, within: namespace)
      (mirrorHost, mirror) = (host, MirroredKV(host, link))
      keyReads?.passwords.offline = host.outage.logins
      tenants?.localUser = host.outage.logins.user(ofToken:)
      // Mirrored prefixes and namespaces are those of v3.
      if features.mirror.mirrorsAll, settings.forwardsPages, features.namespace.isEmpty, tenants == nil {
        v2Mirror = MirroredV2Keys(host, link, next: forwarder)
      }
    }
    let watches = SharedWatches(link, mirror: mirrorHost)
    let (cache, authentication) = (CachedReads(link, watches), AuthenticationMonitor(link, watches))
    (self.watches, self.cache, self.authentication, renewals) = (
      watches, cache, authentication, SharedRenewals(link)
    )
    if !features.leasingPrefix.isEmpty {
      leasing = LeasedKeys(
        link, prefix: features.leasingPrefix.bytes, within: namespace, watches, cache, authentication)
    }
    watches.onUnverifiable = { [unowned self] in dropState(.unverifiable) }
    authentication.onRefusal = { [unowned self] in dropState(.anonymousRefused($0)) }
    link.members.onConnected = { [unowned self] in memberConnected() }
  }

  package var health: ClusterHealth { ClusterHealth(link: link, mirror: mirrorHost) }

  var outage: OutageState? { mirrorHost?.outage }

  func answering(_ kind: CallRoute.Kind) -> [any AnswerSource] {
    let local: [(any AnswerSource)?] =
      switch kind {
      case .range, .txn: [mirror, leasing, cache]
      case .put, .deleteRange: [leasing, cache]
      case .rangeStream: [mirror]
      case .watch: [watches]
      case .keepAlive: [renewals]
      case .memberList: [memberList, outage?.answers]
      case .other: [outage?.answers]
      case .health: []
      }
    return ([tenants?.source, outage?.logins] + local).compactMap(\.self) + [forwarder]
  }

  /// Whether a source needs the messages of a call that could otherwise pass as bytes. The cache needs only the writes: translating a
  /// read from JSON would cost more than forwarding it.
  func needMessages(_ head: CallHead) -> Bool {
    switch head.route.kind {
    case .memberList: memberList.answers(head)
    case .watch, .keepAlive: watches != nil
    case .put, .deleteRange, .txn: cache?.isInUse == true
    default: false
    }
  }

  /// The order matters. When the proxy stops, its registration goes first, so that no new clients come. In another history, leasing ends
  /// before the watches, or its keys would be given back one by one to a cluster in which others may own them.
  private lazy var all: [any ProxyState] = {
    let all: [(any ProxyState)?] = [
      link.order, memberList, keyReads, tenants, mirror, leasing, watches, cache, renewals, authentication,
      v2Mirror, outage?.logins,
      forwarder,
    ]
    return all.compactMap(\.self)
  }()

  func dropState(_ reason: StateLoss) {
    for part in all { part.dropState(reason) }
    // This runs last. Otherwise the mirror would move its watches to a member before they are canceled.
    if reason == .historyChanged { mirrorHost?.performEffects() }
  }

  /// The mirror goes first, because it gets the reads that the forwarder gives back.
  private func verdictChanged() {
    mirrorHost?.verdictChanged()
    forwarder.followOutage()
  }

  private func memberConnected() {
    watches?.memberConnected()
    renewals?.memberConnected()
    mirrorHost?.memberConnected()
  }

  package func start() {
    mirrorHost?.start()
    tenants?.tick(at: link.loop.now)
    watches?.start()
    authentication?.start()
    memberList.start()
    leasing?.start()
    v2Mirror?.start()
  }

  /// Call it at the end of each turn of the loop, before the output is sent.
  package func endTurn() {
    guard let mirrorHost else { return }
    mirrorHost.endTurn()
    watches?.endTurn()
    mirror?.endTurn()
    v2Mirror?.endTurn()
  }

  /// Drains one source after the other.
  package func drain(isHandover: Bool, _ done: @escaping () -> Void) {
    memberList.staysRegistered = isHandover
    drain(from: 0, done)
  }

  private func drain(from index: Int, _ done: @escaping () -> Void) {
    index < all.count ? all[index].drain { self.drain(from: index + 1, done) } : done()
  }

  package func close() {
    v2Mirror?.close()
    mirrorHost?.close()
    link.members.close()
  }

  func appendMetrics(to text: inout MetricsText) {
    tenants?.appendMetrics(to: &text)
    cache?.appendMetrics(to: &text)
    watches?.appendMetrics(to: &text)
    renewals?.appendMetrics(to: &text)
    leasing?.appendMetrics(to: &text)
    mirrorHost?.appendMetrics(to: &text)
  }
}
