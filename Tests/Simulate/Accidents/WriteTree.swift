import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdWire

/// All histories of a run with accidents, as a tree of writes.
///
/// Every write puts a number that no other write uses. So the newest value in a store names the store's place in the tree, and that place
/// determines all its other values. A state that is at no place in the tree is a mix of two histories.
final class WriteTree {
  private struct Write {
    let parent: Int
    let depth: Int
    /// The value of each key after this write.
    let values: [Bytes: Bytes]
  }

  /// What was last seen of a member's store.
  private struct Copy {
    let tip: Int
    let revision: Int64
    /// The stores that it keeps because they may hold what no other member has.
    let keptCount: Int
  }

  static let everything: RangeRequest = RangeRequest(key: Keys.all.start, rangeEnd: Keys.all.end)

  /// By number. Zero is the empty store.
  private var writes: [Int: Write] = [0: Write(parent: 0, depth: 0, values: [:])]
  /// The revision of each write, by its number and by the leader and term under which a member has applied it.
  private var revisions: [[UInt64]: Int64] = [:]
  private var copies: [String: Copy] = [:]
  /// The places that stores have left or were at when their processes ended, for reads that were in progress then.
  private var left: [(tip: Int, time: Instant)] = []

  func tip(of host: MemberHost) -> Int? { copies[host.name]?.tip }

  /// Checks the reply to a range of all keys, and returns its place.
  func place(of pairs: [KeyValue], servedBy server: @autoclosure () -> String) -> Int {
    let tip = Self.tip(of: pairs)
    counts.add("checked states")
    expect(
      writes[tip]?.values == Self.values(of: pairs),
      "\(server()) has a mix of two histories: \(pairs.map { String(utf8: $0.value) })")
    return tip
  }

  func wasLive(_ write: Int, since time: Instant) -> Bool {
    let tips =
      world.members.filter { $0.replica != nil }.compactMap(tip) + left.filter { $0.time >= time }.map(\.tip)
    return tips.contains { contains(write, in: $0) }
  }

  // MARK: Members

  /// The operator has replaced its volume.
  func forget(_ host: MemberHost) { copies[host.name] = nil }

  func ended(_ host: MemberHost) { if let tip = tip(of: host), host.replica != nil { left.append((tip, now)) } }

  /// The store may lag behind the log after a crash, and may have been replaced by a repair.
  func started(_ host: MemberHost, _ store: Store) {
    let (former, copy) = note(host, store)
    guard let former else { return }
    expect(
      contains(former.tip, in: copy.tip) || contains(copy.tip, in: former.tip)
        || copy.keptCount > former.keptCount,
      "\(host.name) has given up its copy of write \(former.tip) for another history, at write \(copy.tip)")
  }

  /// A leader's snapshot has replaced the store.
  func replaced(_ host: MemberHost, _ store: Store) {
    ended(host)
    let (former, copy) = note(host, store)
    guard let former else { return }
    expect(
      contains(former.tip, in: copy.tip) || copy.keptCount > former.keptCount,
      "\(host.name) destroys its copy of write \(former.tip) for a snapshot without it")
  }

  /// The member may have applied entries.
  func advanced(_ host: MemberHost, _ store: Store) {
    guard let copy = copies[host.name], copy.revision < store.currentRevision else { return }
    // Nil after a revision that was compacted in the same turn. Another member has applied such a write first.
    var parent: Int? = copy.tip
    for revision in copy.revision + 1...store.currentRevision {
      var request = Self.everything
      request.revision = revision
      guard let pairs = try? store.range(request).kvs else {
        parent = nil
        continue
      }
      let tip = Self.tip(of: pairs)
      if writes[tip] == nil, let parent {
        writes[tip] = Write(
          parent: parent, depth: (writes[parent]?.depth ?? 0) + 1, values: Self.values(of: pairs))
      }
      expect(
        parent == nil || writes[tip]?.parent == parent,
        "\(host.name) mixes two histories: it applies write \(tip) after \(parent ?? 0)")
      parent = place(of: pairs, servedBy: host.name)
      guard let node = host.replica?.node, node.lead != 0 else { continue }
      let known = revisions.updateValue(revision, forKey: [UInt64(tip), node.lead, node.term]) ?? revision
      expect(known == revision, "\(host.name) gives write \(tip) revision \(revision), and a peer \(known)")
    }
    copies[host.name] = Copy(
      tip: parent ?? copy.tip, revision: store.currentRevision, keptCount: copy.keptCount)
  }

  /// Adds the writes that no member has applied before. The row before such a write is its parent.
  func noteRows(of store: MemoryStore) {
    var parent = 0
    store.scanRows(from: Revision(main: 0), through: Revision(main: .max)) { _, _, record in
      guard let pair = try? KeyValue(decoding: Bytes(record)), let number = Int(String(utf8: pair.value)) else {
        return true
      }
      if writes[number] == nil, let former = writes[parent] {
        writes[number] = Write(
          parent: parent, depth: former.depth + 1, values: former.values.merging([pair.key: pair.value]) { $1 })
      }
      parent = number
      return true
    }
  }

  private func note(_ host: MemberHost, _ store: Store) -> (former: Copy?, new: Copy) {
    let kept = Quarantine(MemoryDisk(host.machine.drive.content), host.directory).copies.count {
      $0.kind != .damaged
    }
    let tip = place(of: (try? store.range(Self.everything).kvs) ?? [], servedBy: host.name)
    let copy = Copy(tip: tip, revision: store.currentRevision, keptCount: kept)
    return (copies.updateValue(copy, forKey: host.name), copy)
  }

  // MARK: The tree

  private static func tip(of pairs: [KeyValue]) -> Int {
    pairs.max { $0.modRevision < $1.modRevision }.map { Int(String(utf8: $0.value)) ?? -1 } ?? 0
  }

  private static func values(of pairs: [KeyValue]) -> [Bytes: Bytes] {
    Dictionary(uniqueKeysWithValues: pairs.map { ($0.key, $0.value) })
  }

  /// Whether the history that ends at `tip` contains `write`.
  private func contains(_ write: Int, in tip: Int) -> Bool {
    guard let depth = writes[write]?.depth else { return false }
    var place = tip
    while let found = writes[place], found.depth > depth { place = found.parent }
    return place == write
  }
}
