import EtcdBase

extension Node {
  /// Settings of a node. The defaults are etcd's.
  ///
  /// As etcd 3.4: raft/raft.go, Config, and etcdserver/raft.go.
  package struct Config: Sendable {
    /// When a write counts as durable. See `Ready`.
    package enum Writing: Sendable {
      /// When the owner reports it. Many writes may be in progress.
      case behind
      /// Each `Ready` is written completely before the next call of `ready()`.
      case withReady
    }

    /// When this member campaigns.
    package enum Candidacy: Sendable {
      case usual
      /// After the others have had their turn. Its log may be the only one that can win.
      case last
      /// A witness.
      case never
    }

    /// This member; not 0.
    package var id: UInt64
    /// A member campaigns after this many ticks without a message from its leader, or up to twice as many, at random.
    package var electionTicks = 10
    package var heartbeatTicks = 1
    /// Index of the last entry that the state machine has applied. With 0, everything behind the last snapshot is
    /// applied again.
    package var applied: UInt64 = 0
    /// Encoded bytes of entries in one append message; at least one entry is always sent.
    package var maxMessageBytes = Limits.Raft.messageBytes
    /// Encoded bytes of entries in one batch to apply. Nil: as `maxMessageBytes`.
    package var maxApplyBytes: Int?
    /// A leader refuses proposals while more payload than this is uncommitted.
    package var maxUncommittedBytes = Limits.Raft.uncommittedBytes
    /// Append messages to one member that are not acknowledged yet.
    package var maxInflightMessages = Limits.Raft.inflightMessages
    /// A leader steps down if it does not hear from a quorum for an election timeout.
    package var checksQuorum = true
    /// A member asks the others whether it could win before it raises the term (thesis 9.6).
    package var preVotes = false
    package var writing = Writing.behind
    package var candidacy: Candidacy = .usual
    /// Draws the random part of the election timeout. The program seeds it.
    package var random: SeededRandom
    package var log = Log.silent

    package init(id: UInt64, random: SeededRandom) {
      self.id = id
      self.random = random
    }

    /// Describes an invalid setting in etcd's words. Nil if all are valid.
    package var problem: String? {
      if id == 0 { return "cannot use none as id" }
      if heartbeatTicks <= 0 { return "heartbeat tick must be greater than 0" }
      if electionTicks <= heartbeatTicks { return "election tick must be greater than heartbeat tick" }
      if maxInflightMessages <= 0 { return "max inflight messages must be greater than 0" }
      return nil
    }
  }
}

/// Why a message or proposal was refused. The texts are etcd's.
package enum RaftError: Error, Equatable, CustomStringConvertible {
  /// No leader, too much uncommitted, a transfer in progress, or no longer a member. The caller may retry.
  case proposalDropped
  /// A message that a member only sends to itself came from outside.
  case localMessage
  /// The sender is not a member, as far as this member can know.
  case unknownPeer
  /// No member sends such a message. See `RaftMessage.isValid`.
  case malformed
  /// The leader counts on entries that this member's log no longer holds.
  case logCutShort
  /// With this proposal the log could not be read back. See `Limits.Raft.entryBytes`.
  case entryTooLarge
  /// A message meant for another member.
  case notForMe
  /// More reads wait than `Limits.Raft.pendingReads`. The caller retries.
  case tooManyReads

  package var description: String {
    switch self {
    case .proposalDropped: "raft proposal dropped"
    case .localMessage: "raft: cannot step raft local message"
    case .unknownPeer: "raft: cannot step as peer not found"
    case .malformed: "raft: cannot step malformed message"
    case .logCutShort:
      "the leader counts on entries that are missing here: the log was damaged, cut short or lost"
    case .entryTooLarge: "raft: cannot propose an entry of more than \(Limits.Raft.entryBytes) bytes"
    case .notForMe: "raft: cannot step message meant for another member"
    case .tooManyReads: "raft: too many pending reads"
    }
  }
}
