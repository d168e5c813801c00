import EtcdBackend
import EtcdBase
import EtcdV2Tree
import EtcdWire

// The version that the cluster agreed on, and the way back to an earlier one.

extension V2Request {
  /// Sets the cluster version. Members of Go's do not read `quorum` here.
  package static func clusterVersion(_ version: SemanticVersion, isHeld: Bool) -> V2Request {
    V2Request(method: "PUT", path: MembershipPath.version, val: version.text, quorum: isHeld)
  }

  /// The cluster version that this request sets. Nil if it does something else.
  package var newClusterVersion: SemanticVersion? {
    method == "PUT" && path == MembershipPath.version ? SemanticVersion(val) : nil
  }
}

extension ClusterMembership {
  /// The version that the cluster goes down to or stays at, until an operator cancels that. Nil if it follows its members.
  package var downgradeTarget: SemanticVersion? { heldVersion ?? announcedTarget }

  /// Whether members of 3.4 may be there.
  package var isBefore35: Bool { (version ?? .v34) <= .v34 }

  package func isAtLeast(_ other: SemanticVersion) -> Bool { version.map { $0 >= other } ?? false }

  /// Whether the cluster stays at its version by `setVersion`.
  package var isHeld: Bool { heldVersion != nil }

  /// The cluster agreed on a version.
  ///
  /// - Parameter isHeld: it stays there although all members could have a later one, so that members of this version can join.
  ///   Etcd 3.5 announces that with an entry 1302. Members of 3.4 stop at such an entry, and Go members of 3.5 end when they
  ///   find a target of 3.4 in their store. So the request that sets the version says it, in a field that they do not read, and
  ///   the row has a name of its own.
  package func setVersion(_ newVersion: SemanticVersion, isHeld: Bool = false) {
    version = newVersion
    _ = try? tree.set(MembershipPath.version, value: newVersion.text)
    backend?.put(.cluster, Row.version, newVersion.text.bytes)
    // Go's etcd reads the row in snapshots, and refuses those of a later version than its own.
    if newVersion >= .v36 {
      backend?.put(.meta, MetaKey.storageVersion.bytes, newVersion.text.bytes)
    } else if backend?.get(.meta, MetaKey.storageVersion.bytes) != nil {
      backend?.delete(.meta, MetaKey.storageVersion.bytes)
    }
    if isHeld {
      backend?.put(.cluster, Row.held, newVersion.text.bytes)
    } else if heldVersion != nil {
      backend?.delete(.cluster, Row.held)
    }
    heldVersion = isHeld ? newVersion : nil
  }

  /// The cluster is taken down to a version, or no longer is. As etcd 3.5: membership/cluster.go, SetDowngradeInfo.
  package func announceDowngrade(to target: SemanticVersion?) {
    announcedTarget = target
    let row: String = #"{"target-version":"\#(target?.text ?? "")","enabled":\#(target != nil)}"#
    backend?.put(.cluster, Row.downgrade, row.bytes)
  }

  /// Reads the version from the tree, as the members, and what is not in the tree from the store.
  func recoverVersion() throws(V2RecoveryError) {
    version = nil
    if let text = (try? tree.get(MembershipPath.version))?.node.value {
      guard let parsed = SemanticVersion(text) else { throw .malformed("cluster version \(text)") }
      version = parsed
    }
    // A leader that does not know of the hold may have set another version since.
    let held = backend?.get(.cluster, Row.held).flatMap { SemanticVersion(String(utf8: $0)) }
    heldVersion = held == version ? held : nil
    announcedTarget = backend?.get(.cluster, Row.downgrade).flatMap { Self.target($0) }
  }

  private static func target(_ json: Bytes) -> SemanticVersion? {
    guard let value = try? JSONValue(parsing: json), value["enabled"]?.bool == true else { return nil }
    return value["target-version"]?.string.flatMap { SemanticVersion($0) }
  }

  /// Keys of the bucket `cluster`.
  enum Row {
    static let version = "clusterVersion".bytes
    static let downgrade = "downgrade".bytes
    static let held = "heldVersion".bytes
  }
}
