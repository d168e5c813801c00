import EtcdBase
import EtcdWire

/// On a witness: keeps the rule of `Node+Witness` for a leader that does not know it, such as one of Go's.
///
/// An append waits until the leader has committed its entries. If it waits for an election timeout, the leader needs the witness, and appends
/// pass at once. From time to time they wait briefly again, which shows whether the other members are back. To Raft this is a slow network.
package struct DelayedAppends {
  private let electionTicks: Int
  /// Oldest first, with the tick at which each came.
  private var waiting: [(message: RaftMessage, since: Int)] = []
  private var term: UInt64 = 0
  /// The leader's commit index.
  private var committed: UInt64 = 0
  /// The last entry that passed before it was committed, while the leader needs the witness. Otherwise nil.
  private var passed: UInt64?
  private var passesUntil: Int = 0
  private var ticks: Int = 0

  package init(electionTicks: Int) { self.electionTicks = electionTicks }

  /// The leader of this term commits with the witness, as far as the witness knows.
  package func isNeeded(in term: UInt64) -> Bool { passed != nil && term == self.term }

  /// Keeps an append for later. False if it may be handled now.
  package mutating func delay(_ message: RaftMessage) -> Bool {
    if message.term < term { return false }
    if message.term > term { (term, waiting, committed, passed, passesUntil) = (message.term, [], 0, nil, 0) }
    committed = max(committed, message.commit)
    // The leader has committed without the witness.
    if let last: UInt64 = passed, committed > last { (passed, passesUntil) = (nil, 0) }
    if ticks < passesUntil {
      passed = max(passed ?? 0, message.lastIndex)
      return false
    }
    // The leader repeats what is dropped here.
    if waiting.count < Limits.Witness.delayedAppends { waiting.append((message, ticks)) }
    return true
  }

  /// Returns the appends that have waited long enough. Once a tick is enough for the committed ones, and they share one sync.
  ///
  /// - Parameter hearsLeader: only a leader that still runs can need the witness. The last entries of a lost one may have reached no other
  ///   member, and with them the witness would vote for nobody.
  package mutating func tick(hearsLeader: Bool = true) -> [RaftMessage] {
    ticks += 1
    var count: Int = waiting.prefix { $0.message.lastIndex <= committed }.count
    let patience: Int = passed == nil ? electionTicks : Limits.Witness.trialTicks
    if hearsLeader, count < waiting.count, ticks - waiting[count].since >= patience {
      count = waiting.count
      passed = waiting.reduce(passed ?? 0) { max($0, $1.message.lastIndex) }
      passesUntil = ticks + Limits.Witness.electionsBetweenTrials * electionTicks
    }
    defer { waiting.removeFirst(count) }
    return waiting[..<count].map(\.message)
  }
}

extension RaftMessage {
  fileprivate var lastIndex: UInt64 { entries.last?.index ?? index }
}
