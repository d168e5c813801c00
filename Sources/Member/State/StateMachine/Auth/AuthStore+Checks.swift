import EtcdBase
import EtcdMVCC
import EtcdWire

// Checks whether a request is allowed. As etcd 3.4: auth/store.go, isOpPermitted and IsAdminPermitted.

extension AuthStore {
  enum Access { case read, write }

  package func checkRead(_ caller: Credential, key: Bytes, rangeEnd: Bytes) throws(RPCStatus) {
    try check(caller, .read, key: key, rangeEnd: rangeEnd)
  }

  func check(_ caller: Credential, _ access: Access, key: Bytes, rangeEnd: Bytes = []) throws(RPCStatus) {
    guard isEnabled else { return }
    guard let permissions = try permissions(of: caller) else { return }
    let intervals = access == .read ? permissions.read : permissions.write
    if !intervals.contains(key: key, rangeEnd: rangeEnd) { throw .permissionDenied }
    let isEmpty: Bool = !rangeEnd.isEmpty && rangeEnd != RangeEnd.open && compareBytes(rangeEnd, key) <= 0
    if isEmpty, !trustsEmptyRanges,
      !tree(of: Key(caller.user), access).permits(emptyRangeFrom: key, to: rangeEnd)
    {
      throw .permissionDenied
    }
  }

  /// The permissions of a user. Nil if everything is allowed.
  private func permissions(of caller: Credential) throws(RPCStatus) -> Permissions? {
    if caller.revision == 0 { throw .userEmpty }
    if caller.revision < revision { throw .authOldRevision }
    let key = Key(caller.user)
    guard let user = users[key] else { throw .permissionDenied }
    return user.isRoot ? nil : permissions(of: key, user)
  }

  /// Refuses users without the role root.
  package func checkAdmin(_ caller: Credential) throws(RPCStatus) {
    guard isEnabled else { return }
    if caller.user.isEmpty { throw .userEmpty }
    guard let user = users[Key(caller.user)] else { throw .userNotFound }
    guard user.isRoot else { throw .permissionDenied }
  }

  package func isAdmin(_ caller: Credential) -> Bool {
    guard isEnabled else { return true }
    return users[Key(caller.user)]?.isRoot ?? false
  }

  // MARK: Leases

  /// To revoke, renew or use a lease, a user needs write access to all its keys. As etcd 3.4.45:
  /// etcdserver/apply_auth.go, checkLeasePuts.
  package func checkLeaseWrite(_ caller: Credential, _ id: LeaseID, _ store: Store) throws(RPCStatus) {
    try checkKeys(of: id, caller, .write, store)
  }

  /// As etcd 3.4.45: etcdserver/v3_server.go, checkLeaseTimeToLive.
  package func checkLeaseRead(_ caller: Credential, _ id: LeaseID, _ store: Store) throws(RPCStatus) {
    try checkKeys(of: id, caller, .read, store)
  }

  private func checkKeys(
    of id: LeaseID, _ caller: Credential, _ access: Access, _ store: Store
  ) throws(RPCStatus) {
    if isAdmin(caller) { return }
    var next: Bytes? = store.firstKey(of: id, from: [])
    guard next != nil, let permissions = try permissions(of: caller) else { return }
    let intervals: KeyIntervals = access == .read ? permissions.read : permissions.write
    if intervals.holdsEverything { return }
    // One key for each permitted range, however many keys the lease has.
    while let key: Bytes = next {
      guard let interval = intervals.interval(of: key) else { throw .permissionDenied }
      next = interval.end.flatMap { store.firstKey(of: id, from: $0) }
    }
  }

  /// A list of leases shows which keys they have. As etcd 3.4.45: etcdserver/v3_server.go, checkLeaseLeases.
  ///
  /// - Parameter ids: the IDs that the list is confined to. Any client can choose them, and could so avoid the leases that it may not see
  ///   and list all the rest. They therefore narrow the check only if they are those of a namespace in which the user has a permission.
  package func checkLeaseList(_ caller: Credential, of ids: ClosedRange<Int64>?, _ store: Store)
    throws(RPCStatus)
  {
    if isAdmin(caller) { return }
    var checked: ClosedRange<Int64> = .min ... .max
    if let ids, try permissions(of: caller) != nil, let user = users[Key(caller.user)] {
      // As granted, because merging hides a permission inside a wider one.
      let granted: [Permission] = granted(to: user.record.roles)
      if granted.contains(where: { $0.allowsReading && NamespaceLeaseIDs.belong(ids, toPrefixOf: $0.key) }) {
        checked = ids
      }
    }
    try store.forEachLease(in: checked) { id throws(RPCStatus) in
      try checkKeys(of: id, caller, .read, store)
    }
  }

  // MARK: Requests

  func check(_ caller: Credential, _ put: PutRequest, _ store: Store) throws(RPCStatus) {
    try check(caller, .write, key: put.key)
    if put.lease != 0 { try checkLeaseWrite(caller, LeaseID(put.lease), store) }
    if put.prevKv { try check(caller, .read, key: put.key) }
  }

  func check(_ caller: Credential, _ delete: DeleteRangeRequest) throws(RPCStatus) {
    try check(caller, .write, key: delete.key, rangeEnd: delete.rangeEnd)
    if delete.prevKv { try check(caller, .read, key: delete.key, rangeEnd: delete.rangeEnd) }
  }

  /// Checks a transaction with everything nested in it. As etcd 3.4.45: etcdserver/apply_auth.go, checkTxnAuth.
  ///
  /// - Parameter skipsRanges: do not check the outermost ranges. Members of 3.4 do this if they did not propose the
  ///   transaction.
  package func check(
    _ caller: Credential, _ txn: TxnRequest, _ store: Store, skipsRanges: Bool = false
  ) throws(RPCStatus) {
    for compare in txn.compare { try check(caller, .read, key: compare.key, rangeEnd: compare.rangeEnd) }
    for operations in [txn.success, txn.failure] {
      for operation in operations {
        switch operation.request {
        case .requestRange(let range):
          if !skipsRanges { try check(caller, .read, key: range.key, rangeEnd: range.rangeEnd) }
        case .requestPut(let put): try check(caller, put, store)
        case .requestDeleteRange(let delete): try check(caller, delete)
        case .requestTxn(let nested): try check(caller, nested, store)
        case nil: break
        }
      }
    }
  }
}
