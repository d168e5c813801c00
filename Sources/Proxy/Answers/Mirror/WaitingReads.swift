import EtcdBase

/// Hears what became of a read that waited.
package protocol MirrorReader: AnyObject {
  func mirrorReplied(_ outcome: MirrorOutcome)
}

package enum MirrorOutcome: Equatable, Sendable {
  /// Answer from the mirror: it shows everything that was acknowledged when the read came.
  case current
  /// Send the request to a member, unless an outage has begun in which the mirror serves it.
  case passOn
}

/// Linearizable reads that wait for a confirmation.
///
/// All reads that gathered share one. Reads that come while it is under way need the next one: its revision may be older than
/// what they must see. As `Reads` of a member.
struct WaitingReads {
  /// Memory for `Mirror.settleReads`.
  var spareSettled: [Settled] = []
  struct Waiting {
    let reader: any MirrorReader
    /// The past revision that is read, or 0.
    let revision: Int64
    let since: Instant
  }

  typealias Settled = (reader: any MirrorReader, outcome: MirrorOutcome)

  private var gathered: [Waiting] = []
  private var requested: [Waiting] = []
  private var settled: [Settled] = []
  /// The confirmation under way.
  private(set) var number: UInt64?
  private(set) var requestedAt: Instant?
  /// Gathered reads wait until then for the next confirmation. Nil before the first one.
  private(set) var due: Instant?
  /// The mirror's revision at that time. The cluster cannot have an older one.
  private(set) var shownRevision: Int64 = 0
  /// The confirmed revision, until the mirror has reached it.
  private(set) var target: Int64?

  /// Whether that confirmation has found other keys than the mirror has; nil if it does not look for them.
  var findsChanges: Bool?

  var hasGathered: Bool { !gathered.isEmpty }
  /// A confirmation is under way or not reached yet.
  var isBusy: Bool { number != nil || target != nil }
  var unansweredSince: Instant? { number == nil ? nil : requestedAt }
  var confirmationDue: Instant? { hasGathered && !isBusy ? due : nil }

  mutating func add(_ reader: any MirrorReader, revision: Int64, now: Instant) {
    gathered.append(Waiting(reader: reader, revision: revision, since: now))
  }

  /// The gathered reads wait for this confirmation. Returns the oldest past revision that they read, or 0.
  mutating func begin(_ number: UInt64, shownRevision: Int64, now: Instant) -> Int64 {
    self.number = number
    self.shownRevision = shownRevision
    requestedAt = now
    // A pause gathers reads only where many come at a time. A client that reads alone would just wait.
    let pause: TimeSpan = min(
      Limits.Mirror.pausePerRead * Int64(max(0, gathered.count - 1)), Limits.Mirror.confirmationInterval)
    let earliest = now - Limits.Mirror.confirmationReserve
    due = max(due ?? earliest, earliest) + pause
    swap(&gathered, &requested)
    return requested.lazy.map { $0.revision }.filter { $0 > 0 }.min() ?? 0
  }

  mutating func confirmed(_ revision: Int64) {
    number = nil
    target = revision
  }

  /// The mirror has cut its history while these reads waited. Members may still have their revisions.
  mutating func passOn(below oldestRevision: Int64) {
    func isCut(_ read: Waiting) -> Bool { read.revision > 0 && read.revision < oldestRevision }
    for read in requested where isCut(read) { settled.append((read.reader, .passOn)) }
    requested.removeAll(where: isCut)
  }

  /// The mirror has reached the confirmed revision.
  mutating func reached() {
    target = nil
    settleRequested(.current)
  }

  mutating func failed() {
    (number, target) = (nil, nil)
    settleRequested(.passOn)
  }

  /// The confirmation under way does not count. Its reads wait for the next one.
  mutating func requeue() {
    (number, target) = (nil, nil)
    gathered = exchange(&requested, with: []) + gathered
  }

  /// A past revision is compacted. A member must tell which ones. Reads of the newest state wait for the next confirmation.
  mutating func failedAsCompacted() {
    number = nil
    gathered = requested.filter { $0.revision == 0 } + gathered
    requested.removeAll { $0.revision == 0 }
    settleRequested(.passOn)
  }

  private mutating func settleRequested(_ outcome: MirrorOutcome) {
    for read in requested { settled.append((read.reader, outcome)) }
    requested.removeAll(keepingCapacity: true)
  }

  mutating func passAllOn() {
    failed()
    for read in gathered { settled.append((read.reader, .passOn)) }
    gathered.removeAll(keepingCapacity: true)
  }

  /// The confirmation was requested so long ago that a read would not wait for it.
  func isLate(now: Instant) -> Bool {
    requestedAt.map { now - $0 > Limits.Mirror.readWaitTime } ?? false
  }

  /// Passes on what has waited for too long, and gives up a confirmation without a reply. If an outage begins, the reads come back.
  mutating func passOnLate(now: Instant) {
    if let since = unansweredSince, now - since > Limits.Mirror.confirmationTimeout { failed() }
    func isLate(_ read: Waiting) -> Bool { now - read.since > Limits.Mirror.readWaitTime }
    guard requested.contains(where: isLate) || gathered.contains(where: isLate) else { return }
    for read in requested + gathered where isLate(read) { settled.append((read.reader, .passOn)) }
    requested.removeAll(where: isLate)
    gathered.removeAll(where: isLate)
  }

  /// Moves the settled reads to `reads`, which must be empty. Its memory serves the next ones.
  mutating func removeSettled(into reads: inout [Settled]) { swap(&settled, &reads) }
}
