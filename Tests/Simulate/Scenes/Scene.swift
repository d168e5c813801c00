import EtcdBase
import EtcdPlatform

/// A sequence of events that random faults hardly ever produce, and that one kind of bug needs to show.
enum Scene: CaseIterable {
  /// Figure 8 of the Raft paper: an entry of an old term reaches a majority, its leader is lost, and a member without the entry is elected.
  case oldTerm
  /// A leader that was cut off returns with a tail that is longer than the snapshot it gets, and contradicts it.
  case longTail
  /// A leader loses power in the middle of a large write, and then crashes repeatedly during small writes over the remains.
  case tornWrite
  /// A leader is paused while another one is elected and writes. When it continues, reads are the first thing that it finds.
  case frozenLeader
  /// The leader is cut off while a follower waits for its read index. The next leader must be asked at once.
  case lostReadIndex
  /// One of two members is removed. The other one loses power as soon as that member knows it.
  case lastVoter
  /// A member loses power when it has saved a snapshot and deleted the WAL before it.
  case savedSnapshot
  /// A leader with a slow disk loses power while its last entry is durable at only one follower. The others elect the next leader.
  case slowLeaderDisk
  /// One of the two data members beside a witness is lost while both are caught up. The other one must lead.
  case lostMachine
  /// The same, after the leader has relied on the witness and the other member has caught up again.
  case returningMember
  /// The leader commits with the witness, and is lost. The other data member lacks those entries, and asks the witness for its vote.
  case staleMember
  /// The witness loses power while it writes an entry for which the leader needs it.
  case slowWitnessDisk
  /// One member has a role that no entry has made. It must notice that at the next compactions, and fetch the state of the majority.
  case oddMember
  /// A member loses its WAL, and reaches only a peer that lacks entries which it has acknowledged.
  case lostLog
  /// The disk of one member hangs. Writes must resume soon, and a lease that is renewed must not expire.
  case hangingDisk, hangingDiskBesideWitness
  /// The leader's disk hangs for longer than a lease lives. The others are short of space, so they replicate but do not take over.
  case hangingDiskWithoutSuccessor

  /// A mirror misses a compaction and must load a new copy, while one member is seconds behind the others.
  case outdatedMirror
  /// The leader's streams for entries are half-open, and its followers cannot connect to it to replace them.
  case deadStreams
  /// A member reports protocol level 4, and must get no entries. It is then upgraded, and finds that level in `member/releases`.
  case oldRelease

  /// The scene is the only fault.
  func arrange(_ plan: inout Plan) {
    let hasGoMembers = chance.oneIn(3)
    plan.simplify()
    plan.leaseClients = 0
    plan.lockClients = 0
    plan.v2Clients = 0
    switch self {
    case .oldTerm:
      plan.knobs[.raftMessageBytes] = 1
      plan.keyClients = 0
    case .longTail:
      plan.memberOptions["snapshot-count"] = "20"
      plan.memberOptions["snapshot-catchup-entries"] = "1"
    case .tornWrite: plan.knobs[.walSegmentBytes] = 256 << 10
    case .frozenLeader: plan.clientPause = .milliseconds(30)
    case .lastVoter:
      plan.memberCount = 2
      plan.keyClients = 0
      plan.changesMembers = true
    case .savedSnapshot:
      plan.memberOptions["snapshot-count"] = "20"
      plan.memberOptions["max-wals"] = "1"
      plan.memberOptions["max-snapshots"] = "1"
      plan.knobs[.walSegmentBytes] = 4 << 10
      plan.keyClients = 0
    case .lostMachine, .returningMember, .staleMember, .slowWitnessDisk:
      plan.hasWitness = true
      plan.hasGoMembers = hasGoMembers
    case .hangingDiskBesideWitness: plan.hasWitness = true
    case .outdatedMirror:
      plan.proxyCount = 1
      plan.mirrorsAll = true
    case .lostReadIndex, .slowLeaderDisk, .oddMember, .lostLog, .hangingDisk, .hangingDiskWithoutSuccessor,
      .deadStreams, .oldRelease:
      break
    }
  }
}
