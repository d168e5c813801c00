import EtcdBase
import Glibc

/// The machine of a proxy.
final class ProxyHost: ServerHost {
  private static let configurationPath: String = "/etc/proxy.yml"

  private(set) var plan: ProxyPlan
  /// The members that its configuration names.
  private var configuredMembers: [MemberHost] = []

  init(_ name: String, _ plan: ProxyPlan) {
    self.plan = plan
    super.init(name)
    machine.zone = chance.pick(world.members)?.machine.zone
  }

  override var traits: Traits { plan.traits }
  override var mayMisjudgeAge: Bool {
    traits.hasMirror && isRestartedAfterJump || plan.upstream?.mayMisjudgeAge == true
  }
  /// Without a saved list of members, `etcd --proxy` needs one of them to start. A TCP gateway needs DNS.
  override var mayExit: Bool {
    if let drill = world.discovery { return drill.mayExit(self) }
    let needsOthers =
      plan.command == .http || world.plan.usesNames && (plan.command == .gateway || plan.options["tcp"] != nil)
    return needsOthers && now - startedAt < .seconds(60) && !world.isCalm(since: startedAt)
  }

  /// `etcd --proxy` learns its endpoints from the peer ports, and does not save them.
  var neededPorts: [UInt16] { plan.command == .http && endpointsFoundAt < startedAt ? [2379, 2380] : [2379] }
  private var endpointsFoundAt: Instant = Instant(nanoseconds: .min)

  /// It chooses the member for each stream of lease renewals, and can move the stream.
  var movesRenewals: Bool {
    plan.upstream == nil && plan.command != .gateway && plan.options["tcp"] == nil && !traits.isReadOnly
      && !traits.isIsolated
  }

  override var arguments: [String] {
    let options = configure()
    return switch plan.command {
    case .unified: ["proxy", "--config-file", Self.configurationPath]
    case .http: options.arguments
    case .grpc: ["grpc-proxy", "start"] + options.arguments
    case .gateway: ["gateway", "start"] + options.arguments
    }
  }

  override func log(_ line: String) {
    super.log(line)
    if line.contains("endpoints found") { endpointsFoundAt = now }
    expect(
      world.hasManyHistories || !line.contains("the history has changed"), "\(name) wrongly concludes: \(line)")
  }

  /// The members have changed since it was configured.
  var isOutdated: Bool {
    configuredMembers.map(\.name) != world.listedMembers.filter({ !$0.isWitness }).map(\.name)
  }

  /// A proxy cannot find a cluster if all the members that it has known are gone.
  func restartIfOutdated() { if isOutdated { stop() } }

  /// A proxy gives up its cluster if a reload replaces all its endpoints, and none of the new ones responds.
  private var reachesKnownCluster: Bool {
    configuredMembers.contains { old in world.listedMembers.contains { $0 === old } }
      || fabric.nameFault == nil && fabric.impairments.isEmpty && world.listedMembers.allSatisfy(\.keepsRunning)
  }

  /// Changes settings in the file and sends SIGHUP.
  func reload() {
    guard plan.command == .unified, reachesKnownCluster else { return }
    plan.options.drawReloadable()
    plan.drawTenants()
    configure()
    _ = process?.network.raise(signal: SIGHUP)
  }

  @discardableResult
  private func configure() -> Options {
    configuredMembers = world.listedMembers.filter { !$0.isWitness }
    var options = plan.options
    if plan.command != .gateway { options["data-dir"] = "/var/proxy" }
    if plan.command == .http {
      options["initial-cluster"] = MemberHost.initialCluster(of: configuredMembers)
      options["listen-client-urls"] = "http://" + address
    } else if world.plan.usesDiscovery {
      options["listen-addr"] = address
    } else {
      options["endpoints"] = (plan.upstream.map { [$0] } ?? configuredMembers as [ServerHost]).map(\.proxiedURL)
        .joined(separator: ",")
      options["listen-addr"] = address
      if options["resolver-prefix"] != nil { options["advertise-client-url"] = address }
    }
    if plan.command == .unified, options["cert"] != nil { options["listen-addr"] = "http://" + address }
    machine.files[Self.configurationPath] = options.yaml
    machine.files[ProxyPlan.tenantsPath] = plan.tenants
    say("\(name) has the settings \(options.arguments.joined(separator: " "))")
    return options
  }
}
