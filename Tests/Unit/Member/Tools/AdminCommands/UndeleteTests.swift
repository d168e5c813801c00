import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdWire
import Testing

@testable import EtcdAdminCommands
@testable import EtcdCLI

struct UndeleteTests {
  private func options(_ words: String...) throws -> UndeleteOptions {
    try UndeleteOptions(Invocation(["undelete"] + words, on: EventLoop()))
  }

  @Test func `a key that was created anew stays, and an overwritten one is written back`() {
    let old: KeyValue = KeyValue(key: [1], createRevision: 2, modRevision: 3, value: [7])
    func fate(created: Int64, _ value: Bytes, lease: Int64 = 0, writes: Bool = true) -> KeyFate? {
      let present: KeyValue = KeyValue(
        key: [1], createRevision: created, modRevision: 9, value: value, lease: lease)
      return KeyFate(old: old, present: present, writesOverwritten: writes)
    }
    #expect(KeyFate(old: old, present: nil, writesOverwritten: false) == .gone)
    #expect(fate(created: 2, [7]) == nil)
    #expect(fate(created: 2, [8]) == .overwritten)
    #expect(fate(created: 2, [7], lease: 5) == .overwritten)
    #expect(fate(created: 2, [8], writes: false) == .keptOverwritten)
    #expect(fate(created: 9, [8]) == .createdAnew)
    #expect(fate(created: 9, [7]) == .alreadyBack)
  }

  @Test func `a plan that outgrows its memory gives back the same steps`() throws {
    let plan: UndeletePlan = UndeletePlan(revision: 1, memoryBytes: 100)
    let steps: [UndeletePlan.Step] = (0..<51).map { (number: Int) -> UndeletePlan.Step in
      UndeletePlan.Step(
        fate: KeyFate.allCases[number % 4],
        pair: KeyValue(
          key: [UInt8(number)], modRevision: Int64(number), value: Bytes(repeating: 1, count: number), lease: -3
        ))
    }
    for step in steps { try plan.add(step) }
    var read: [UndeletePlan.Step] = []
    try plan.forEach { read.append($0) }
    #expect(read == steps)
    #expect(plan.writeCount == 39)
  }

  @Test func `the arguments name a prefix, one key or a range`() throws {
    #expect(try options("a").range == KeyRange("a".bytes, "b".bytes))
    #expect(try options("").range == KeyRange([0], RangeEnd.open))
    #expect(try options("a", "--single-key").range == KeyRange("a".bytes, "a\0".bytes))
    #expect(try options("a", "--range-end", "c").range == KeyRange("a".bytes, "c".bytes))
    #expect(try options("a", "--range-end=").range == KeyRange("a".bytes, RangeEnd.open))
  }

  @Test func `overwritten keys are written only if a moment is named`() throws {
    #expect(try !options("a").writesOverwritten)
    #expect(try options("a", "--rev", "2").writesOverwritten)
    #expect(try !options("a", "--rev", "2", "--only-deleted").writesOverwritten)
    #expect(try !options("a", "--rev", "2", "--from", "x", "--other-cluster").writesOverwritten)
  }

  @Test(arguments: ["10m", "-10m", "1970-01-01T00:50:00Z", "1970-01-01T01:50:00+01:00"])
  func `a time is absolute or an age`(text: String) throws {
    let flags: FlagValues = try Invocation(["undelete", "a", "--at=" + text], on: EventLoop()).flags
    #expect(try UndeleteOptions.moment(flags, now: 3_600_500_000_000) == .time(3_000_000_000_000))
  }
}

@Suite struct TypedTimeTests {
  @Test func `an age may have days and fractions`() {
    #expect(
      ["1d", "1.5d", "1d12h", "2h ago", "d", "1h2d"].map(TypedTime.age) == [
        .seconds(86_400), .seconds(129_600), .seconds(129_600), .seconds(7_200), nil, nil,
      ])
  }
}

@Suite struct MissingKeysTests {
  @Test func `a series of deletions reaches back only as far as one state has all its keys`() {
    var missing = MissingKeys()
    for (revision, event) in ["-old", "+a", "+b", "+c", "+back", "-a", "-back", "+back", "-b", "-c"]
      .enumerated()
    {
      missing.note(String(event.dropFirst()).bytes, at: Int64(revision + 10), isDeletion: event.hasPrefix("-"))
    }
    #expect(
      missing.earlier(than: 19) == MissingKeys.Earlier(inSeries: 2, start: 15, beforeSeries: 1, lastBefore: 10))
  }
}
