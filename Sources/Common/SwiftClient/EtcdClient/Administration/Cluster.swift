import SwiftProtobuf

extension Etcd {
  /// The ID of a member.
  public struct MemberID: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    /// The ID as the API transmits it.
    public let rawValue: UInt64

    /// Wraps an ID.
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The ID in hexadecimal, as `etcdctl` accepts it.
    public var description: String { String(rawValue, radix: 16) }
  }

  /// A member of the cluster.
  public struct Member: Hashable, Sendable {
    /// The part that a member plays.
    public enum Role: Sendable {
      /// It stores the data and votes.
      case voter
      /// It stores the data, but does not vote until it is promoted.
      case learner
      /// It votes, but stores no keys. Go etcd has no witnesses.
      case witness
    }

    /// The ID.
    public let id: MemberID
    /// The name, which is empty until the member has started.
    public let name: String
    /// The URLs at which other members reach it.
    public let peerURLs: [String]
    /// The URLs at which clients reach it. There are none until the member has started.
    public let clientURLs: [String]
    /// Whether it votes and stores data.
    public let role: Role

    /// Creates a member, for example in a test double.
    public init(
      id: MemberID, name: String, peerURLs: [String] = [], clientURLs: [String] = [], role: Role = .voter
    ) {
      self.id = id
      self.name = name
      self.peerURLs = peerURLs
      self.clientURLs = clientURLs
      self.role = role
    }

    init(_ member: Etcdserverpb_Member) {
      id = MemberID(rawValue: member.id)
      name = member.name
      peerURLs = member.peerUrls
      clientURLs = member.clientUrls
      role = member.isWitness ? .witness : member.isLearner ? .learner : .voter
    }
  }

  /// The membership of the cluster.
  public struct Cluster: Sendable {
    let etcd: Etcd

    /// Returns the members. Unless `serializable` is set, etcd 3.5 and later confirm the list with a quorum.
    public func members(serializable: Bool = false) async throws -> [Member] {
      try await etcd.call(RPCs.members, .with { $0.linearizable = !serializable }).members.map(Member.init)
    }

    /// Adds a member, which you then start with `--initial-cluster-state existing`.
    ///
    /// A learner is the safe choice, because it does not count toward the quorum until you ``promote(_:)`` it.
    @discardableResult
    public func add(peerURLs: [String], asLearner: Bool) async throws -> Member {
      let rpc = RPC<Etcdserverpb_MemberAddRequest, Etcdserverpb_MemberAddResponse>(
        "Cluster", "MemberAdd", .write)
      return Member(
        try await etcd.call(rpc, .with { ($0.peerUrls, $0.isLearner) = (peerURLs, asLearner) }).member)
    }

    /// Makes a learner that has caught up a voter.
    public func promote(_ id: MemberID) async throws {
      let rpc = RPC<Etcdserverpb_MemberPromoteRequest, Etcdserverpb_MemberPromoteResponse>(
        "Cluster", "MemberPromote", .write)
      try await etcd.call(rpc, .with { $0.id = id.rawValue })
    }

    /// Changes the peer URLs of a member.
    public func update(_ id: MemberID, peerURLs: [String]) async throws {
      let rpc = RPC<Etcdserverpb_MemberUpdateRequest, Etcdserverpb_MemberUpdateResponse>(
        "Cluster", "MemberUpdate", .write)
      try await etcd.call(rpc, .with { ($0.id, $0.peerUrls) = (id.rawValue, peerURLs) })
    }

    /// Removes a member.
    public func remove(_ id: MemberID) async throws {
      let rpc = RPC<Etcdserverpb_MemberRemoveRequest, Etcdserverpb_MemberRemoveResponse>(
        "Cluster", "MemberRemove", .write)
      try await etcd.call(rpc, .with { $0.id = id.rawValue })
    }
  }

  /// The membership of the cluster.
  public var cluster: Cluster { Cluster(etcd: self) }
}
