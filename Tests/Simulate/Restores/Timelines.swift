import EtcdBase
import EtcdRecovery
import EtcdReplica

/// The timelines of a run with restores, and the writes that each has acknowledged.
final class Timelines {
  struct Timeline {
    let history: History
    /// When a member was first seen to lead it.
    let began: Instant
    var acknowledged: [Int64] = []
    /// The highest revision that a plan has shown as given up.
    var givenUp: Int64 = 0
    /// A volume was lost, so no plan and no copy may show its last writes.
    var hasLostVolume: Bool = false
  }

  /// In the order in which they began.
  private(set) var all: [Timeline] = []
  /// A command has been forced, so the manual no longer excludes a second cluster.
  var isForced: Bool = false

  func observe(_ replica: Replica) {
    guard replica.isLeader, let history = replica.history.current, place(of: history.name) == nil else {
      return
    }
    say("the timeline \(history.name) begins at revision \(history.firstRevision)")
    counts.add("timelines")
    all.append(Timeline(history: history, began: now))
  }

  func acknowledged(_ revision: Int64, in history: History, sentAt: Instant) {
    guard let place = place(of: history.name), let last = all.last else { return }
    counts.add("checked writes")
    expect(
      isForced || place == all.count - 1 || sentAt < all[place + 1].began,
      "\(history.name) acknowledges revision \(revision) while \(last.history.name) is running:\n\(world.summary)"
    )
    all[place].acknowledged.append(revision)
  }

  func noteGivenUp(through revision: Int64, in name: String) {
    if let place = place(of: name) { all[place].givenUp = max(all[place].givenUp, revision) }
  }

  func noteLostVolume() { for place in all.indices { all[place].hasLostVolume = true } }

  /// Each acknowledged write must have been taken over by a later timeline, given up in a plan, or reported by the doctor.
  func checkLosses(beside final: History, reported: [ClosedRange<Int64>]) {
    for timeline in all where timeline.history.name != final.name && !timeline.hasLostVolume {
      let kept = all.compactMap { $0.history.branchPoint(from: timeline.history.timeline) }.max() ?? 0
      let lost = timeline.acknowledged.filter { $0 > max(kept, timeline.givenUp) }
      counts.add("reported lost writes", lost.count)
      let hidden = lost.filter { revision in !reported.contains { $0.contains(revision) } }
      expect(
        hidden.isEmpty,
        "no plan and no finding covers the lost revisions \(hidden) of \(timeline.history.name), only \(reported)"
      )
    }
  }

  private func place(of name: String) -> Int? { all.firstIndex { $0.history.name == name } }
}
