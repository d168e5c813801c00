import EtcdBase

/// Tracks the addresses that a process polls, and the last reply from each.
///
/// Addresses come from the name, from requests, and from replies. A process passes on only those that it has found under the name or has
/// reached itself, so the address of a machine that is gone expires everywhere.
package struct Survey {
  package enum Reply: Equatable, Sendable {
    case present(Presence)
    /// With the reason.
    case silent(String)
    /// Something replies that does not take part: an etcd without `--join`, or one with another name or secret.
    case foreign(String)
  }

  /// The newest reply of one process.
  package struct Sighting {
    package var presence: Presence
    /// The reply shows the state at this time or later.
    var askedAt: Instant
    /// It replies at a peer URL that it advertises.
    var isReachable: Bool
  }

  private struct Site {
    var mentionedAt: Instant
    var askedAt: Instant?
    var isPending: Bool = false
    var reply: (value: Reply, askedAt: Instant)?
    /// Kept after a timeout. Otherwise each late reply from an overloaded machine would count as a change, and speed up the polling.
    var lastPresence: Presence?
  }

  private let own: Presence
  private var sites: [String: Site] = [:]
  private var named: [String] = []
  /// Why the addresses under the name may be incomplete.
  private(set) var lookupFailure: String? = "the name has not been resolved yet"
  private var hasLookedUp: Bool = false
  private var busyUntil: Instant

  package init(_ own: Presence, now: Instant) {
    self.own = own
    busyUntil = now + Limits.Join.busyTime
  }

  // MARK: Events

  /// After a failure, the earlier addresses stay.
  package mutating func resolved(_ addresses: [String], failure: String?, now: Instant) {
    (hasLookedUp, lookupFailure) = (true, failure)
    if failure == nil || !addresses.isEmpty { named = Array(addresses.prefix(Limits.Join.addresses)) }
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
      if case .silent? = sites[address]?.reply?.value { sites[address]?.askedAt = nil }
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

  package mutating func received(_ reply: Reply, from address: String, now: Instant) {
    guard let site = sites[address], let askedAt = site.askedAt else { return }
    sites[address]?.isPending = false
    sites[address]?.reply = (reply, askedAt)
    guard case .present(let found) = reply, found.process != own.process else { return }
    // A learner that replays the log lists members of the distant past.
    let members = found.leads ? found.seats.flatMap(\.peerURLs) : []
    mention(found.peerURLs + found.addresses + members, now: now)
    sites[address]?.lastPresence = found
    if let former = site.lastPresence, former.process == found.process,
      former.pledge == found.pledge, former.consent == found.consent, former.size == found.size
    {
      return
    }
    hurry(now: now)
  }

  /// Polls at the short interval for a while.
  package mutating func hurry(now: Instant) { busyUntil = now + Limits.Join.busyTime }

  // MARK: Results

  var isFull: Bool { sites.count >= Limits.Join.addresses }
  /// Every address has replied or failed at least once.
  var isComplete: Bool { hasLookedUp && sites.values.allSatisfy { $0.reply != nil } }

  /// For `Presence.addresses`.
  package func addressesToShare(now: Instant) -> [String] {
    Set(named + others(now: now).filter(\.isReachable).flatMap(\.presence.peerURLs)).sorted()
  }

  func reply(at address: String, now: Instant) -> Reply {
    guard let reply = sites[address]?.reply, now - reply.askedAt <= Limits.Join.replyLifetime else {
      return .silent("no reply yet")
    }
    return reply.value
  }

  func replies(now: Instant) -> [(address: String, reply: Reply)] {
    sites.keys.sorted().map { ($0, reply(at: $0, now: now)) }
  }

  /// The other processes that reply, ordered by name.
  package func others(now: Instant) -> [Sighting] {
    var found: [UInt64: Sighting] = [:]
    for (address, site) in sites {
      guard case .present(let presence) = reply(at: address, now: now), presence.process != own.process,
        let askedAt = site.reply?.askedAt
      else { continue }
      var sighting =
        found[presence.process] ?? Sighting(presence: presence, askedAt: askedAt, isReachable: false)
      if askedAt > sighting.askedAt { (sighting.presence, sighting.askedAt) = (presence, askedAt) }
      if presence.peerURLs.contains(address) { sighting.isReachable = true }
      found[presence.process] = sighting
    }
    return found.values.sorted { a, b in
      a.presence.name == b.presence.name
        ? a.presence.process < b.presence.process : precedes(a.presence.name, b.presence.name)
    }
  }
}
