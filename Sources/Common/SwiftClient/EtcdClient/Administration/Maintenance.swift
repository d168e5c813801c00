import SwiftProtobuf

extension Etcd {
  /// The state of one member.
  public struct MemberStatus: Sendable {
    /// The member that has replied.
    public let member: MemberID
    /// The leader, or nil if the member knows none.
    public let leader: MemberID?
    /// The version of etcd that the member reports.
    public let version: String
    /// The revision that the member has applied.
    public let revision: Int64
    /// The size of the store on disk.
    public let storeBytes: Int64
    /// The part of the store that is in use. Defragmentation frees the rest.
    public let storeBytesInUse: Int64
    /// The current Raft term.
    public let raftTerm: UInt64
    /// The index of the last committed Raft entry.
    public let raftIndex: UInt64
    /// The index of the last applied Raft entry.
    public let raftAppliedIndex: UInt64
    /// Whether the member is a learner.
    public let isLearner: Bool
    /// The active alarms and other problems.
    public let errors: [String]

    /// Creates a status, for example in a test double.
    public init(
      member: MemberID, leader: MemberID?, version: String, revision: Int64, storeBytes: Int64 = 0,
      storeBytesInUse: Int64 = 0, raftTerm: UInt64 = 0, raftIndex: UInt64 = 0, raftAppliedIndex: UInt64 = 0,
      isLearner: Bool = false, errors: [String] = []
    ) {
      self.member = member
      self.leader = leader
      self.version = version
      self.revision = revision
      self.storeBytes = storeBytes
      self.storeBytesInUse = storeBytesInUse
      self.raftTerm = raftTerm
      self.raftIndex = raftIndex
      self.raftAppliedIndex = raftAppliedIndex
      self.isLearner = isLearner
      self.errors = errors
    }
  }

  /// An active alarm.
  public struct Alarm: Hashable, Sendable {
    /// The member that has raised it.
    public let member: MemberID
    let type: Etcdserverpb_AlarmType

    /// The name of the alarm: `NOSPACE` or `CORRUPT`.
    public var name: String { type == .nospace ? "NOSPACE" : type == .corrupt ? "CORRUPT" : "\(type.rawValue)" }
  }

  /// A hash of the key history. Members with the same two revisions must have the same value.
  public struct KeyHash: Hashable, Sendable {
    /// The hash.
    public let value: UInt32
    /// The revision that was hashed.
    public let revision: Int64
    /// The revision of the last compaction, where the hashed history begins.
    public let compactRevision: Int64

    /// Creates a hash, for example in a test double.
    public init(value: UInt32, revision: Int64, compactRevision: Int64) {
      self.value = value
      self.revision = revision
      self.compactRevision = compactRevision
    }
  }

  /// Operations on single members, and on alarms.
  ///
  /// The `endpoint` of a method is the client URL of a member. It need not be one of the client's endpoints, and there is no failover.
  public struct Maintenance: Sendable {
    let etcd: Etcd

    /// Returns the state of a member.
    public func status(of endpoint: String) async throws -> MemberStatus {
      let rpc = RPC<Etcdserverpb_StatusRequest, Etcdserverpb_StatusResponse>(
        "Maintenance", "Status", .repeatable, requiresLeader: false)
      let status = try await etcd.call(rpc, at: endpoint)
      return MemberStatus(
        member: MemberID(rawValue: status.header.memberID),
        leader: status.leader == 0 ? nil : MemberID(rawValue: status.leader),
        version: status.version, revision: status.header.revision, storeBytes: status.dbSize,
        storeBytesInUse: status.dbSizeInUse,
        raftTerm: status.raftTerm, raftIndex: status.raftIndex, raftAppliedIndex: status.raftAppliedIndex,
        isLearner: status.isLearner,
        errors: status.errors)
    }

    /// Returns the free space of a member's store to the file system. A large store needs a longer ``Etcd/timeout(_:)``.
    public func defragment(_ endpoint: String) async throws {
      let rpc = RPC<Etcdserverpb_DefragmentRequest, Etcdserverpb_DefragmentResponse>(
        "Maintenance", "Defragment", .write, requiresLeader: false)
      try await etcd.call(rpc, at: endpoint)
    }

    /// Hashes a member's key history up to a revision, by default its current one.
    public func hash(of endpoint: String, revision: Int64? = nil) async throws -> KeyHash {
      let rpc = RPC<Etcdserverpb_HashKVRequest, Etcdserverpb_HashKVResponse>(
        "Maintenance", "HashKV", .repeatable, requiresLeader: false)
      let response = try await etcd.call(rpc, .with { $0.revision = revision ?? 0 }, at: endpoint)
      return KeyHash(
        value: response.hash, revision: revision ?? response.header.revision,
        compactRevision: response.compactRevision)
    }

    /// Asks the leader, which must be the member at `endpoint`, to transfer its leadership.
    public func moveLeader(from endpoint: String, to member: MemberID) async throws {
      let rpc = RPC<Etcdserverpb_MoveLeaderRequest, Etcdserverpb_MoveLeaderResponse>(
        "Maintenance", "MoveLeader", .write)
      try await etcd.call(rpc, .with { $0.targetID = member.rawValue }, at: endpoint)
    }

    /// Returns the active alarms.
    public func alarms() async throws -> [Alarm] {
      try await alarm(.with { $0.action = .get }).map {
        Alarm(member: MemberID(rawValue: $0.memberID), type: $0.alarm)
      }
    }

    /// Clears an alarm. The member raises it again if the cause remains.
    public func disarm(_ alarm: Alarm) async throws {
      _ = try await self.alarm(
        .with { ($0.action, $0.memberID, $0.alarm) = (.deactivate, alarm.member.rawValue, alarm.type) })
    }

    /// Begins a downgrade of the cluster to a version such as `3.6`, or with `validateOnly` checks whether one is possible.
    public func downgrade(to version: String, validateOnly: Bool = false) async throws {
      try await downgrade(.with { ($0.action, $0.version) = (validateOnly ? .validate : .enable, version) })
    }

    /// Cancels a downgrade.
    public func cancelDowngrade() async throws { try await downgrade(.with { $0.action = .cancel }) }

    private func alarm(_ request: Etcdserverpb_AlarmRequest) async throws -> [Etcdserverpb_AlarmMember] {
      let rpc = RPC<Etcdserverpb_AlarmRequest, Etcdserverpb_AlarmResponse>(
        "Maintenance", "Alarm", request.action == .get ? .repeatable : .write)
      return try await etcd.call(rpc, request).alarms
    }

    private func downgrade(_ request: Etcdserverpb_DowngradeRequest) async throws {
      try await etcd.call(
        RPC<Etcdserverpb_DowngradeRequest, Etcdserverpb_DowngradeResponse>("Maintenance", "Downgrade", .write),
        request)
    }
  }

  /// Operations on single members, and on alarms.
  public var maintenance: Maintenance { Maintenance(etcd: self) }
}

extension Etcd.Alarm {
  /// Creates an alarm, for example in a test double. Fails unless the name is `NOSPACE` or `CORRUPT`.
  public init?(member: Etcd.MemberID, name: String) {
    guard
      let alarm = [Self(member: member, type: .nospace), Self(member: member, type: .corrupt)].first(where: {
        $0.name == name
      })
    else { return nil }
    self = alarm
  }
}
