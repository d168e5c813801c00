import EtcdBackend
import EtcdBase
import EtcdWire
import Testing

@testable import EtcdStateMachine
@testable import EtcdV2Tree

@Suite struct V2ApplyTests {
  private let store = V2Store()
  private let backend = MemoryBackend()
  private let membership: ClusterMembership

  init() {
    membership = ClusterMembership(clusterID: ClusterID(1), tree: store, backend: backend)
  }

  private func put(
    _ path: String, _ value: String = "", exists: Bool? = nil, value previous: String = "", index: UInt64 = 0
  ) -> String {
    let outcome = membership.applyToTree(
      V2Request(
        method: "PUT", path: path, val: value, prevValue: previous, prevIndex: index, prevExist: exists))
    switch outcome {
    case .event(let event): return event.action.rawValue
    case .failure(let error): return String(error.code.rawValue)
    case .readable: return "readable"
    case .done: return "done"
    case .unknownMethod: return "unknown"
    }
  }

  @Test func `put chooses its action by its conditions`() {
    #expect(put("/1/a", "x", exists: true) == "100")
    #expect(put("/1/a", "x", exists: false) == "create")
    #expect(put("/1/a", "x", exists: false) == "105")
    #expect(put("/1/a", "y", exists: true) == "update")
    #expect(put("/1/a", "z", exists: true, value: "y") == "compareAndSwap")
    #expect(put("/1/a", "z", value: "y") == "101")
    #expect(put("/1/a", "z", index: 3) == "compareAndSwap")
    #expect(put("/1/a", "z") == "set")
  }

  @Test func `the other methods are applied`() {
    #expect(membership.applyToTree(V2Request(method: "FOO")) == .unknownMethod)
    guard case .event(let made) = membership.applyToTree(V2Request(method: "POST", path: "/1/q", val: "v")),
      case .event(let read) = membership.applyToTree(V2Request(method: "QGET", path: made.node.key)),
      case .event(let gone) = membership.applyToTree(
        V2Request(method: "DELETE", path: made.node.key, prevValue: "v"))
    else {
      Issue.record("a request failed")
      return
    }
    #expect(made.action == .create && read.node.value == "v" && gone.action == .compareAndDelete)
    let end: Int64 = 1_900_000_000_000_000_000
    _ = membership.applyToTree(V2Request(method: "PUT", path: "/1/t", val: "v", expiration: end))
    #expect(membership.applyToTree(V2Request(method: "SYNC", time: end - 1)) == .done)
    #expect(store.hasExpiringKeys)
    #expect(membership.applyToTree(V2Request(method: "SYNC", time: end)) == .done)
    #expect(!store.hasExpiringKeys)
  }

  @Test func `a member publishes itself and the version is set through v2 paths`() throws {
    let id = MemberID(0xef68_2e59_c713_f921)
    membership.add(MemberRecord(id: id, peerURLs: ["http://127.0.0.1:42192"]))
    let attributes = #"{"name":"m2","clientURLs":["http://127.0.0.1:42172"]}"#
    #expect(put("/0/members/ef682e59c713f921/attributes", attributes) == "done")
    #expect(membership[id]?.name == "m2" && membership[id]?.clientURLs == ["http://127.0.0.1:42172"])
    #expect(try store.get("/0/members/ef682e59c713f921/attributes").node.value == attributes)
    #expect(
      backend.get(.members, "ef682e59c713f921".bytes).map { String(utf8: $0) }
        == #"{"id":17251089335769626913,"peerURLs":["http://127.0.0.1:42192"],"name":"m2","clientURLs":["http://127.0.0.1:42172"]}"#
    )
    // The replicated request of a Go leader.
    let request = try V2Request(
      decoding: #require(
        bytes(
          hex:
            "0884989ec5fbc0a8fe4b12035055541a0a2f302f76657273696f6e2205332e342e3028003200380048005000580060006800700078 00800100"
        )))
    #expect(membership.applyToTree(request) == .done)
    #expect(membership.version == SemanticVersion(major: 3, minor: 4))
    #expect(backend.get(.cluster, "clusterVersion".bytes) == "3.4.0".bytes)
    #expect(store.index == 3)
  }

  @Test func `unknown members and unreadable values change nothing`() throws {
    let before = store.save()
    #expect(put("/0/members/77/attributes", #"{"name":"x"}"#) == "done")
    #expect(put("/0/members/77/attributes", "nonsense") == "done")
    #expect(put("/0/version", "nonsense") == "done")
    #expect(store.save() == before)
    #expect(put("/1/0/members/77/attributes", "a key") == "set")
    #expect(put("/0/members/12345678901234567/attributes", "a key") == "107")
  }

  @Test func `what would not be read at the next start is refused, whoever proposed it`() throws {
    let before = store.save()
    for path in ["/0/members/x", "/0/version/x", "/0/members/77/raftAttributes", "/1/../0/x"] {
      #expect(put(path, "x") == "107")
      #expect(put(path, "x", exists: false) == "107")
    }
    for method in ["POST", "DELETE"] {
      guard
        case .failure = membership.applyToTree(
          V2Request(method: method, path: "/0/members", dir: true, recursive: true))
      else {
        Issue.record("\(method) below /0 was taken")
        continue
      }
    }
    #expect(put("/1" + String(repeating: "/d", count: Limits.V2.pathDepth), "x") == "210")
    #expect(store.save() == before)
  }
}
