import EtcdBase

/// The newest revisions that one process of a server has returned to clients.
struct ReturnedRevisions {
  var read: Int64 = 0
  var written: Int64 = 0
  /// The oldest revision that its mirror may show in an outage.
  private(set) var outageFloor: Int64 = 0
  /// A revision that its mirror has returned, and that an outage need not show yet.
  private var recent: (revision: Int64, at: Instant)?

  /// - Parameter confirmedAt: the cluster has answered the mirror after this time. Nil if the read does not show that.
  mutating func noteMirroredRead(at revision: Int64, confirmedAt: Instant?) {
    if let earlier = recent, let confirmedAt, earlier.at + Truth.outageLag.withDrift < confirmedAt {
      outageFloor = max(outageFloor, earlier.revision)
      recent = nil
    }
    recent = recent ?? (revision, now)
  }
}
