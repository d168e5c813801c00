import EtcdBase
import EtcdWire
import Testing

@testable import EtcdMirror

@Suite struct ReadRightsTests {
  private final class Caller: RightsCaller {
    private let heard: (ReadRights.Verdict) -> Void
    init(_ heard: @escaping (ReadRights.Verdict) -> Void) { self.heard = heard }
    func rightsReplied(_ verdict: ReadRights.Verdict) { heard(verdict) }
  }

  @Test func `a certificate user's permission is not remembered once members stop listing the proxy`() {
    let rights = ReadRights()
    rights.remembers = true
    var now = Instant(nanoseconds: 0)
    var heard: [ReadRights.Verdict] = []
    for status in [RPCStatus.futureRevision, RPCStatus(.failedPrecondition, "not listed")] {
      _ = rights.check("a".bytes, [], token: [], user: "ann".bytes, now: now, Caller { heard.append($0) })
      for probe in rights.removeProbes() {
        rights.replied(probe.user.isEmpty ? RPCStatus.userEmpty : status, to: probe.number, now: now)
      }
      now = now + .seconds(2)
    }
    #expect(heard == [.allowed, .passOn])
  }

  @Test(arguments: [false, true])
  func `a verdict is not shared with an earlier certificate of the same name`(isOutage: Bool) {
    let (rights, now) = (ReadRights(), Instant(nanoseconds: 0))
    rights.remembers = true
    func read(_ id: String?) -> ReadRights.Verdict? {
      rights.check("a".bytes, [], token: [], user: "ann".bytes, certificateID: id, now: now, Caller { _ in })
    }
    #expect(read("new") == nil)
    for probe in rights.removeProbes() {
      rights.replied(probe.certificateID == "new" ? .futureRevision : .userEmpty, to: probe.number, now: now)
    }
    rights.isOutage = isOutage
    #expect(read("new") == (isOutage ? .remembered : .allowed))
    for other in ["old", nil] { #expect(read(other) == (isOutage ? .passOn : nil)) }
  }

  @Test func `a failed probe does not renew an earlier permission`() {
    let rights = ReadRights()
    rights.remembers = true
    var now = Instant(nanoseconds: 0)
    var heard: [ReadRights.Verdict] = []
    for status in [RPCStatus.futureRevision, RPCStatus.noLeader] {
      now = now + .seconds(2)
      _ = rights.check("a".bytes, [], token: "token".bytes, now: now, Caller { heard.append($0) })
      for probe in rights.removeProbes() { rights.replied(status, to: probe.number, now: now) }
    }
    #expect(heard == [.allowed, .remembered])
    #expect(rights.check("a".bytes, [], token: "token".bytes, now: now, Caller { _ in }) == nil)
  }

  @Test func `a certificate user's verdict is not shared with other users or with a token of the same text`() {
    let (rights, now) = (ReadRights(), Instant(nanoseconds: 0))
    func read(token: String = "", user: String = "") -> ReadRights.Verdict? {
      rights.check("a".bytes, [], token: token.bytes, user: user.bytes, now: now, Caller { _ in })
    }
    #expect(read(user: "ann") == nil)
    for probe in rights.removeProbes() {
      let status: RPCStatus = probe.user == "ann".bytes ? .futureRevision : .userEmpty
      rights.replied(status, to: probe.number, now: now)
    }
    #expect(read(user: "ann") == .allowed)
    #expect(read(user: "bob") == nil)
    #expect(read(token: "ann") == nil)
    #expect(read() == nil)
  }

  @Test func `reads allowed while authentication was off are not remembered once it is on`() {
    let rights = ReadRights()
    rights.remembers = true
    var now = Instant(nanoseconds: 0)
    func read(_ key: String) -> ReadRights.Verdict? {
      rights.check(key.bytes, [], token: [], now: now, Caller { _ in })
    }
    func answer(_ status: RPCStatus) {
      for probe in rights.removeProbes() { rights.replied(status, to: probe.number, now: now) }
    }
    #expect(read("early") == nil)
    answer(.futureRevision)
    now = now + .seconds(2)
    #expect(read("late") == nil)
    answer(.userEmpty)
    rights.isOutage = true
    #expect(read("early") == .passOn)
  }

  @Test func `a denial rechecks the client's other reads, at a bounded rate and fairly`() {
    let rights = ReadRights()
    rights.remembers = true
    var now = Instant(nanoseconds: 0)
    var denied: Set = ["secret"]
    @discardableResult func read(_ token: String, _ key: String) -> ReadRights.Verdict? {
      rights.check(key.bytes, [], token: token.bytes, now: now, Caller { _ in })
    }
    /// Returns the tokens that were sent to a member.
    @discardableResult func tick() -> [String] {
      now = now + Limits.Mirror.tickInterval
      rights.tick(now: now)
      return rights.removeProbes().compactMap { probe in
        let isDenied = probe.token.isEmpty || denied.contains(String(utf8: probe.range.key))
        rights.replied(isDenied ? .permissionDenied : .futureRevision, to: probe.number, now: now)
        return probe.token.isEmpty ? nil : String(utf8: probe.token)
      }
    }
    for number in 0..<500 { read("busy", "k\(number)") }
    for (token, key) in [("ann", "kept"), ("ann", "lost"), ("idle", "kept")] { read(token, key) }
    tick()
    denied.insert("lost")
    for token in ["busy", "ann"] { read(token, "secret") }
    tick()
    var sent = [tick(), tick()]

    rights.isOutage = true
    #expect(read("ann", "lost") == .passOn)
    #expect(read("ann", "kept") == .remembered)
    #expect((0..<500).allSatisfy { read("busy", "k\($0)") == .remembered })
    #expect(tick().isEmpty)

    rights.isOutage = false
    sent += (0..<200).map { _ in tick() }
    #expect(sent.allSatisfy { $0.count <= Limits.Mirror.rechecksPerTick })
    #expect(sent.joined().count { $0 == "busy" } == 500)
    #expect(!sent.joined().contains("idle"))
    #expect(sent.last == [])
  }

  /// A cluster whose rights change at random, members that reply late or never, and clients that read all the time.
  @Test(arguments: 1...50)
  func `nobody reads a second after a right was taken away`(seed: UInt64) {
    var random = SeededRandom(seed: seed)
    let rights = ReadRights()
    rights.remembers = random.below(2) == 0
    var now = Instant(nanoseconds: 0)
    var isOpen = random.below(2) == 0
    var allowed: [Bytes: Bool] = ["ann".bytes: true, "bob".bytes: false]
    /// Since when somebody may not read.
    var refusedSince: [Bytes: Instant] = ["bob".bytes: now, []: now]
    var replies: [(at: Instant, number: UInt64, status: RPCStatus)] = []
    var reads = 0

    func mayRead(_ token: Bytes) -> Bool { isOpen || allowed[token] ?? false }
    func used(_ verdict: ReadRights.Verdict, _ token: Bytes) {
      guard verdict == .allowed else { return }
      reads += 1
      if mayRead(token) { return }
      #expect(
        now - (refusedSince[token] ?? now) < .seconds(1), "seed \(seed): \(String(utf8: token)) reads at \(now)"
      )
    }

    for _ in 0..<5_000 {
      now = now + .milliseconds(Int64(random.below(40)))
      if random.below(100) == 0 {
        let before = [[], "ann".bytes, "bob".bytes].filter(mayRead)
        if random.below(3) == 0 { isOpen.toggle() } else { allowed["ann".bytes]?.toggle() }
        for token in before where !mayRead(token) { refusedSince[token] = now }
      }
      for reply in replies where reply.at <= now { rights.replied(reply.status, to: reply.number, now: now) }
      replies.removeAll { $0.at <= now }
      let token = [[], "ann".bytes, "bob".bytes][random.below(3)]
      let caller = Caller { used($0, token) }
      if let verdict = rights.check("a".bytes, "b".bytes, token: token, now: now, caller) {
        used(verdict, token)
      }
      rights.tick(now: now)
      for probe in rights.removeProbes() where random.below(20) > 0 {
        // A member judges at some moment between the request and its reply.
        let status: RPCStatus = mayRead(probe.token) ? .futureRevision : .permissionDenied
        let delay = random.below(10) == 0 ? 1_500 : 20
        replies.append((now + .milliseconds(Int64(random.below(delay))), probe.number, status))
      }
    }
    #expect(reads > 100)
  }

