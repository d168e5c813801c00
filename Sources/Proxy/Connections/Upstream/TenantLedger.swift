import EtcdBase
import EtcdTransport
import EtcdWire

/// Asks the members for what all proxies must agree on about tenants. `LedgerRoute` describes the messages.
///
/// Each `done` is called once, after the method has returned, and within `Limits.LedgerCall.time`.
package final class TenantLedger {
  package struct Account {
    package let prefix: Bytes
    /// The ID of each of the tenant's leases, shifted right by 32 bits.
    package let leaseTag: Int64

    package init(prefix: Bytes, leaseTag: Int64) { (self.prefix, self.leaseTag) = (prefix, leaseTag) }
  }

  package struct Usage {
    /// The lengths of the live keys and their values.
    package var bytes: Int
    package var keys: Int
    package var leases: Int
    /// The tenant's own compaction; 0 if there is none.
    package var compactedRevision: Int64

    package init(bytes: Int, keys: Int, leases: Int, compactedRevision: Int64) {
      (self.bytes, self.keys, self.leases, self.compactedRevision) = (bytes, keys, leases, compactedRevision)
    }
  }

  package struct Report {
    /// Bytes, keys and value sizes are exact at this revision.
    package var revision: Int64
    /// The store's compaction; 0 if there is none.
    package var compactedRevision: Int64
    /// In the order of the accounts. Nil if the member's first scan of the prefix has not finished.
    package var usages: [Usage?]
    /// In the order of the keys. Nil if the key does not exist.
    package var valueSizes: [Int?]
  }

  private let members: UpstreamMembers

  package init(_ members: UpstreamMembers) { self.members = members }

  /// A linearizable read. It also registers the prefixes, so that compactions through other proxies keep their history.
  package func measure(
    _ accounts: [Account], keys: [Bytes], _ done: @escaping (Result<Report, RPCStatus>) -> Void
  ) {
    var request = ByteWriter()
    request.append(number: accounts.count)
    for account in accounts {
      request.append(counted: account.prefix)
      request.append(number: account.leaseTag)
    }
    request.append(number: keys.count)
    for key in keys { request.append(counted: key) }
    call(.usage, request.bytes, done) { reply in
      try Report(
        revision: reply.int64(), compactedRevision: reply.int64(),
        usages: accounts.map { _ in
          guard try reply.bool() else { return nil }
          return try Usage(
            bytes: reply.size(), keys: reply.size(), leases: reply.size(), compactedRevision: reply.int64())
        },
        valueSizes: keys.map { _ in
          let size = try reply.size()
          return size == 0 ? nil : size - 1
        })
    }
  }

  /// Records a tenant's compaction. `prefixes` are those of all tenants. Fails if the revision is in the future or not above the tenant's
  /// record and, with authentication on, unless `user` may write some key under the prefix, and `certificateID` is still that user's.
  package func compact(
    _ prefix: Bytes, to revision: Int64, user: String, certificateID: String?, among prefixes: [Bytes],
    _ done: @escaping (Result<ResponseHeader, RPCStatus>) -> Void
  ) {
    var request = ByteWriter()
    request.append(counted: prefix)
    request.append(number: revision)
    request.append(counted: user.bytes)
    request.append(number: prefixes.count)
    for other in prefixes { request.append(counted: other) }
    if let certificateID { request.append(counted: certificateID.bytes) }
    call(.compact, request.bytes, done) { try ResponseHeader(decoding: $0.raw()) }
  }

  /// The user is nil while authentication is off. Fails with `invalidAuthToken`.
  package func user(ofToken token: String, _ done: @escaping (Result<String?, RPCStatus>) -> Void) {
    var request = ByteWriter()
    request.append(counted: token.bytes)
    call(.user, request.bytes, done) { reply in
      let user = try reply.string()
      return user.isEmpty ? nil : user
    }
  }

  private func call<Reply>(
    _ path: LedgerRoute, _ request: Bytes, _ done: @escaping (Result<Reply, RPCStatus>) -> Void,
    decode: @escaping (inout WireReader) throws -> Reply
  ) {
    let route = MemberRoute(members)
    let fetch = MemberFetch(path.rawValue, message: request, to: .route(route))
    // Members recognize forwarded requests by `Via`. This one cannot loop, because proxies refuse it.
    (fetch.isMarked, fetch.onlyReads, fetch.bodyLimit) = (
      false, path != .compact, Limits.LedgerCall.replyBytes + 5
    )
    // The error to report if no other member serves the request.
    var refusal: RPCStatus?
    fetch.passesOver = { reply in
      guard let status = reply.callStatus,
        route.mayTryAnother(after: status.message)
          || [.unimplemented, .failedPrecondition].contains(status.code)
          || reply.onlyReads && status.code == .unavailable
      else { return false }
      refusal = status.code == .unimplemented ? refusal ?? Self.unsupported : status
      return true
    }
    fetch.start(timeout: Limits.LedgerCall.time) { reply in
      guard reply.failure?.state != .silent, let status = reply.callStatus else {
        return done(.failure(.timeout))
      }
      if reply.failure != nil, !route.mayHaveArrived, let refusal { return done(.failure(refusal)) }
      guard status.code == .ok else { return done(.failure(status)) }
      let decoded: Reply? = try? reply.message?.withSpan {
        var reader = WireReader($0)
        return try decode(&reader)
      }
      done(decoded.map { .success($0) } ?? .failure(Self.malformed))
    }
  }

  fileprivate static let malformed: RPCStatus = RPCStatus(
    .internalError, "etcdproxy: a member sent a malformed reply about tenants")
  private static let unsupported: RPCStatus = RPCStatus(
    .failedPrecondition,
    "etcdproxy: no reachable member supports tenants: the endpoints must be members of etcd-swift"
  )
}

extension WireReader {
  /// Small enough that sums of sizes cannot overflow.
  fileprivate mutating func size() throws -> Int {
    let number = try varint()
    guard number < 1 << 48 else { throw TenantLedger.malformed }
    return Int(number)
  }
}
