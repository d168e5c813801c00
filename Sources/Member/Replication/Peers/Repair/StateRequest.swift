import EtcdBase
import EtcdRecovery

/// What a member that repairs itself asks for.
package struct StateRequest {
  let member: MemberID
  /// The state must not be older.
  let leastIndex: UInt64
  /// See `LostLog`.
  let needsBarrier: Bool

  static let path: String = "/members/state"
  /// The refusal that is worth waiting for.
  package static let busy: String = "it sends its state to another member"

  package init(of member: MemberID, _ demand: StateDemand) {
    self.member = member
    leastIndex = demand.leastIndex
    needsBarrier = demand.needsBarrier
  }

  init?(json: Bytes) {
    guard let value: JSONValue = try? JSONValue(parsing: json), let member: UInt64 = value["member"]?.uint64,
      let index: UInt64 = value["leastIndex"]?.uint64, let needsBarrier: Bool = value["needsBarrier"]?.bool
    else { return nil }
    (self.member, leastIndex, self.needsBarrier) = (MemberID(member), index, needsBarrier)
  }

  var json: Bytes {
    JSONValue([
      "member": .integer(member.rawValue), "leastIndex": .integer(leastIndex),
      "needsBarrier": .bool(needsBarrier),
    ]).serialized()
  }
}
