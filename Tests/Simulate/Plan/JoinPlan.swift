import EtcdBase

/// How the members of a run with `--join` find each other.
struct JoinPlan {
  enum Target {
    /// One DNS name for all machines.
    case name
    case urls
    /// Each machine lists only the one before it.
    case chain
  }

  static let name: String = "cluster.test"
  static let secretPath: String = "/etc/simulated/join.secret"
  static let secret: String = String(repeating: "0123456789abcdef", count: 4)

  let size: Int
  let target: Target = chance.among(.name, .name, .urls, .chain)
  /// The operator overrides a refusal with `--force`, and recovers without a majority.
  let usesForce: Bool = chance.oneIn(4)
  /// Machines lose their volumes.
  let losesVolumes: Bool = chance.oneIn(3)

  func configure(_ options: inout Options, for host: MemberHost) {
    let hosts = world.members.filter { !$0.isWitness }
    options["initial-cluster"] = nil
    options["initial-cluster-state"] = nil
    options["cluster-size"] = "\(size)"
    options["join-bootstrap"] = "manual"
    options["join"] =
      switch target {
      // With a port, no SRV records are looked up.
      case .name: Self.name + ":2380"
      case .urls: hosts.map(\.peerURL).joined(separator: ",")
      case .chain: hosts[max(0, (hosts.firstIndex { $0 === host } ?? 0) - 1)].peerURL
      }
  }
}
