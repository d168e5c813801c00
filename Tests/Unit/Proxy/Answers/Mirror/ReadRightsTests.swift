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

  @Test func `a verdict is not shared with an earlier certificate of the same name`() {
    let (rights, now) = (ReadRights(), Instant(nanoseconds: 0))
    func read(_ id: String?) -> ReadRights.Verdict? {
      rights.check(.init("a".bytes, [], user: "ann".bytes, certificateID: id), now: now, nil)
    }
    #expect(read("new") == nil)
    for probe in rights.removeProbes() {
      rights.replied(
        probe.read.certificateID == "new" ? .futureRevision : .userEmpty, to: probe.number, now: now)
    }
    #expect(read("new") == .allowed)
    for other in ["old", nil] { #expect(read(other) == nil) }
  }

  @Test func `a failed probe does not renew an earlier permission`() {
    let rights = ReadRights()
    let read = ReadRights.Read("a".bytes, [], token: "token".bytes)
    var now = Instant(nanoseconds: 0)
    var heard: [ReadRights.Verdict] = []
    for status in [RPCStatus.futureRevision, RPCStatus.noLeader] {
      now = now + .seconds(2)
      _ = rights.check(read, now: now, Caller { heard.append($0) })
      for probe in rights.removeProbes() { rights.replied(status, to: probe.number, now: now) }
    }
    #expect(heard == [.allowed, .passOn])
    #expect(rights.check(read, now: now, nil) == nil)
  }

  @Test func `a certificate user's verdict is not shared with other users or with a token of the same text`() {
    let (rights, now) = (ReadRights(), Instant(nanoseconds: 0))
    func read(token: String = "", user: String = "") -> ReadRights.Verdict? {
      rights.check(.init("a".bytes, [], token: token.bytes, user: user.bytes), now: now, nil)
    }
    #expect(read(user: "ann") == nil)
    for probe in rights.removeProbes() {
      let status: RPCStatus = probe.read.user == "ann".bytes ? .futureRevision : .userEmpty
      rights.replied(status, to: probe.number, now: now)
    }
    #expect(read(user: "ann") == .allowed)
    #expect(read(user: "bob") == nil)
    #expect(read(token: "ann") == nil)
    #expect(read() == nil)
  }

  /// A cluster whose rights change at random, members that reply late or never, and clients that read all the time.
  @Test(arguments: 1...50)
  func `nobody reads a second after a right was taken away`(seed: UInt64) {
    var random = SeededRandom(seed: seed)
    let rights = ReadRights()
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
      if let verdict = rights.check(.init("a".bytes, "b".bytes, token: token), now: now, caller) {
        used(verdict, token)
      }
      rights.tick(now: now)
      for probe in rights.removeProbes() where random.below(20) > 0 {
        // A member judges at some moment between the request and its reply.
        let status: RPCStatus = mayRead(probe.read.token) ? .futureRevision : .permissionDenied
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
      _ = rights.check(.init("k\(number)".bytes, [], token: "t\(number)".bytes), now: now, caller)
      rights.tick(now: now)
      for probe in rights.removeProbes() {
        probes += 1
        rights.replied(.futureRevision, to: probe.number, now: now)
      }
    }
    #expect(probes < 30)
  }
}