  @Test func `without authentication one probe serves everybody`() {
    let rights = ReadRights()
    var now = Instant(nanoseconds: 0)
    let caller = Caller { _ in }
    var probes = 0
    for number in 0..<1_000 {
      now = now + .milliseconds(10)
      _ = rights.check("k\(number)".bytes, [], token: "t\(number)".bytes, now: now, caller)
      rights.tick(now: now)
      for probe in rights.removeProbes() {
        probes += 1
        rights.replied(.futureRevision, to: probe.number, now: now)
      }
    }
    #expect(probes < 30)
  }

  @Test(arguments: [1, 4_096])
  func `a full table of remembered reads keeps those in use and admits new ones`(keyBytes: Int) {
    let key = Bytes(repeating: 1, count: keyBytes)
    func read(_ token: Int) -> ReadRights.Read { .init(token: "\(token)".bytes, key: key, rangeEnd: []) }
    let last = min(Limits.Mirror.rights, Limits.Mirror.rightsBytes / keyBytes)
    var remembered = RememberedReads()
    remembered.insert(.open)
    for token in 0...last {
      remembered.insert(read(token))
      if token == last / 2 { remembered.insert(read(0)) }
    }
    #expect([.open, read(0), read(1), read(last)].map(remembered.contains) == [true, true, false, true])
  }
}
