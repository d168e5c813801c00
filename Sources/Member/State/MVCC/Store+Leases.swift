import EtcdBase
import EtcdWire

// Which keys belong to which lease. The lessor has the leases themselves.

/// What the store needs of the lessor.
package protocol KnownLeases: AnyObject {
  func exists(_ id: LeaseID) -> Bool
}

extension Lessor: KnownLeases {}

extension Store {
  /// Visits the keys of a lease in bytewise order.
  package func forEachKey(of lease: LeaseID, _ visit: (ByteSpan) -> Void) {
    for record in (leasedKeys[lease] ?? LeasedKeys()).all where exists(record) { visit(record.key.span) }
  }

  /// Visits the leases in this range that have keys.
  package func forEachLease(in ids: ClosedRange<Int64>, _ visit: (LeaseID) throws(RPCStatus) -> Void)
    throws(RPCStatus)
  {
    for (id, _) in leasedKeys.parts.joined() where ids.contains(id.rawValue) { try visit(id) }
  }

  /// The first key of a lease that is not below `key`.
  package func firstKey(of lease: LeaseID, from key: Bytes) -> Bytes? {
    var from: Bytes? = key
    while let start: Bytes = from,
      let record: KeyRecord = leasedKeys[lease]?.records(from: start).first(where: { _ in true })
    {
      if exists(record) { return Bytes(record.key) }
      // A million deleted keys may follow. The index's counts lead past them.
      from = index.liveKey(rank: index.rank(Bytes(record.key)))
    }
    return nil
  }

  /// For costs only: it still counts keys of a deletion that is being written.
  package func keyCount(of lease: LeaseID) -> Int { leasedKeys[lease]?.count ?? 0 }

  /// A key stays attached until its deletion is written. Members differ in that, so no result may depend on it.
  private func exists(_ record: KeyRecord) -> Bool {
    index.deferred.isEmpty || index.current(record.key) != nil
  }

  /// Rows of a store written elsewhere may name a revoked lease. Their keys stay unattached.
  func attach(_ record: KeyRecord, to lease: LeaseID) {
    guard leases.exists(lease) else { return }
    if leasedKeys[lease] == nil { leasedKeys[lease] = LeasedKeys() }
    leasedKeys[lease]?.insert(record)
  }

  /// Detaches a key from the lease that its record at `revision` names, unless that is `kept`. The lease may be gone.
  func detach(_ key: UnsafeRawBufferPointer, recordAt revision: Revision, unless kept: LeaseID = .none) {
    let lease: LeaseID = lease(at: revision)
    if lease == .none, damagedReads > 0 {
      // The row is damaged, so any lease may have the key.
      return leasedKeys.parts.flatMap(\.keys).forEach { leasedKeys[$0]?.remove(key) }
    }
    if lease == .none { damaged("the record at \(revision) is indexed with a lease and has none") }
    if lease != kept { leasedKeys[lease]?.remove(key) }
  }
}
