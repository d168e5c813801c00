import EtcdBase
import EtcdEvent

let fabric: Fabric = Fabric()

/// The direction in which the bytes of a connection travel.
struct Route {
  let from: Machine
  let to: Machine
  /// The port at which the connection was accepted.
  let port: UInt16

  var reversed: Route { Route(from: to, to: from, port: port) }
}

/// A fault of all routes from some machines to others.
final class Impairment {
  enum Kind: Equatable {
    /// No packet arrives.
    case blackHole
    /// New connections are refused, and open ones continue.
    case refusal
    /// A connection is reset right after it has delivered bytes, so a request can arrive without its response.
    case resets(percent: Int)
    case delay(TimeSpan)
    /// Packets are lost and retransmitted.
    case loss(percent: Int)
    case bandwidth(bytesPerSecond: Int)

    var isNarrow: Bool { if case .bandwidth = self { true } else { false } }

    var delays: Bool {
      switch self {
      case .blackHole, .refusal, .resets: false
      case .delay, .loss, .bandwidth: true
      }
    }
  }

  let kind: Kind
  private let sources: UInt64
  private let targets: UInt64
  private let port: UInt16?

  /// - Parameter port: nil for all ports.
  init(_ kind: Kind, from sources: [Machine], to targets: [Machine], port: UInt16? = nil) {
    self.kind = kind
    self.sources = sources.reduce(0) { $0 | 1 << $1.number }
    self.targets = targets.reduce(0) { $0 | 1 << $1.number }
    self.port = port
  }

  func covers(_ route: Route) -> Bool {
    sources >> route.from.number & 1 == 1 && targets >> route.to.number & 1 == 1 && route.from !== route.to
      && port ?? route.port == route.port
  }
}

/// The network between the machines, and its name server.
final class Fabric {
  enum NameFault: Equatable {
    case late(TimeSpan)
    case unreachable
    /// Some names are missing.
    case partial
  }

  var machines: [Machine] = []
  var latency: TimeSpan = .microseconds(200)
  var zoneDelay: TimeSpan = .zero
  /// What a connection buffers in each direction.
  var windowBytes: Int = 1 << 20
  var nameFault: NameFault?
  /// Nil unless the run is about discovery.
  var zone: Zone?
  /// The names that stand for several machines.
  var groups: [String: [Machine]] = [:]

  /// Changes bytes as they are sent.
  var rewrite: ((Route, inout Bytes) -> Void)?
  private(set) var impairments: [Impairment] = []
  /// Both ends of every open connection.
  private(set) var sockets: [SimulatedSocket] = []

  /// Returns a function that ends the impairments.
  @discardableResult
  func impair(_ added: [Impairment]) -> () -> Void {
    impairments += added
    return { self.impairments.removeAll { impairment in added.contains { $0 === impairment } } }
  }

  /// Drops everything on the streams through which followers receive the entries of `leader`, and tells neither end.
  func silenceEntries(from leader: Machine) {
    for socket in sockets where socket.carriesEntries && socket.route.to === leader { socket.silence() }
  }

  func heal() {
    impairments = []
    nameFault = nil
  }

  func has(_ kind: Impairment.Kind, on route: Route) -> Bool {
    impairments.contains { $0.kind == kind && $0.covers(route) }
  }

  func isCut(_ route: Route) -> Bool { !route.to.hasPower || has(.blackHole, on: route) }

  func resets(_ route: Route) -> Bool {
    impairments.contains { impairment in
      if case .resets(let percent) = impairment.kind, impairment.covers(route) {
        chance.below(100) < percent
      } else {
        false
      }
    }
  }

  /// The time that a packet travels, and the time for which it occupies the link before that.
  func timing(of byteCount: Int, on route: Route) -> (travel: TimeSpan, transmission: TimeSpan) {
    var travel = latency + chance.span(upTo: latency)
    if route.port == 2380 { travel = travel + route.from.distance + route.to.distance }
    if let from = route.from.zone, let to = route.to.zone, from != to { travel = travel + zoneDelay }
    var transmission = TimeSpan.zero
    for impairment in impairments where impairment.covers(route) {
      switch impairment.kind {
      case .delay(let delay): travel = travel + delay
      case .loss(let percent):
        if chance.below(100) < percent { travel = travel + .milliseconds(chance.among(200, 200, 600)) }
      case .bandwidth(let rate):
        transmission = transmission + .microseconds(Int64(byteCount * 1_000_000 / rate))
      case .blackHole, .refusal, .resets: break
      }
    }
    return (travel, transmission)
  }

  func add(_ socket: SimulatedSocket) { sockets.append(socket) }
  func remove(_ socket: SimulatedSocket) { sockets.removeAll { $0 === socket } }

  /// Blocks the calling thread for the time of a lookup.
  func addresses(of name: String, port: UInt16, for asker: Machine) -> Resolver.Addresses {
    sleep(latency)
    var found = asker.lookUp?(name) ?? (groups[name] ?? machines.filter { $0.hostName == name }).map(\.ip)
    switch nameFault {
    case .late(let delay): sleep(delay)
    case .partial: found.removeAll { _ in chance.oneIn(2) }
    case .unreachable:
      sleep(chance.among(.zero, .seconds(5)))
      return .failure(
        Resolver.Failure(name: name, reason: "Temporary failure in name resolution", isTemporary: true))
    case nil: break
    }
    guard !found.isEmpty else { return .failure(Resolver.Failure(name: name, reason: "no such host")) }
    return .success(found.map { .ip($0, port: port) })
  }
}
