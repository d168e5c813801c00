import EtcdBase
import EtcdDiagnosis

/// What `--join` stands for at one process right now.
///
/// Two clusters can have the same flags, the same secret and, if their volumes were copied, the same data. They still differ in what their
/// name resolves to, so processes exchange their answers and compare them.
package struct NameAnswer: Equatable, Sendable, JSONRecord {
  /// Sorted. Empty while the lookup fails.
  var addresses: [String] = []
  /// The peer URLs that the processes at these addresses advertise.
  var advertised: [String] = []

  package init() {}

  package static var fields: [JSONField<Self>] {
    [JSONField("addresses", \.addresses), JSONField("advertised", \.advertised)]
  }

  func lists(_ process: Presence) -> Bool {
    process.peerURLs.contains { addresses.contains($0) || advertised.contains($0) }
  }
}

/// Whether another process runs under the same name as this one.
enum Relation {
  /// Each is in the answer of the other, or both have the same answer.
  case confirmed
  /// One of them has no answer, and is in that of the other.
  case presumed
  /// Neither has an answer, or the other is not listed and runs 0.3.0, which reports none.
  case unknown
  /// Only one is in the answer of the other. One of the answers is outdated.
  case disputed
  case outside

  /// Whether a process with the same history is a peer, and not a copy of one.
  var allowsPeer: Bool { self != .disputed && self != .outside }
}

extension NameAnswer {
  /// For a DNS name or a discovery token.
  func relation(of other: Presence, to own: Presence) -> Relation {
    guard let theirs = other.answer else { return lists(other) ? .confirmed : .unknown }
    if addresses == theirs.addresses { return addresses.isEmpty ? .unknown : .confirmed }
    return switch (lists(other), theirs.lists(own)) {
    case (true, true): .confirmed
    case (false, false): .outside
    default: addresses.isEmpty || theirs.addresses.isEmpty ? .presumed : .disputed
    }
  }

  /// For a list of URLs, which need not be complete or equal everywhere. It counts where the URLs lead and not how they are spelled,
  /// because a host name can mean something else in another namespace.
  ///
  /// - Parameter linked: the result of `processes(linkedTo:among:)`.
  func relation(of other: Presence, to own: Presence, linked: Set<UInt64>) -> Relation {
    guard let theirs = other.answer else {
      return lists(other) || other.stage == .empty ? .confirmed : .unknown
    }
    guard linked.contains(other.process) else {
      if advertised.isEmpty, theirs.advertised.isEmpty, addresses == theirs.addresses { return .confirmed }
      return advertised.isEmpty || theirs.advertised.isEmpty ? .unknown : .outside
    }
    // A single reused address also links two clusters, so data that this process does not share needs more than a link.
    let isAlike =
      advertised.count(where: theirs.advertised.contains) * 2 > min(advertised.count, theirs.advertised.count)
    let isChosen = lists(other) && (own.stage == .empty || theirs.lists(own))
    return other.stage == .empty || other.belongs(with: own) || isAlike || isChosen ? .confirmed : .disputed
  }

  /// The processes that are connected to `own` by configured URLs, in either direction, but not through another cluster.
  func processes(linkedTo own: Presence, among others: [Presence]) -> Set<UInt64> {
    func urls(of process: Presence) -> [String] { process.peerURLs + (process.answer?.advertised ?? []) }
    var (reached, linked) = (Set(own.peerURLs + advertised), Set<UInt64>())
    while let next = others.first(where: {
      !linked.contains($0.process) && !reached.isDisjoint(with: urls(of: $0))
    }) {
      linked.insert(next.process)
      if next.stage == .empty || next.belongs(with: own) { reached.formUnion(urls(of: next)) }
    }
    return linked
  }
}
