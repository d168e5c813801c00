import EtcdBase
import EtcdJoin

/// The facts by which a process could be told from one of another namespace. They are tracked apart from the code under test.
struct Evidence {
  private let address: String
  private let clusterID: UInt64?
  /// Nil before the first lookup, and empty while it fails.
  private let named: [String]?
  private let isListDead: Bool

  init(_ machine: Machine) {
    address = machine.address
    clusterID = machine.volume.data?.cluster.id
    named = machine.process?.named
    isListDead = named?.allSatisfy { machine.process?.isDead($0, now: machine.world.now) == true } ?? false
  }

  /// Whether a process of this namespace could present the same facts. These are the limits in docs/join.md, and the network drops such replies.
  func cannotRuleOut(_ other: Evidence, at url: String, isList: Bool) -> Bool {
    let isCopy = clusterID != nil && clusterID == other.clusterID
    let isListed = named?.contains(url) == true
    guard let named, let theirs = other.named else { return isList && isListed }
    if isList {
      return isListed
        || (named == theirs ? isListDead && other.isListDead : isCopy && (isListDead || other.isListDead))
    }
    if named.isEmpty || theirs.isEmpty {
      return isCopy && (named == theirs || isListed || theirs.contains(address))
    }
    return named == theirs || isListed && theirs.contains(address)
  }
}
