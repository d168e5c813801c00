import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdWire

/// All histories of a run with accidents, as a tree of writes.
///
/// Every write puts a number that no other write uses. So the newest value in a store names the store's place in the tree, and that place
/// determines all its other values. A state that is at no place in the tree is a mix of two histories.
final class WriteTree {
  private struct Write {
    var parent: Int
    var depth: Int
    /// The value of each key after this write.
    var state: [Bytes: Int]
  }

  /// By number. Zero is the empty store.
  private var writes: [Int: Write] = [0: Write(parent: 0, depth: 0, state: [:])]
  private(set) var checks: Int = 0
  var count: Int { writes.count - 1 }

  static let everything: RangeRequest = RangeRequest(key: "k".bytes, rangeEnd: "l".bytes)

  static func tip(of pairs: [KeyValue]) -> Int {
    pairs.max { $0.modRevision < $1.modRevision }.map(number) ?? 0
  }
  private static func number(_ pair: KeyValue) -> Int { Int(String(utf8: pair.value)) ?? -1 }
  private static func pairs(in store: Store) -> [KeyValue] { (try? store.range(everything).kvs) ?? [] }

  /// Whether the history that ends at `tip` contains `write`.
  func contains(_ write: Int, in tip: Int) -> Bool {
    guard let depth = writes[write]?.depth else { return false }
    var place = tip
    while let found = writes[place], found.depth > depth { place = found.parent }
    return place == write
  }

  /// A member has applied an entry to a store that was at `former`. Returns the store's new place.
  func applied(to store: Store, at former: Int, by name: String) -> Int {
    let pairs = Self.pairs(in: store)
    let tip = Self.tip(of: pairs)
    guard tip != former else { return tip }
    if writes[tip] == nil, let parent = writes[former] {
      let state = Dictionary(uniqueKeysWithValues: pairs.map { ($0.key, Self.number($0)) })
      writes[tip] = Write(parent: former, depth: parent.depth + 1, state: state)
    }
    expect(
      writes[tip]?.parent == former, "\(name) mixes two histories: it applies write \(tip) after \(former)")
    return served(pairs, of: Self.everything, by: name)
  }

  /// The place of a store that a process opens.
  func opened(_ store: Store, by name: String) -> Int {
    served(Self.pairs(in: store), of: Self.everything, by: name)
  }

  /// Checks the reply to a range, and returns its place.
  func served(_ pairs: [KeyValue], of range: RangeRequest, by name: String) -> Int {
    checks += 1
    let tip = Self.tip(of: pairs)
    let expected = writes[tip]?.state.filter {
      compareBytes($0.key, range.key) >= 0 && compareBytes($0.key, range.rangeEnd) < 0
    }
    let found = Dictionary(uniqueKeysWithValues: pairs.map { ($0.key, Self.number($0)) })
    expect(found == expected, "\(name) serves a mix of two histories: \(found.values.sorted())")
    return tip
  }

  /// A leader's snapshot has replaced a member's store.
  func replaced(_ former: Int, by tip: Int, isKept: Bool, of name: String) {
    expect(
      isKept || contains(former, in: tip),
      "\(name) destroys its copy of write \(former) for a snapshot without it")
  }

  /// A repair replaces a store. The source may lag only if the member's log has the rest.
  func repaired(_ store: MemoryStore, by source: any FrozenView, keepsLog: Bool, of name: String) {
    let (former, tip) = (Self.tip(in: store.frozenView()), Self.tip(in: source))
    expect(
      contains(former, in: tip) || keepsLog && contains(tip, in: former),
      "\(name) gives up its copy of write \(former) in a repair from another history, at \(tip)")
  }

  private static func tip(in view: any FrozenView) -> Int {
    let copy = MemoryStore()
    copy.load(view)
    return tip(of: pairs(in: Store(backend: copy, leases: NoLeases())))
  }
}
