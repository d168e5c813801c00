import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdV2Tree
import EtcdWire
import Testing

@testable import EtcdMVCC
@testable import EtcdStateMachine

/// Two representations of one state have one digest, and two states have two.
@Suite struct DigestMeaningTests {
  private func role(_ permissions: (Permission.Kind, String, String)...) -> UInt64 {
    let list = permissions.map { Permission(permType: $0, key: $1.bytes, rangeEnd: $2.bytes) }
    return AuthRole(name: "r".bytes, keyPermission: list).digest
  }

  @Test func `a role is the ranges that it may read and write`() {
    let usual: UInt64 = role((.read, "a", ""), (.readwrite, "a", "b"))
    #expect(role((.readwrite, "a", "b"), (.read, "a", "")) == usual)
    #expect(role((.read, "a", "b"), (.read, "a", ""), (.readwrite, "a", "b"), (.read, "a", "")) == usual)
    #expect(role((.readwrite, "a", ""), (.read, "a", "b")) != usual)
    #expect(role((.read, "a", ""), (.readwrite, "a", "c")) != usual && role((.read, "a", "")) != usual)
  }

  @Test func `a user is a name, a set of roles, and whether it can have a password`() {
    let usual = AuthUser(name: "u".bytes, roles: ["a", "b"])
    #expect(
      AuthUser(name: usual.name, password: [1], roles: ["b", "a"], options: .init()).digest == usual.digest)
    #expect(AuthUser(name: usual.name, roles: ["a", "c"]).digest != usual.digest)
    #expect(AuthUser(name: "v".bytes, roles: usual.roles).digest != usual.digest)
    #expect(
      AuthUser(name: usual.name, roles: usual.roles, options: .init(noPassword: true)).digest != usual.digest)
    #expect(AuthUser(name: [0x75, 0xFF]).digest == AuthUser(name: "u\u{FFFD}".bytes).digest)
  }

  private func tree(_ pairs: KeyValuePairs<String, String>) throws -> UInt64 {
    let (tree, restored) = (V2Store(), V2Store())
    for (path, value) in pairs { _ = try tree.set("/1/" + path, value: value) }
    try restored.recover(tree.save())
    #expect(restored.makeImage().digest == tree.makeImage().digest, "a round trip through JSON")
    return tree.makeImage().digest
  }

  @Test func `invalid UTF-8 in the v2 tree counts the same from the log and from a snapshot of Go's`() throws {
    let (fromLog, fromGo): (String, String) = (String(utf8: [0x61, 0xE2, 0x82]), "a\u{FFFD}\u{FFFD}")
    #expect(try tree(["k": fromLog, fromLog + "/x": "1"]) == tree(["k": fromGo, fromGo + "/x": "2"]))
    #expect(try tree(["k": fromLog]) != tree(["k": "a"]))
    #expect(try tree(["<\u{2028}\u{0}": "\u{7F}\"é"]) != tree(["<\u{2028}\u{0}": "\u{7F}\"e\u{301}"]))
  }

  /// The digest at a compaction after a restore with `--bump-revision`. The marker is Go's row, or the tombstone that release 0.2.0 wrote.
  private func restored(withTombstone: Bool, _ request: InternalRaftRequest.Body) throws -> StateDigest {
    let (backend, tree, marker) = (MemoryBackend(), V2Store(), Revision(main: 100))
    let row = KeyValue(key: [1], createRevision: 2, modRevision: 2, version: 1, value: [7])
    backend.appendRow(Revision(main: 2), isTombstone: false, record: row.encoded())
    backend.appendRow(marker, isTombstone: withTombstone, record: [])
    backend.put(.meta, CompactionKey.scheduled, RevisionKey.encode(marker, isTombstone: false))
    let membership = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend)
    for id in 1...2 { membership.add(RandomLog.member(id)) }
    let state = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: .init(quota: Quota(quotaBackendBytes: 0), seed: 0))
    state.store.finishCompactions()
    let hashes = CompactionHashes(store: state.store, isEnabled: true, log: .silent)
    let digests = StateDigests(state, hashes, replayedThrough: 0) { $1($0.digest) }
    for (place, body) in [request, .compaction(CompactionRequest(revision: 101))].enumerated() {
      let entry = Entry(term: 1, index: UInt64(place + 1), data: InternalRaftRequest(body: body).encoded())
      let applied: Applied = state.apply(entry, now: Instant(nanoseconds: 0)) { _ in false }
      if entry.isCompaction { digests.applied(entry, applied.result) }
    }
    while hashes.step() {}
    return try #require(digests.newest)
  }

  private static let put: InternalRaftRequest.Body = .put(PutRequest(key: [2]))

  @Test(arguments: [put, .deleteRange(DeleteRangeRequest(key: [1]))])
  func `the marker of a bumped revision does not count`(request: InternalRaftRequest.Body) throws {
    let (ofGo, old) = (try restored(withTombstone: false, request), try restored(withTombstone: true, request))
    #expect(ofGo.parts == old.parts && ofGo.parts[.keys] != nil)
    #expect(try restored(withTombstone: false, .put(PutRequest(key: [3]))).parts[.keys] != ofGo.parts[.keys])
  }

  @Test func `a hash that leaves out Go's marker is not compared with HashKV`() throws {
    #expect(try restored(withTombstone: true, Self.put).keysMatchHashKV)
    #expect(try !restored(withTombstone: false, Self.put).keysMatchHashKV)
  }
}
