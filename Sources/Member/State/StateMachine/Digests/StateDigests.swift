import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdV2Tree
import EtcdWire

/// Hashes of the whole state after one entry of the log. They are equal on all members with data.
package struct StateDigest: Equatable, Sendable {
  package enum Part: String, CaseIterable, Sendable {
    case revision, keys, leases, users
    case v2Keys = "v2 keys"

    /// The name in a reply. A part gets a new name whenever its hash changes, so that members of other releases treat it as missing.
    var jsonName: String { self == .revision || self == .leases ? rawValue : rawValue + " 2" }
  }

  package let index: UInt64
  /// The revision of the hash of the keys.
  package let compactRevision: Int64
  /// A part is missing where it could not be hashed.
  package var parts: [Part: UInt64]

  /// Whether the part `keys` is also what HashKV gives. Only then may it be compared with the hash of a Go member.
  package var keysMatchHashKV: Bool = true

  /// The reply to a peer.
  package var json: Bytes {
    JSONValue.object(
      Part.allCases.compactMap { part in parts[part].map { .init(part.jsonName, .integer($0)) } }
    )
    .serialized()
  }

  /// Reads a peer's reply. Nil if it has no part.
  package static func parts(json: Bytes) -> [Part: UInt64]? {
    guard let value: JSONValue = try? JSONValue(parsing: json) else { return nil }
    var parts: [Part: UInt64] = [:]
    for part in Part.allCases { parts[part] = value[part.jsonName]?.uint64 }
    return parts.isEmpty ? nil : parts
  }
}

/// Takes a digest at each compaction in the log, also if it fails here: a member that has lost revisions must be compared too.
package final class StateDigests {
  private struct Slot {
    var digest: StateDigest
    let generation: Int
    var awaitsKeys: Bool
    var awaitsTree: Bool = true
  }

  private let state: StateMachine
  private let hashes: CompactionHashes
  /// Calls back with `V2Image.digest`, which may take long.
  private let hashTree: (V2Image, _ done: @escaping (UInt64) -> Void) -> Void
  /// An earlier process may have applied the entries through this index, so the store may be ahead of them.
  private let replayedThrough: UInt64
  /// Ascending by index. Bounded by `Limits.Repair.digests`.
  private var slots: [Slot] = []

  package init(
    _ state: StateMachine, _ hashes: CompactionHashes, replayedThrough: UInt64,
    hashTree: @escaping (V2Image, _ done: @escaping (UInt64) -> Void) -> Void
  ) {
    self.state = state
    self.hashes = hashes
    self.replayedThrough = replayedThrough
    self.hashTree = hashTree
  }

  /// Call it after each entry for which `isCompaction` is true.
  package func applied(_ entry: Entry, _ result: ApplyResult) {
    // The store in a snapshot of etcd 3.4 may be ahead of the entries too.
    guard entry.index > replayedThrough, entry.index >= state.backend.consistentIndex,
      state.membership.count > 1
    else { return }
    let store: Store = state.store
    let digest: StateDigest = StateDigest(
      index: entry.index, compactRevision: store.compactRevision,
      parts: [
        .revision: mixed(store.currentRevision, store.compactRevision), .leases: state.lessor.digest,
        .users: state.auth.digest,
      ])
    let isScheduled: Bool = if case .compaction = result { true } else { false }
    slots.append(Slot(digest: digest, generation: generation, awaitsKeys: isScheduled))
    if slots.count > Limits.Repair.digests { slots.removeFirst() }
    hashTree(state.v2.makeImage()) { [weak self] hash in
      guard let self, let place: Int = slots.firstIndex(where: { $0.digest.index == entry.index }) else {
        return
      }
      (slots[place].digest.parts[.v2Keys], slots[place].awaitsTree) = (hash, false)
    }
  }

  /// Nil if there is none at this index, or if it is not complete yet.
  package func digest(at index: UInt64) -> StateDigest? { complete.first { $0.index == index } }
  package var newest: StateDigest? { complete.last }

  /// Changes when a snapshot replaces the store. Earlier digests say nothing about the new one, and are dropped.
  package var generation: Int { state.store.generation }

  private var complete: [StateDigest] {
    slots.removeAll { $0.generation != generation }
    for place in slots.indices where slots[place].awaitsKeys {
      let revision: Int64 = slots[place].digest.compactRevision
      slots[place].awaitsKeys = !hashes.isSettled(revision)
      guard let hash: KVHash = hashes.hash(at: revision) else { continue }
      slots[place].digest.parts[.keys] = StateDigest.value(
        of: hash.contentHash ?? hash.hash, hash.compactRevision)
      slots[place].digest.keysMatchHashKV = hash.contentHash == nil
    }
    return slots.filter { !$0.awaitsKeys && !$0.awaitsTree }.map(\.digest)
  }
}

extension StateDigest {
  /// The part `keys`, from the hash of a compaction and the revision of the one before.
  package static func value(of hash: UInt32, _ compactRevision: Int64) -> UInt64 {
    mixed(Int64(hash), compactRevision)
  }
}

extension Entry {
  /// Proposers write the fields of a request in their order, and this one is the seventh.
  package var isCompaction: Bool { data?.first == 7 << 3 | 2 && type == .normal }
}
