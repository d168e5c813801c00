import EtcdBase
import EtcdRaft
import EtcdWire

/// Combines the proposals that a follower forwards at one time, so that the leader handles one message instead of many.
///
/// Leaders of every release, including Go etcd, append all entries of a proposal in order, or drop all of them. A membership change
/// stays in a message of its own, because a leader may delay that message (`Replica.mustWait`).
enum ProposalBatches {
  /// Returns the messages with consecutive proposals of one sender combined, up to `limitBytes` of entries. Proposals keep their
  /// order. They may move ahead of messages of other types, which do not depend on them.
  static func combine(_ messages: [RaftMessage], limitBytes: Int = Limits.Raft.messageBytes) -> [RaftMessage] {
    guard messages.count > 1, messages.count(where: { $0.type == .prop }) > 1 else { return messages }
    var combined: [RaftMessage] = []
    // The proposal in `combined` that may take further entries.
    var open: (place: Int, bytes: Int)?
    for message in messages {
      guard message.type == .prop else {
        combined.append(message)
        continue
      }
      let isNormal: Bool = message.entries.allSatisfy { $0.type == .normal }
      let bytes: Int = WireSize.messages(message.entries, tagSize: 1)
      if isNormal, let batch = open, batch.bytes + bytes <= limitBytes, combined[batch.place].to == message.to,
        combined[batch.place].from == message.from
      {
        combined[batch.place].entries.append(contentsOf: message.entries)
        open = (batch.place, batch.bytes + bytes)
      } else {
        open = isNormal ? (combined.count, bytes) : nil
        combined.append(message)
      }
    }
    return combined
  }
}
