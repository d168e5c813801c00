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
  /// The first lookup, or the first request to a listed URL, has not finished. Unlike a failure, that is worth waiting for.
  var isPending: Bool = false

  package init() {}

  package static var fields: [JSONField<Self>] {
    [
      JSONField("addresses", \.addresses), JSONField("advertised", \.advertised),
      JSONField("isPending", \.isPending),
    ]
  }

  func lists(_ process: Presence) -> Bool {
    process.peerURLs.contains { addresses.contains($0) || advertised.contains($0) }
  }
}

/// Whether another process runs under the same name as this one.
enum Relation {
  /// Each is in the answer of the other, or both have the same answer.
  case confirmed
  /// One of them has no answer, and is in that of the other. Or one has moved, and only its own answer shows that yet.
  case presumed
  /// Neither has an answer.
  case unknown
  /// Only one is in the answer of the other. One of the answers is outdated, or still pending.
  case disputed
  case outside

  /// Whether a process with the same history is a peer, and not a copy of one.
  var allowsPeer: Bool { self != .disputed && self != .outside }
}

extension NameAnswer {
  /// For a DNS name or a discovery token.
  func relation(of other: Presence, to own: Presence) -> Relation {
    let theirs = other.answer ?? NameAnswer()
    if isPending || theirs.isPending { return .disputed }
    if addresses == theirs.addresses { return addresses.isEmpty ? .unknown : .confirmed }
    return switch (lists(other), theirs.lists(own)) {
    case (true, true): .confirmed
    case (false, false): .outside
    case _ where own.hasMoved(beside: other, self) || other.hasMoved(beside: own, theirs): .presumed
    default: addresses.isEmpty || theirs.addresses.isEmpty ? .presumed : .disputed
    }
  }

  /// For a list of URLs, which need not be complete or equal everywhere. It counts where the URLs lead and not how they are spelled,
  /// because a host name can mean something else in another namespace.
  ///
  /// - Parameters:
  ///   - linked: the result of `processes(linkedTo:among:)`.
  ///   - listsData: a process with data replies at one of these URLs.
  func relation(of other: Presence, to own: Presence, linked: Set<UInt64>, listsData: Bool) -> Relation {
    let theirs = other.answer ?? NameAnswer()
    guard linked.contains(other.process) else {
      if isPending || theirs.isPending { return .disputed }
      if addresses == theirs.addresses {
        return advertised.isEmpty && theirs.advertised.isEmpty ? .confirmed : .outside
      }
      return advertised.isEmpty || theirs.advertised.isEmpty ? .unknown : .outside
    }
    // A single reused address also links two clusters, so data that this process does not share needs more than a link.
    let isAlike =
      advertised.count(where: theirs.advertised.contains) * 2 > min(advertised.count, theirs.advertised.count)
    // A seed that has lost its volume lists only itself, and is found by the members.
    let isChosen =
      own.stage == .empty ? lists(other) || !listsData && !isPending : lists(other) && theirs.lists(own)
    return other.stage == .empty || other.sharesOrigin(with: own) || isAlike || isChosen
      ? .confirmed : .disputed
  }

  /// The processes that are connected to `own` by configured URLs, in either direction, but not through another cluster.
  func processes(linkedTo own: Presence, among others: [Survey.Sighting]) -> Set<UInt64> {
    let urls = others.map { $0.presence.peerURLs + ($0.presence.answer?.advertised ?? []) }
    var (reached, linked) = (Set(own.peerURLs + advertised), Set<UInt64>())
    var left = Array(others.indices)
    while let place = left.firstIndex(where: { urls[$0].contains(where: reached.contains) }) {
      let next = left.remove(at: place)
      let other = others[next]
      linked.insert(other.presence.process)
      if other.presence.stage == .empty || other.presence.sharesOrigin(with: own) {
        reached.formUnion(urls[next])
      }
    }
    return linked
  }
}
