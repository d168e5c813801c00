import EtcdBase
import EtcdStateMachine
import EtcdWire

/// The keys and requests behind Lock and Election, the same as those of etcd's client library. So locks taken here and locks
/// taken by Go clients exclude each other. As etcd 3.4: clientv3/concurrency/{mutex,election}.go.
enum LockRecipe {
  /// Time to live of a lease that is granted for a call. As etcd 3.4: clientv3/concurrency/session.go, defaultSessionTTL.
  static let sessionSeconds: Int64 = 60

  static func prefix(_ name: Bytes) -> Bytes { name + [0x2F] }

  /// The end of the prefix's range: its last byte, the slash, plus one.
  static func prefixEnd(_ name: Bytes) -> Bytes { RangeEnd.ofPrefix(prefix(name)) }

  /// All keys of a lock or an election.
  static func keys(_ name: Bytes) -> KeyRange { KeyRange(prefix(name), prefixEnd(name)) }

  /// As Go prints the lease ID: a negative number has a minus sign.
  static func key(_ name: Bytes, lease: Int64) -> Bytes { prefix(name) + String(lease, radix: 16).bytes }

  // MARK: Transactions

  /// Creates the key, or reads it if it exists. Also counts the keys below the prefix: one key means that no call is ahead. The
  /// count needs the right to read the prefix.
  static func entry(key: Bytes, name: Bytes, value: Bytes, lease: Int64) -> TxnRequest {
    let others = RequestOp(request: .requestRange(count(name)))
    return TxnRequest(
      compare: [created(key, at: 0)],
      success: [RequestOp(request: .requestPut(PutRequest(key: key, value: value, lease: lease))), others],
      failure: [RequestOp(request: .requestRange(RangeRequest(key: key))), others])
  }

  /// The result of `entry`.
  struct Entry {
    /// The pair that existed before; nil if the key was created.
    var found: KeyValue?
    /// Keys below the prefix, this one included.
    var count: Int64

    init?(_ response: TxnResponse) {
      guard response.responses.count == 2, case .responseRange(let others)? = response.responses[1].response
      else {
        return nil
      }
      count = others.count
      if response.succeeded { return }
      guard case .responseRange(let range)? = response.responses[0].response, let pair = range.kvs.first else {
        return nil
      }
      found = pair
    }
  }

  /// Writes a key again if it has not changed since it was `found`, and then looks for an older key below the prefix. Otherwise it reads
  /// the key. `lastKey` has the result of either.
  static func claim(_ found: KeyValue, name: Bytes, value: Bytes?, lease: Int64) -> TxnRequest {
    var older = RangeRequest(key: prefix(name), rangeEnd: prefixEnd(name), limit: 1, keysOnly: true)
    older.maxCreateRevision = found.createRevision - 1
    return TxnRequest(
      compare: [modified(found.key, at: found.modRevision)],
      success: [put(found.key, value, lease: lease), RequestOp(request: .requestRange(older))],
      failure: [RequestOp(request: .requestRange(RangeRequest(key: found.key, keysOnly: true)))])
  }

  /// The key that the last operation of a transaction has read.
  static func lastKey(in response: TxnResponse) -> KeyValue? {
    guard case .responseRange(let range)? = response.responses.last?.response else { return nil }
    return range.kvs.first
  }

  /// Deletes the key if it has not been written since `revision`.
  static func withdrawal(key: Bytes, revision: Int64) -> TxnRequest {
    TxnRequest(
      compare: [modified(key, at: revision)],
      success: [RequestOp(request: .requestDeleteRange(DeleteRangeRequest(key: key)))])
  }

  /// Writes the key if it is still the one created at `revision`.
  static func proclamation(key: Bytes, revision: Int64, value: Bytes?, lease: Int64) -> TxnRequest {
    TxnRequest(compare: [created(key, at: revision)], success: [put(key, value, lease: lease)])
  }

  /// Deletes the key if it is still the one created at `revision`.
  static func removal(key: Bytes, revision: Int64) -> TxnRequest {
    TxnRequest(
      compare: [created(key, at: revision)],
      success: [RequestOp(request: .requestDeleteRange(DeleteRangeRequest(key: key)))])
  }

  /// Counts the keys below the prefix.
  static func count(_ name: Bytes) -> RangeRequest {
    RangeRequest(key: prefix(name), rangeEnd: prefixEnd(name), countOnly: true)
  }

  /// Without a `value`, the key keeps its own.
  private static func put(_ key: Bytes, _ value: Bytes?, lease: Int64) -> RequestOp {
    RequestOp(
      request: .requestPut(PutRequest(key: key, value: value ?? [], lease: lease, ignoreValue: value == nil)))
  }

  private static func created(_ key: Bytes, at revision: Int64) -> Compare {
    Compare(result: .equal, target: .create, key: key, targetUnion: .createRevision(revision))
  }

  private static func modified(_ key: Bytes, at revision: Int64) -> Compare {
    Compare(result: .equal, target: .mod, key: key, targetUnion: .modRevision(revision))
  }

  // MARK: Errors

  /// The error of an inner request as the caller sees it: the text with code 2. In 3.4 such requests pass through a client inside
  /// the member, whose errors have no code. `userUncertain` keeps its code, which tells clients to retry.
  static func error(_ status: RPCStatus) -> RPCStatus {
    status == .userUncertain ? status : .unmapped(status.message)
  }
}

extension RPCStatus {
  // As etcd 3.4: clientv3/concurrency/election.go, api/v3election/election.go; mutex.go of 3.5.
  static let electionNotLeader = RPCStatus.unmapped("election: not leader")
  static let electionNoLeader = RPCStatus.unmapped("election: no leader")
  static let leaderMissing = RPCStatus.unmapped("\"leader\" field must be provided")
  static let mutexSessionExpired = RPCStatus.unmapped("mutex: session is expired")
}
