import SwiftProtobuf

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

extension Etcd {
  /// The ID of a lease.
  public struct LeaseID: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    /// The ID as the API transmits it.
    public let rawValue: Int64

    /// Wraps an ID.
    public init(rawValue: Int64) { self.rawValue = rawValue }

    /// The ID in hexadecimal, as `etcdctl` accepts it.
    public var description: String { String(rawValue, radix: 16) }
  }

  /// The state of a lease.
  public struct Lease: Sendable {
    /// The ID.
    public let id: LeaseID
    /// The TTL that the cluster has granted. It can be longer than the requested one.
    public let grantedTTL: Duration
    /// The time until the lease expires.
    public let remainingTTL: Duration
    /// The attached keys of the client's namespace, if they were requested.
    public let keys: [Bytes]

    /// Creates the state of a lease, for example in a test double.
    public init(id: LeaseID, grantedTTL: Duration, remainingTTL: Duration, keys: [Bytes] = []) {
      self.id = id
      self.grantedTTL = grantedTTL
      self.remainingTTL = remainingTTL
      self.keys = keys
    }
  }

  /// Operations on single leases. Most applications use ``Etcd/withSession(ttl:_:)``, which renews and revokes its lease for them.
  public struct Leases: Sendable {
    let etcd: Etcd

    /// Creates a lease. The TTL is rounded up to whole seconds, and the cluster chooses the ID unless you pass one.
    public func grant(ttl: Duration, id: LeaseID? = nil) async throws -> Lease {
      guard ttl > .zero, ttl < .seconds(Int64.max) else {
        throw EtcdError(.invalidArgument, "a TTL must be positive, and at most 285 years")
      }
      // Without an ID, a second attempt at worst leaves an unused lease, which expires.
      let rpc = RPC<Etcdserverpb_LeaseGrantRequest, Etcdserverpb_LeaseGrantResponse>(
        "Lease", "LeaseGrant", id == nil ? .repeatable : .write)
      let seconds = ttl.components.seconds + (ttl.components.attoseconds > 0 ? 1 : 0)
      let response = try await etcd.call(rpc, .with { ($0.ttl, $0.id) = (seconds, id?.rawValue ?? 0) })
      return Lease(
        id: LeaseID(rawValue: response.id), grantedTTL: .seconds(response.ttl),
        remainingTTL: .seconds(response.ttl), keys: [])
    }

    /// Renews a lease once, and returns its new TTL, which counts from the start of this call.
    @discardableResult
    public func renew(_ id: LeaseID) async throws -> Duration {
      let seconds = try await etcd.call(RPCs.renew, .with { $0.id = id.rawValue }).ttl
      guard seconds > 0 else { throw EtcdError(.leaseNotFound, "lease \(id) has expired or was revoked") }
      return .seconds(seconds)
    }

    /// Revokes a lease, and deletes its keys. It is no error if the lease does not exist.
    ///
    /// Like any write, this can throw ``EtcdError/Code/outcomeUnknown``. A retry is safe unless the ID may have been granted again.
    public func revoke(_ id: LeaseID) async throws {
      let rpc = RPC<Etcdserverpb_LeaseRevokeRequest, Etcdserverpb_LeaseRevokeResponse>(
        "Lease", "LeaseRevoke", .write)
      do { try await etcd.call(rpc, .with { $0.id = id.rawValue }) } catch EtcdError.Code.leaseNotFound {}
    }

    /// Returns the state of a lease, or nil if it does not exist.
    public func get(_ id: LeaseID, includesKeys: Bool = false) async throws -> Lease? {
      let rpc = RPC<Etcdserverpb_LeaseTimeToLiveRequest, Etcdserverpb_LeaseTimeToLiveResponse>(
        "Lease", "LeaseTimeToLive", .repeatable)
      let response = try await etcd.call(rpc, .with { ($0.id, $0.keys) = (id.rawValue, includesKeys) })
      guard response.ttl >= 0 else { return nil }
      let keys = response.keys.filter { $0.starts(with: etcd.keySpace.prefix) }.map(etcd.keySpace.decode)
        .sorted()
      return Lease(
        id: id, grantedTTL: .seconds(response.grantedTtl), remainingTTL: .seconds(response.ttl), keys: keys)
    }

    /// Returns the IDs of all leases in the cluster.
    public func list() async throws -> [LeaseID] {
      let rpc = RPC<Etcdserverpb_LeaseLeasesRequest, Etcdserverpb_LeaseLeasesResponse>(
        "Lease", "LeaseLeases", .repeatable)
      return try await etcd.call(rpc).leases.map { LeaseID(rawValue: $0.id) }
    }
  }

  /// The operations on single leases.
  public var leases: Leases { Leases(etcd: self) }
}
