import EtcdBase

/// What the owner of a `V2Mirror` has to do. All calls are made in the name of a user who does not exist: members answer them only
/// while the authentication of the v2 API is off.
package enum V2MirrorEffect: Equatable, Sendable {
  /// Watch all keys from now on, at any member, as a stream. Then call `watchBegan`, `receive` and `watchEnded`.
  case openWatch(number: UInt64)
  case closeWatch(number: UInt64)
  /// Read all keys with a quorum. Then call `loaded` or `callFailed`.
  case load(number: UInt64)
  /// Read any one key with a quorum, for the index in the reply. Then call `confirmed` or `callFailed`.
  case confirm(number: UInt64)
}

/// What the header of a member's reply says about the cluster.
package struct V2ReplyHead: Equatable, Sendable {
  package var clusterID: ClusterID
  /// The index of the v2 store.
  package var index: UInt64
  /// Zero if the reply does not have them, as with errors.
  package var raftIndex: UInt64
  package var raftTerm: UInt64

  package init(clusterID: ClusterID, index: UInt64, raftIndex: UInt64 = 0, raftTerm: UInt64 = 0) {
    self.clusterID = clusterID
    self.index = index
    self.raftIndex = raftIndex
    self.raftTerm = raftTerm
  }
}

package enum V2MirrorFailure: Error, Equatable {
  case unreachable
  /// Members do not serve the v2 API, have its authentication enabled, or the tree is too large.
  case refused
}
