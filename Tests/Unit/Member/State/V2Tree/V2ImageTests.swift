import EtcdBase
import Testing

@testable import EtcdV2Tree

@Suite struct V2ImageTests {
  private let store = V2Store()
  private static let start: Int64 = 1_000_000_000_000_000_000

  private func change(_ random: inout SeededRandom, in store: V2Store, now: Int64) {
    let path = "/1" + (0...random.below(3)).map { _ in "/\(random.below(3))" }.joined()
    let lifetime = V2Lifetime(expiry: random.below(2) == 0 ? nil : now + Int64(random.below(30)))
    switch random.below(8) {
    case 0...2: _ = try? store.set(path, value: "\(now)", lifetime: lifetime)
    case 3: _ = try? store.create(path, isDirectory: true, lifetime: lifetime)
    case 4...5: _ = try? store.update(path, value: random.below(2) == 0 ? "" : "\(now)", lifetime: lifetime)
    case 6: _ = try? store.delete(path, recursive: true)
    default: store.deleteExpired(cutoff: now)
    }
  }

  @Test func `few large values make an image large, also if only the history has them`() throws {
    let value = String(repeating: "v", count: 600_000)
    _ = try store.set("/1/a", value: value)
    #expect(!store.root.hasMore(than: 1_000, recursive: true))
    _ = try store.set("/1/b", value: value)
    #expect(
      store.root.hasMore(than: 1_000, recursive: true) && !store.root.hasMore(than: 1_000, recursive: false))
    for key in ["/1/a", "/1/b"] { _ = try store.delete(key) }
    #expect(store.makeImage().isLarge)
  }

  @Test(arguments: 1...4)
  func `images stay as they were, and change nothing that the store does later`(seed: Int) throws {
    let plain = V2Store()
    var (one, other) = (SeededRandom(seed: UInt64(seed)), SeededRandom(seed: UInt64(seed)))
    var images: [(image: V2Image, json: Bytes)] = []
    for step in 0..<300 as Range<Int64> {
      change(&one, in: store, now: Self.start + step)
      change(&other, in: plain, now: Self.start + step)
      guard step % 30 == 0 else { continue }
      let image = store.makeImage()
      images.append((image, image.json))
      let again = V2Store()
      try again.recover(image.json)
      #expect(again.root.counts == store.root.counts)
    }
    #expect(images.allSatisfy { $0.image.json == $0.json })
    let isEqual = store.save() == plain.save()
    #expect(isEqual && store.stats.expireCount > 0)
  }

  @Test func `a write copies only its own branch`() throws {
    for path in ["/1/a/x", "/1/a/y", "/1/b/z"] { _ = try store.set(path, value: "old") }
    let before = try ["/1/a/x", "/1/a/y", "/1/b"].map { try store.find($0) }
    let listing = try store.listing("/1/a", recursive: false)
    _ = try store.update("/1/a/x", value: "new")
    #expect(try before.map { try store.find($0.path) === $0 } == [false, true, true])
    #expect(listing().node.nodes.map(\.value) == ["old", "old"])
  }

  @Test func `a large directory is left to a thread, and its keys no longer expire`() throws {
    #expect(store.takeRemoved() == nil)
    for n in 0...Limits.V2.listedNodes {
      _ = try store.set("/1/d/\(n)", lifetime: V2Lifetime(expiry: Self.start))
    }
    weak let child = try store.find("/1/d/7")
    _ = try store.delete("/1/d", recursive: true)
    _ = try store.set("/1/d/7", value: "new")
    store.deleteExpired(cutoff: Self.start)
    #expect(child != nil && !store.hasExpiringKeys && store.clientKeyCount == 1 && store.stats.expireCount == 0)
    try #require(store.takeRemoved()).free()
    #expect(child == nil && store.takeRemoved() == nil)
  }
}
