import EtcdBase
import Testing

@testable import EtcdMVCC

@Suite struct LockSearchTests {
  private func locks(_ store: Store, prefix: String = "") -> [LockSearch.Lock] {
    let search: LockSearch = LockSearch(store, prefix: prefix.bytes)
    while !search.step() {}
    return search.mostWanted(10)
  }

  @Test func `a lock is a name with keys that end with their leases, the oldest first`() {
    let test: TestStore = TestStore()
    test.leases.known = [255, -26]
    let keys: [(String, Int64)] = [
      ("b/ff", 255), ("b/-1a", -26), ("a/ff", 255), ("b/other", 255), ("c/1ff", 255), ("ff", 255), ("d/ff", 0),
    ]
    for (key, lease) in keys { test.put(key, "", lease: lease) }
    let found: [LockSearch.Lock] = locks(test.store)
    #expect(found.map(\.prefix) == ["b/".bytes, "a/".bytes])
    #expect(found.first?.entries.map(\.lease.rawValue) == [255, -26] && found.first?.keyCount == 3)
    #expect(locks(test.store, prefix: "a").map(\.prefix) == ["a/".bytes])
    #expect(test.store.hasLock(LeaseID(-26)) && !test.store.hasLock(LeaseID(7)))
  }

  @Test func `the index tells when a range last had a key`() {
    let test: TestStore = TestStore()
    for key in ["a/1", "a/2", "b"] { test.put(key, "") }
    for key in ["a/2", "a/1", "b"] { test.delete(key) }
    let folder: (revision: Int64, keys: Int)? = test.store.lastLife(in: KeyRange("a/".bytes, "a0".bytes))
    #expect(folder?.revision == 5 && folder?.keys == 2)
    #expect(test.store.lastLife(in: KeyRange("a/2".bytes, []))?.revision == 4)
    #expect(test.store.lastLife(in: KeyRange("a".bytes, [])) == nil)
  }
}
