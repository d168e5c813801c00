import EtcdBase

extension RangeRequest {
  /// A cheap linearizable read whose header has the current revision.
  ///
  /// It names a range, because a leasing proxy answers for a single key from memory, with the header of an earlier reply.
  package init(probing key: Bytes, revision: Int64 = 0) {
    self.init(key: key, rangeEnd: key + [0], revision: revision, countOnly: true)
  }
}
