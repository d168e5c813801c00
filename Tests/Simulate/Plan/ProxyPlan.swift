import EtcdBase

/// What the manual says of an endpoint. A proxy inherits the traits of a proxy behind it.
struct Traits {
  var namespace: Bytes = []
  var isIsolated: Bool = false
  /// It serves only users, and none while authentication is off.
  var hasTenants: Bool = false
  var isReadOnly: Bool = false
  /// The JSON API, the v2 API and `/health`.
  var servesHTTP: Bool = true
  var servesKV: Bool = false
  var shares: Bool = false
  var usesLeasing: Bool = false
  /// `--max-response-bytes` is below the longest values.
  var limitsResponses: Bool = false
  /// `--stale`; nil for `never`.
  var staleLimit: TimeSpan?
  var maxStaleness: TimeSpan = .zero
  var cachesCredentials: Bool = false
  // These two are not inherited.
  var hasMirror: Bool = false
  var ordersReads: Bool = false
}

/// The command line of one proxy.
struct ProxyPlan {
  enum Command {
    /// `etcd proxy`, with a configuration file.
    case unified
    /// `etcd --proxy on`.
    case http
    case grpc, gateway
  }

  static let registry: String = "/proxies"
  static let tenantsPath: String = "/etc/simulated/tenants.yml"

  private(set) var command: Command = chance.oneIn(5) ? chance.among(.http, .grpc, .gateway) : .unified
  var options: Options = Options()
  private(set) var traits: Traits
  /// The text of the tenants file.
  private(set) var tenants: String = ""
  /// Nil if it connects to the members.
  let upstream: ProxyHost?

  /// - Parameter mustLease: leasing needs all writers of a key to take part.
  init(behind candidate: ProxyHost?, mustLease: Bool, mustMirror: Bool) {
    if mustLease || mustMirror || world.plan.hasTenants || world.plan.chainsMirrors { command = .unified }
    let canChain =
      command != .http && candidate?.plan.options["advertise-self"] != nil && !mustLease && !mustMirror
    upstream = canChain && (world.plan.chainsMirrors || !chance.oneIn(3)) ? candidate : nil
    traits = upstream?.traits ?? Traits()
    traits.hasMirror = false
    traits.ordersReads = false
    switch command {
    case .gateway: options.draw("retry-delay", "1s", "10s", odds: 1)
    case .http: drawHTTPProxy()
    case .grpc: drawGRPCProxy()
    case .unified where mustMirror: drawMirror(coversAll: true)
    case .unified:
      drawUnifiedProxy(mustLease: mustLease, servesTenants: world.plan.hasTenants && upstream == nil)
    }
    guard world.plan.hasTenants, upstream == nil else { return }
    options["cert"] = Certificate.path
    options["key"] = Certificate.keyPath

    options["insecure-skip-tls-verify"] = "true"
  }

  private init() {
    command = .unified
    traits = Traits()
    upstream = nil
  }

  /// `etcd proxy` in one of its modes, which finds the members in DNS.
  static func discovering() -> ProxyPlan {
    var plan = ProxyPlan()
    plan.drawSource()
    switch chance.below(5) {
    case 0: plan.options["tcp"] = "true"
    case 1: plan.options["share"] = "true"
    case 2, 3: plan.drawMirror(coversAll: true)
    default: plan.options.draw("threads", "2")
    }
    return plan
  }

  static func paired(_ pair: Plan.MirrorPair) -> ProxyPlan {
    var plan = ProxyPlan()
    plan.traits.servesKV = true
    plan.options.drawReloadable()
    plan.options.drawClientPort()
    plan.options.draw("advertise-self", "true", odds: world.plan.chainsMirrors ? 1 : 2)
    plan.drawMirror(coversAll: chance.oneIn(2))
    plan.traits.cachesCredentials = pair == .withCredentials
    plan.options["cache-credentials"] = pair == .withCredentials ? "true" : nil
    plan.suitDrill()
    return plan
  }

  /// The flags by which a proxy finds the cluster.
  private mutating func drawSource() {
    options["refresh-interval"] = chance.among("2s", "5s")
    options.draw("discovery-timeout", "3s")
    switch chance.below(6) {
    case 0: options["join"] = Zone.domain
    case 1: options["endpoints"] = world.members.map(\.proxiedURL).joined(separator: ",")
    default:
      options["discovery-srv"] = Zone.domain
      options.draw("discovery-srv-records", "client", "server", odds: 2)
      // It then depends on the records alone.
      if options["discovery-srv-records"] == "client" { options["refresh-interval"] = "0s" }
    }
  }

  private mutating func drawHTTPProxy() {
    traits.isReadOnly = chance.oneIn(4)
    options["proxy"] = traits.isReadOnly ? "readonly" : "on"
    options.draw("proxy-failure-wait", "500")
    options.draw("proxy-refresh-interval", "2000")
    options.draw("proxy-dial-timeout", "300")
    options.draw("proxy-write-timeout", "1000")
    options.draw("proxy-read-timeout", "20000", odds: 6)
  }

