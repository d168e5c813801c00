import EtcdBase
import EtcdForwarding
import EtcdStateMachine
import Testing

@testable import EtcdSharing

@Suite struct RangeCacheTests {
  private let now = Instant(nanoseconds: 1_000_000_000)
  private func single(_ key: String) -> KeyRange { KeyRange(key.bytes, []) }
  private func span(_ key: String, _ end: String) -> KeyRange { KeyRange(key.bytes, end.bytes) }

  private func tracked(_ ranges: KeyRange...) -> RangeCache {
    var cache = RangeCache()
    for range in ranges {
      #expect(cache.missed(range) == [.watch(range)])
      cache.watchCreated(range, at: 10)
    }
    return cache
  }

  @Test func `a reply is kept only while its range is watched`() {
    var cache = RangeCache()
    cache.keep([1], to: Key("q"), single("k"), revision: 10, at: now)
    #expect(cache.reply(to: Key("q"), at: now) == nil)
    #expect(cache.missed(single("k")) == [.watch(single("k"))])
    cache.keep([1], to: Key("q"), single("k"), revision: 10, at: now)
    #expect(cache.reply(to: Key("q"), at: now) == nil)
    cache.watchCreated(single("k"), at: 10)
    cache.keep([1], to: Key("q"), single("k"), revision: 10, at: now)
    #expect(cache.reply(to: Key("q"), at: now) == [1])
    #expect(cache.missed(single("k")) == [])
    cache.watchEnded(single("k"))
    #expect(cache.reply(to: Key("q"), at: now) == nil)
  }

  @Test func `a reply of a member that lags behind is not kept`() {
    var cache = tracked(single("k"))
    cache.keep([1], to: Key("q"), single("k"), revision: 9, at: now)
    #expect(cache.reply(to: Key("q"), at: now) == nil)
    cache.changed(single("k"), at: 20)
    cache.keep([1], to: Key("q"), single("k"), revision: 19, at: now)
    #expect(cache.reply(to: Key("q"), at: now) == nil)
    cache.keep([2], to: Key("q"), single("k"), revision: 20, at: now)
    #expect(cache.reply(to: Key("q"), at: now) == [2])
    // A late event that the reply already reflects.
    cache.changed(single("k"), at: 20)
    #expect(cache.reply(to: Key("q"), at: now) == [2])
    cache.changed(single("k"), at: 21)
    #expect(cache.reply(to: Key("q"), at: now) == nil)
  }

  @Test func `a write removes the replies that it outdates, and no others`() {
    let ranges = [single("a"), single("b"), span("a", "b"), span("b", "c"), span("a", "\0")]
    func fresh() -> RangeCache {
      var cache = RangeCache()
      for (number, range) in ranges.enumerated() {
        _ = cache.missed(range)
        cache.watchCreated(range, at: 10)
        cache.keep([UInt8(number)], to: Key([UInt8(number)]), range, revision: 10, at: now)
      }
      return cache
    }
    func kept(_ cache: inout RangeCache) -> [Int] {
      ranges.indices.filter { cache.reply(to: Key([UInt8($0)]), at: now) != nil }
    }
    for (write, expected) in [
      (single("a"), [1, 3]), (single("b"), [0, 2]), (single("aa"), [0, 1, 3]), (span("a", "b"), [1, 3]),
      (span("aa", "b"), [0, 1, 3]), (span("b", "\0"), [0, 2]), (single("A"), [0, 1, 2, 3, 4]),
    ] {
      var cache = fresh()
      cache.wrote(write, at: 11)
      #expect(kept(&cache) == expected, "\(write)")
    }
    var cache = fresh()
    cache.wrote(single("a"), at: 10)
    #expect(kept(&cache) == [0, 1, 2, 3, 4])
  }

  @Test func `replies expire, and none is older than the floor`() {
    var cache = tracked(single("k"))
    cache.keep([1], to: Key("q"), single("k"), revision: 12, at: now)
    #expect(cache.reply(to: Key("q"), at: now, floor: 12) == [1])
    #expect(cache.reply(to: Key("q"), at: now, floor: 13) == nil)
    #expect(cache.reply(to: Key("q"), at: now + Limits.GRPCProxy.cacheTime) == nil)
    cache.clear()
    #expect(cache.reply(to: Key("q"), at: now) == nil && cache.rangeCount == 1)
  }

  @Test func `ranges and replies are bounded, and the least used go first`() {
    var cache = RangeCache()
    for number in 0..<Limits.GRPCProxy.cachedRanges { _ = cache.missed(single("\(number)")) }
    _ = cache.missed(single("0"))
    #expect(cache.missed(single("x")) == [.unwatch(single("1")), .watch(single("x"))])
    #expect(cache.rangeCount == Limits.GRPCProxy.cachedRanges)
    cache.watchCreated(single("0"), at: 1)
    for number in 0...Limits.GRPCProxy.cachedReplies {
      cache.keep([0], to: Key("q\(number)"), single("0"), revision: 1, at: now)
    }
    #expect(cache.count <= Limits.GRPCProxy.cachedReplies)
    #expect(cache.reply(to: Key("q\(Limits.GRPCProxy.cachedReplies)"), at: now) != nil)
    #expect(cache.reply(to: Key("q0"), at: now) == nil)
    cache.keep(
      Bytes(repeating: 0, count: Limits.GRPCProxy.cachedReplyBytes + 1), to: Key("big"), single("0"),
      revision: 1,
      at: now)
    #expect(cache.reply(to: Key("big"), at: now) == nil)
  }
}
