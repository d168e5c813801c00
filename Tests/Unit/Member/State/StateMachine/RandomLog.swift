import EtcdBase
import EtcdMVCC
import EtcdWire

@testable import EtcdStateMachine

/// Makes random entries of every kind, on few enough keys, leases, users and members that they often meet and often fail.
struct RandomLog {
  private var random: SeededRandom
  private var index: UInt64 = 0

  init(seed: UInt64) { random = SeededRandom(seed: seed) }

  static func member(_ id: Int, isLearner: Bool = false) -> MemberRecord {
    MemberRecord(id: MemberID(UInt64(id)), peerURLs: ["http://m\(id):2380"], isLearner: isLearner)
  }

  /// The first entry founds a cluster of one. `state` has applied all earlier entries, and supplies plausible revisions.
  mutating func next(after state: StateMachine) -> Entry {
    index += 1
    let term: UInt64 = 1 + index / 70
    if index == 1 || random.below(25) == 0 {
      let change: ConfChange =
        index == 1 ? ConfChange(type: .addNode, nodeID: 1, context: Self.member(1).json) : memberChange()
      return Entry(type: .confChange, term: term, index: index, data: change.encoded())
    }
    let header = RequestHeader(
      id: index, username: pick("root", "root", "u"), authRevision: state.auth.revision)
    return Entry(
      term: term, index: index, data: InternalRaftRequest(body: body(state), header: header).encoded())
  }

  private mutating func pick<Value>(_ values: Value...) -> Value { values[random.below(values.count)] }
  private mutating func key() -> Bytes { [UInt8(97 + random.below(12))] }
  private mutating func lease() -> Int64 { Int64(1 + random.below(3)) }
  private mutating func revision(_ state: StateMachine) -> Int64 {
    max(1, state.store.currentRevision + 2 - Int64(random.below(12)))
  }

  private mutating func memberChange() -> ConfChange {
    let member: MemberRecord = Self.member(2 + random.below(6), isLearner: pick(true, true, false))
    let id: UInt64 = member.id.rawValue
    return pick(
      ConfChange(type: .removeNode, nodeID: id),
      ConfChange(type: .addNode, nodeID: id, context: member.changeContext(isPromotion: true)),
      ConfChange(
        type: member.isLearner ? .addLearnerNode : .addNode, nodeID: id,
        context: member.additionContext(maxLearners: 1 + Int(index % 2))))
  }

  private mutating func body(_ state: StateMachine) -> InternalRaftRequest.Body {
    // An alarm refuses most writes, so it must not last.
    switch state.alarms.isActive(.nospace) && pick(true, false) ? 15 : random.below(24) {
    case 0..<5: .put(put())
    case 5..<10: .txn(txn(state, depth: 0))
    case 10: .deleteRange(delete())
    case 11: .compaction(CompactionRequest(revision: revision(state)))
    case 12, 13: .leaseGrant(LeaseGrantRequest(ttl: pick(1, 30, 1_000), id: lease()))
    case 14: .leaseRevoke(LeaseRevokeRequest(id: lease()))
    case 15: housekeeping()
    case 16..<20: auth()
    default: .v2(v2())
    }
  }

  private mutating func put() -> PutRequest {
    var put = PutRequest(key: key(), value: "v\(index)".bytes, lease: pick(0, 1) * lease())
    (put.prevKv, put.ignoreValue, put.ignoreLease) = (
      pick(true, false), random.below(9) == 0, random.below(9) == 0
    )
    return put
  }

  private mutating func delete() -> DeleteRangeRequest {
    DeleteRangeRequest(key: key(), rangeEnd: pick(0, 1) == 0 ? [] : key(), prevKv: pick(true, false))
  }

  private mutating func txn(_ state: StateMachine, depth: Int) -> TxnRequest {
    var txn = TxnRequest()
    if pick(true, false) {
      var compare = Compare()
      (compare.key, compare.rangeEnd) = (key(), pick([], [0]))
      (compare.target, compare.result) = (pick(.version, .create, .lease), pick(.equal, .greater))
      txn.compare = [compare]
    }
    txn.success = (0...random.below(3)).map { _ in operation(state, depth: depth) }
    txn.failure = [operation(state, depth: depth)]
    return txn
  }

  private mutating func operation(_ state: StateMachine, depth: Int) -> RequestOp {
    switch random.below(depth == 0 ? 7 : 6) {
    case 0..<3: RequestOp(request: .requestPut(put()))
    case 3: RequestOp(request: .requestDeleteRange(delete()))
    case 4, 5: RequestOp(request: .requestRange(RangeRequest(key: key(), revision: revision(state))))
    default: RequestOp(request: .requestTxn(txn(state, depth: 1)))
    }
  }

  private mutating func housekeeping() -> InternalRaftRequest.Body {
    let checkpoint = LeaseCheckpoint(id: lease(), remainingTTL: pick(0, 20))
    let alarm = AlarmRequest(action: pick(.activate, .deactivate, .deactivate), memberID: 1, alarm: .nospace)
    let version = ClusterVersionSetRequest(ver: pick("3.5.0", "3.6.0", "3.7.0"))
    let path: String = MembershipPath.attributes(MemberID(UInt64(1 + random.below(7))))
    return pick(
      .leaseCheckpoint(LeaseCheckpointRequest(checkpoints: [checkpoint])), .alarm(alarm),
      .clusterVersionSet(version),
      .v2(V2Request(method: "PUT", path: path, val: #"{"name":"n\#(index)"}"#)))
  }

  private mutating func auth() -> InternalRaftRequest.Body {
    let (user, role): (String, String) = (pick("root", "u"), pick("r", "s"))
    let permission = Permission(permType: pick(.read, .write, .readwrite), key: key(), rangeEnd: pick([], [0]))
    return pick(
      .authUserAdd(AuthUserAddRequest(name: user, password: "clear")),
      .authRoleAdd(AuthRoleAddRequest(name: role)),
      .authUserGrantRole(AuthUserGrantRoleRequest(user: user, role: user == "root" ? user : role)),
      .authRoleGrantPermission(AuthRoleGrantPermissionRequest(name: role, perm: permission)),
      .authenticate(InternalAuthenticateRequest(name: user, simpleToken: "t")),
      .authEnable(AuthEnableRequest()),
      index % 4 == 0 ? .authDisable(AuthDisableRequest()) : .authRoleDelete(AuthRoleDeleteRequest(role: "s")))
  }

  /// Many nodes expire at the same time.
  private mutating func v2() -> V2Request {
    let time: Int64 = 2_000_000_000_000_000_000 + Int64(index / 40)
    let folder: String = pick("/1/a", "/1/b")
    return pick(
      V2Request(method: "PUT", path: folder + "/k\(index % 3)", val: "v\(index)", expiration: time),
      V2Request(method: "PUT", path: folder, dir: true, prevExist: true, expiration: time),
      V2Request(method: "POST", path: "/1/queue", val: "v"), V2Request(method: "SYNC", time: time - 1))
  }
}
