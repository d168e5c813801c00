import EtcdBase
import EtcdDiagnosis

/// Tracks the addresses that a process polls, and the last reply from each.
///
/// Addresses come from the name, from requests, and from replies. A process passes on only those that it has found under the name or has
/// reached itself, so the address of a machine that is gone expires everywhere. That an address is polled gives its process no
/// standing: the `Relation` of a sighting decides what it counts for.
package struct Survey {
  package enum Reply: Equatable, Sendable {
    indirect case present(Presence)
    /// With the reason.
    case silent(String)
    /// A process is there, but it is changing its stage, or opening or repairing its data.
    case busy
    /// Something replies that does not take part, such as an etcd without `--join`.
    case foreign(String)
    /// A process with another `--join` name, secret or token.
    case rejected(String)

    /// From a reply whose signature is valid. A release before 0.6.0 would not stop for a takeover, and does not say whether it can.
    package init(presence json: JSONValue) {
      if json["canPledge"] != nil, let presence = Presence(json: json) {
        self = .present(presence)
      } else {
        self = .foreign("it runs a release before 0.6.0, and must be upgraded")
      }
    }

    /// Why the process at this address does not take part.
    var foreignReason: String? {
      switch self {
      case .foreign(let reason), .rejected(let reason): reason
      default: nil
      }
    }
  }

  /// The newest reply of one process. It is a class because a presence is expensive to copy, and each decision filters the sightings several times.
  package final class Sighting {
    package let presence: Presence
    /// The reply shows the state at this time or later.
    let askedAt: Instant
    /// It replies at a peer URL that it advertises.
    fileprivate(set) var isReachable: Bool = false
    /// It is in this process's answer for the name.
    fileprivate(set) var isListed: Bool = false
    fileprivate(set) var relation: Relation = .outside

    fileprivate init(_ presence: Presence, askedAt: Instant) {
      self.presence = presence
      self.askedAt = askedAt
    }

    /// Reason enough to wait for it. Any lasting decision needs a confirmed relation.
    var mayShareName: Bool { isListed || relation == .confirmed || relation == .presumed }
  }

  private struct Site {
    var mentionedAt: Instant
    var askedAt: Instant?
    var isPending: Bool = false
    var reply: (value: Reply, askedAt: Instant)?
    /// Kept after a timeout. Otherwise each late reply from an overloaded machine would count as a change, and speed up the polling.
    var lastSeen: Sighting?
    /// The process that replied last has nothing to do with this one.
    var isOutsider: Bool = false
    var isFrozen: Bool = false
  }

  /// The owner keeps it current.
  package var own: Presence
  let isURLList: Bool
  private var sites: [String: Site] = [:]
  private var named: [String] = []
  /// Why the addresses under the name may be incomplete.
  private(set) var lookupFailure: String? = "the name has not been resolved yet"
  private var hasLookedUp: Bool = false
  private var busyUntil: Instant

  package init(_ own: Presence, isURLList: Bool = false, now: Instant) {
    (self.own, self.isURLList) = (own, isURLList)
    busyUntil = now + Limits.Join.busyTime
  }

  // MARK: Events

  /// After a failure, the earlier addresses stay.
  package mutating func resolved(_ addresses: [String], failure: String?, now: Instant) {
    (hasLookedUp, lookupFailure) = (true, failure)
    if failure == nil || !addresses.isEmpty { named = addresses.prefix(Limits.Join.addresses).sorted() }
    mention(named, now: now)
  }

  package mutating func mention(_ addresses: [String], now: Instant) {
    for address in addresses where !own.peerURLs.contains(address) && !address.hasPrefix(Seat.placeholderPrefix)
    {
      guard sites[address] != nil || !isFull else { continue }
      sites[address, default: Site(mentionedAt: now)].mentionedAt = now
    }
  }

  /// Another process has sent a request. If its address was silent, it is asked back at once.
  package mutating func heard(from addresses: [String], now: Instant) {
    mention(addresses, now: now)
    for address in addresses where sites[address]?.isPending == false {
      switch sites[address]?.reply?.value {
      case .silent, .busy: sites[address]?.askedAt = nil
      default: break
      }
    }
  }

  /// The addresses to ask now. Report the result of each with `received`.
  package mutating func takeDue(now: Instant) -> [String] {
    mention(named, now: now)
    sites = sites.filter { $0.value.isPending || now - $0.value.mentionedAt < Limits.Join.addressLifetime }
    let interval = now < busyUntil ? Limits.Join.busyInterval : Limits.Join.idleInterval
    let due = sites.filter { _, site in !site.isPending && site.askedAt.map { now - $0 >= interval } ?? true }
    for address in due.keys {
      sites[address]?.askedAt = now
      sites[address]?.isPending = true
    }
    return due.keys.sorted()
  }

  /// The peer URLs at which a request asks to be polled in return. Two clusters that have met would otherwise poll each other forever.
  package func returnAddresses(for address: String) -> [String] {
    sites[address]?.isOutsider == true && !named.contains(address) ? [] : own.peerURLs
  }

  /// - Parameter isFrozen: a process has accepted the connection, and has not replied in time.
  package mutating func received(_ reply: Reply, from address: String, isFrozen: Bool = false, now: Instant) {
    guard let site = sites[address], let askedAt = site.askedAt else { return }
    sites[address]?.isFrozen = isFrozen
    sites[address]?.isPending = false
    sites[address]?.reply = (reply, askedAt)
    guard case .present(let found) = reply else { return }
    sites[address]?.lastSeen = Sighting(found, askedAt: askedAt)
    guard found.process != own.process else { return }
    let relation = relations(among: isURLList ? repliers(now: now) : [], answer(now: now))(found)
    let isOutsider = relation == .outside || relation == .unknown && !found.sharesOrigin(with: own)
    sites[address]?.isOutsider = isOutsider
    guard !isOutsider else { return }
    // A learner that replays the log lists members of the distant past.
    let members = found.leads ? found.seats.flatMap(\.peerURLs) : []
    mention(found.peerURLs + (relation == .disputed ? [] : found.addresses + members), now: now)
    if let former = site.lastSeen?.presence, former.process == found.process,
      former.pledge == found.pledge, former.consent == found.consent, former.size == found.size
    {
      return
    }
    hurry(now: now)
  }

  /// Polls at the short interval for a while.
  package mutating func hurry(now: Instant) { busyUntil = now + Limits.Join.busyTime }

  // MARK: Results

  /// The own peer URLs, and all that are polled.
  package var addresses: [String] { own.peerURLs + sites.keys }
  var isFull: Bool { sites.count >= Limits.Join.addresses }
  /// Every address has replied or failed at least once.
  var isComplete: Bool { hasLookedUp && sites.values.allSatisfy { $0.reply != nil } }

  /// An address is silent, and has not failed a request that was sent at `time` or later.
  func hasSilence(before time: Instant) -> Bool {
    sites.values.contains { if case (.silent, let askedAt)? = $0.reply { askedAt < time } else { false } }
  }

  /// Adds what this survey contributes to a reply.
  package func share(in presence: inout Presence, now: Instant) {
    let reached = others(now: now).filter { $0.isReachable && $0.relation.allowsPeer }
    presence.addresses = Set(named + reached.flatMap(\.presence.peerURLs)).sorted()
    presence.answer = answer(now: now)
  }

  func answer(now: Instant) -> NameAnswer {
    var answer = NameAnswer()
    answer.isPending =
      !hasLookedUp || isURLList && named.contains { sites[$0].map { $0.reply == nil } ?? false }
    guard lookupFailure == nil else { return answer }
    answer.addresses = named
    answer.advertised = named.flatMap { address -> [String] in
      if own.peerURLs.contains(address) { return own.peerURLs }
      if case .present(let found) = reply(at: address, now: now) { return found.peerURLs }
      // A list keeps the URL of a machine that is gone, which DNS does not.
      return isURLList ? [] : sites[address]?.lastSeen?.presence.peerURLs ?? []
    }
    return answer
  }

  func repliers(now: Instant) -> [Sighting] {
    sites.compactMap { if case .present = reply(at: $0, now: now) { $1.lastSeen } else { nil } }
  }

  private func relations(among others: [Sighting], _ answer: NameAnswer) -> (Presence) -> Relation {
    let byName = relationsByName(among: others, answer)
    // The new leader may have joined the old cluster after this process was cut off. Then a former peer has to introduce it.
    let formerPeers = isURLList ? others.map(\.presence).filter(own.isBound) : []
    return { [own, isURLList] other in
      if other.supersedes(own), formerPeers.contains(where: { $0.ticket == other.ticket && $0.records(other) })
      {
        return .confirmed
      }
      let relation = byName(other)
      // Answers that differ agree when DNS catches up, or point to a copy of the volumes. Lists that differ would stay so.
      let isOpen = relation.allowsPeer || isURLList
      return isOpen && (own.isBound(to: other) || other.isBound(to: own)) ? .confirmed : relation
    }
  }

  private func relationsByName(among others: [Sighting], _ answer: NameAnswer) -> (Presence) -> Relation {
    guard isURLList else { return { [own] in answer.relation(of: $0, to: own) } }
    let linked = answer.processes(linkedTo: own, among: others)
    let listsData = others.contains { $0.presence.stage != .empty && answer.lists($0.presence) }
    return { [own] in answer.relation(of: $0, to: own, linked: linked, listsData: listsData) }
  }

  func reply(at address: String, now: Instant) -> Reply {
    guard let reply = sites[address]?.reply, now - reply.askedAt <= Limits.Join.replyLifetime else {
      return .silent("no reply yet")
    }
    return reply.value
  }

  /// Leaves out the programs that do not take part and have merely taken over an address that the name no longer has.
  func replies(now: Instant) -> [(address: String, reply: Reply)] {
    let replies = sites.keys.sorted().map { ($0, reply(at: $0, now: now)) }
    guard replies.contains(where: { $1.foreignReason != nil }) else { return replies }
    let listed =
      named
      + others(now: now).filter { $0.relation == .confirmed }.flatMap { $0.presence.answer?.addresses ?? [] }
    return replies.filter {
      $1.foreignReason == nil || listed.contains($0)
    }
  }

  /// The addresses under the name at which no process describes itself.
  func silentAddresses(now: Instant) -> [String] {
    named.filter { if case .present = reply(at: $0, now: now) { false } else { !own.peerURLs.contains($0) } }
  }

  var frozenAddresses: [String] { sites.filter(\.value.isFrozen).keys.sorted() }

  /// The addresses whose process may run under the name, and cannot describe itself right now.
  func busyAddresses(now: Instant) -> [String] {
    sites.filter { reply(at: $0, now: now) == .busy && (!$1.isOutsider || named.contains($0)) }.keys.sorted()
  }

  /// While the secret is being changed, the members of this cluster reject each other too.
  private func isRotating(now: Instant) -> Bool {
    named.contains { if case .rejected = reply(at: $0, now: now) { true } else { false } }
  }

  /// For `PeerRoutes.unchecked`.
  func uncheckedAddresses(now: Instant) -> [String] {
    let isRotating = isRotating(now: now)
    return sites.keys.filter { isRotating || reply(at: $0, now: now).foreignReason != nil }.sorted()
  }

  /// For `PeerRoutes.strangers`. An address keeps its verdict until another process replies there, or nothing mentions it any more.
  func strangers(to own: Presence, former: [String], now: Instant) -> [String] {
    let answer = answer(now: now)
    let relation = relations(among: isURLList ? repliers(now: now) : [], answer)
    let isRotating = isRotating(now: now)
    // This may be a copy of the volume, whose recorded addresses lead to the original cluster.
    let needsReply = own.stage != .member && own.hasMoved
    let judged = sites.keys.filter { address in
      switch reply(at: address, now: now) {
      case .present(let found):
        found.process != own.process && !relation(found).allowsPeer && !found.records(own)
      case .rejected: !isRotating && (own.hasMoved || !isURLList && answer.lists(own))
      case .foreign: false
      case .silent, .busy: needsReply || former.contains(address)
      }
    }
    return Set(judged + (hasLookedUp ? [] : former)).sorted()
  }

  /// The other processes that reply and may run under the same name, ordered by name.
  package func others(now: Instant) -> [Sighting] { sightings(now: now).filter { $0.relation != .outside } }

  /// Includes the processes that run under another name.
  func sightings(now: Instant) -> [Sighting] {
    var found: [UInt64: Sighting] = [:]
    for (address, site) in sites.sorted(by: { $0.key < $1.key }) {
      guard case .present(let presence) = reply(at: address, now: now), presence.process != own.process,
        let askedAt = site.reply?.askedAt
      else { continue }
      let former = found[presence.process]
      let sighting = former.flatMap { askedAt > $0.askedAt ? nil : $0 } ?? Sighting(presence, askedAt: askedAt)
      sighting.isReachable = former?.isReachable == true || presence.peerURLs.contains(address)
      found[presence.process] = sighting
    }
    let answer = answer(now: now)
    let relation = relations(among: Array(found.values), answer)
    for sighting in found.values {
      sighting.relation = relation(sighting.presence)
      sighting.isListed = answer.lists(sighting.presence)
    }
    return found.values.sorted { a, b in
      a.presence.name == b.presence.name
        ? a.presence.process < b.presence.process : precedes(a.presence.name, b.presence.name)
    }
  }
}
