import EtcdBase
import Testing

@testable import EtcdV2Tree

extension V2Listing {
  func printed(unixNow: Int64 = 0) throws -> (text: Bytes, validity: V2ListingPrinter.Validity, steps: Int) {
    let printer = V2ListingPrinter(self, unixNow: unixNow)
    var text: Bytes?
    var steps: Int = 0
    while text == nil, steps < 100_000 {
      text = printer.step(nodes: 10)
      steps += 1
    }
    return (try #require(text), printer.validity, steps)
  }
}

@Suite struct V2ListingTests {
  private static let now: Int64 = 1_800_000_000_000_000_000
  private let store: V2Store = V2Store()

  @Test(arguments: ["/1", "/1/d", "/1/d/empty", "/1/d/only-hidden", "/1/d/7"], [false, true])
  func `a listing is printed as its event would be`(path: String, recursive: Bool) throws {
    store.unixNow = Self.now
    let value = String(repeating: "<\"é", count: 500)
    for number in 0..<200 {
      let lifetime = V2Lifetime(expiry: number % 3 == 0 ? nil : Self.now + Int64(number) * 300_000_000)
      _ = try store.set("/1/d/\(number)", value: value, lifetime: lifetime)
    }
    _ = try store.set("/1/d/empty", isDirectory: true)
    _ = try store.set("/1/d/only-hidden/_x", value: "x")
    let expected = try store.get(path, recursive: recursive).clientLine()
    let listing = try store.listing(path, recursive: recursive)
    _ = try store.set("/1/d/7", value: "later")
    _ = try store.delete("/1/d", recursive: true)
    let (text, _, steps) = try listing.printed(unixNow: Self.now)
    let isEqual = text == expected
    #expect(isEqual)
    if path == "/1/d" { #expect(steps > 20 && text.count > Limits.V2.pieceBytes) }
  }

  @Test func `a text stays exact until its directory or a time to live changes`() throws {
    let expiry = Self.now + 5_300_000_000
    _ = try store.set("/1/d/e/a", value: "x", lifetime: V2Lifetime(expiry: expiry))
    let validity = try store.listing("/1/d", recursive: true).printed(unixNow: Self.now).validity
    func covers(after time: Int64 = 0, recursive: Bool = true) throws -> Bool {
      validity.covers(try store.listing("/1/d", recursive: recursive), unixNow: Self.now + time)
    }
    _ = try store.set("/1/other", value: "x")
    #expect(try [-1, 0, 299_999_999, 300_000_000].map { try covers(after: $0) } == [false, true, true, false])
    #expect(try !covers(recursive: false))
    _ = try store.update("/1/d/e/a", lifetime: V2Lifetime(expiry: expiry + 1, isRefresh: true))
    #expect(try !covers())
  }

  @Test func `the hash of a copy follows each event`() throws {
    func copy() throws -> V2Store {
      let copy = V2Store()
      _ = copy.install(V2Copy(try store.get("/1", recursive: true)), followedBy: [])
      return copy
    }
    for path in ["/1/a/b/c", "/1/a/d", "/1/e"] { _ = try store.set(path, value: "x") }
    let follower = try copy()
    let writes: [() throws -> V2Event] = [
      { try store.update("/1/a/b/c", value: "y") }, { try store.set("/1/a/f/g", value: "x") },
      { try store.set("/1/e", value: "y") }, { try store.delete("/1/a/b", recursive: true) },
    ]
    for write in writes {
      let before = follower.contentHash
      #expect(follower.follow(try write()))
      #expect(try follower.contentHash == copy().contentHash && follower.contentHash != before)
    }
  }

  @Test func `children stay in order through many changes, and a copy stays as it was`() {
    var random = SeededRandom(seed: 3)
    var children = V2Children()
    var model: Set<String> = []
    var copies: [(children: V2Children, names: [String])] = []
    for step in 1...8_000 {
      let name = "\(random.below(900))"
      #expect((children[V2Name(name)] != nil) == model.contains(name))
      if step < 3_000, random.below(4) > 0 {
        children.set(V2Name(name), V2Node(path: name, isDirectory: false, index: 0))
        model.insert(name)
      } else {
        children.remove(V2Name(name))
        model.remove(name)
      }
      if step % 500 == 0 { copies.append((children, model.sorted())) }
    }
    #expect(
      copies.allSatisfy { $0.children.map(\.node.path) == $0.names && $0.children.count == $0.names.count })
  }
}
