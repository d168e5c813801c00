import EtcdBase

/// How the answers of one machine differ from the truth.
struct DNSFaults {
  var hidden: [String] = []
  var failsUntil: Instant = Instant(nanoseconds: 0)
  var cache: (addresses: [String], until: Instant)?
}

extension Machine {
  /// The address of each machine of the namespace, as this one resolves it.
  private var zone: [String?] {
    guard world.now >= dns.failsUntil else { return [] }
    let addresses =
      dns.cache.flatMap { world.now < $0.until ? $0.addresses : nil } ?? space.machines.map(\.address)
    return addresses.map { dns.hidden.contains($0) ? nil : $0 }
  }

  func lookUp() -> [String] {
    switch world.naming {
    case .allRecords: zone.compactMap(\.self).sorted()
    case .seedRecord: zone.prefix(1).compactMap(\.self)
    case .urlList: (0..<world.size).map { "host\($0)" }
    case .urlChain: ["host\(max(0, space.machines.firstIndex { $0 === self }! - 1))"]
    }
  }

  func resolve(_ url: String) -> String? {
    url.hasPrefix("host") ? zone.dropFirst(Int(url.dropFirst(4))!).first ?? nil : url
  }
}