  private mutating func drawGRPCProxy() {
    traits.shares = true
    traits.servesHTTP = false
    traits.servesKV = false
    options.draw("endpoints-auto-sync-interval", "3s")
    drawNamespace()
    guard !world.plan.usesAuthentication, !traits.isReadOnly, !traits.isIsolated, chance.oneIn(2) else {
      return
    }
    options["resolver-prefix"] = Self.registry
    options["resolver-ttl"] = "5"
  }

  /// All users are in one tenant, or in a second one with the same keys.
  mutating func drawTenants() {
    let limit = chance.among(
      "max-keys: 3", "max-bytes: 5000", "max-leases: 2", "max-watches: 100", "write-bytes-per-second: 20000")
    tenants = """
      tenants:
        - {name: first, users: [root, user0], prefix: \(String(utf8: Keys.root)), \(limit)}
        - {name: second, users: [user1, user2], same-keys-as: first, weight: \(1 + chance.below(5))}

      """
  }

  private mutating func drawUnifiedProxy(mustLease: Bool, servesTenants: Bool) {
    options.drawReloadable()
    options.draw("threads", "1", "2")
    guard mustLease || world.plan.hasTenants || !chance.oneIn(10) else {
      options["tcp"] = "true"
      return
    }
    traits.servesKV = true
    options.drawClientPort()
    options.draw("write-timeout", "1s")
    options.draw("read-timeout", "20s", odds: 6)
    options.draw("permit-without-stream", "true")
    options.draw("max-response-bytes", "2000000")
    options.draw("metrics-addr", "0.0.0.0:9379")
    options.draw("dial-keepalive-time", "10s")
    options.draw("dial-keepalive-timeout", "5s")
    options.draw("advertise-self", "true", odds: world.plan.chainsMirrors ? 1 : 2)
    if mustLease {
      options["leasing-prefix"] = "/owners/"
      options["advertise-self"] = "true"
      traits.shares = true
      traits.usesLeasing = true
      return
    }
    if chance.oneIn(5) {
      options["readonly"] = "true"
      traits.isReadOnly = true
    }
    if chance.oneIn(8), !world.plan.hasTenants {
      options["max-response-bytes"] = "2000"
      traits.limitsResponses = true
    }
    if chance.oneIn(4) {
      options["share"] = "true"
      traits.shares = true
    }
    // Behind a proxy with tenants, it would need a certificate to read its first revision.
    if chance.oneIn(6), !traits.hasTenants {
      options["serializable-ordering"] = "true"
      traits.shares = true
      traits.ordersReads = true
    }
    if servesTenants { addTenants() } else { drawNamespace() }
    if world.plan.chainsMirrors || chance.oneIn(2) { drawMirror(coversAll: chance.oneIn(2)) }
  }

  private mutating func addTenants() {
    options["tenants-file"] = Self.tenantsPath
    traits.hasTenants = true
    traits.isIsolated = true
    traits.shares = true
    traits.namespace = Keys.root
    drawTenants()
  }

  private mutating func drawNamespace() {
    let rest = Keys.root.dropFirst(traits.namespace.count)
    guard !rest.isEmpty, chance.oneIn(4) else { return }
    let added = rest.prefix(chance.among(2, rest.count))
    options["namespace"] = String(utf8: added)
    traits.namespace += added
    traits.shares = true
    if !traits.isIsolated, chance.oneIn(3) {
      traits.isIsolated = true
    } else if command == .unified {
      options["namespace-isolation"] = "false"
    }
  }

  private mutating func drawMirror(coversAll: Bool) {
    let prefixes = chance.among([Keys.all.start], [Keys.key(0), Keys.key(1), Keys.key(3)])
    options["mirror"] =
      coversAll
      ? "all"
      : prefixes.map { String(utf8: $0.dropFirst(options["tenants-file"] == nil ? traits.namespace.count : 0)) }
        .joined(separator: ",")
    traits.shares = true
    traits.hasMirror = true
    if world.plan.usesAuthentication, !chance.oneIn(4) {
      // The operator keeps deleting the second user, and changing its permissions.
      options["mirror-user"] = chance.among("root:root", "root:root", "user0:user0")
    }
    options.draw("mirror-max-bytes", "20000", "100000", odds: 6)
    let maxStaleness: Int64 = chance.among(1, 10)
    options["max-staleness"] = "\(maxStaleness)s"
    traits.maxStaleness = max(traits.maxStaleness, .seconds(maxStaleness))
    let cachesCredentials = world.plan.usesAuthentication && chance.oneIn(2)
    guard cachesCredentials || chance.oneIn(2) else { return }
    if cachesCredentials { options["cache-credentials"] = "true" }
    traits.cachesCredentials = traits.cachesCredentials || cachesCredentials
    if cachesCredentials, !chance.oneIn(4) {
      suitDrill()
    } else {
      setStale(seconds: chance.among(5, 20, 3_600))
    }
  }

  /// Meets the conditions of the `CredentialDrill`.
  private mutating func suitDrill() {
    options["mirror-user"] = "root:root"
    options["mirror-max-bytes"] = nil
    setStale(seconds: 3_600)
  }

  private mutating func setStale(seconds: Int64) {
    options["stale"] = "\(seconds)s"
    traits.staleLimit = max(traits.staleLimit ?? .zero, .seconds(seconds))
  }
}
