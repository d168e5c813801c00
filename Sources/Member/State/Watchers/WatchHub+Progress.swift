import EtcdBase

extension WatchHub {
  /// A client requested the progress of its stream. If all its watchers are synced, the reply (watch id -1) comes at
  /// once. Otherwise it comes as soon as they are, so that it never overtakes events. As etcd 3.4.25, which drops it
  /// in the second case. A stream without watchers has no progress: as etcd 3.5.
  package func requestProgress(on stream: StreamID, into output: inout WatchOutput) {
    if streams[stream.index].behind > 0 {
      streams[stream.index].owesProgress = true
    } else {
      replyProgress(stream.index, into: &output)
    }
  }

  /// Sends progress to watchers that want it and got nothing for an interval. Call it with every tick.
  package func tick(now: Instant, into output: inout WatchOutput) {
    guard now >= earliestProgress else { return }
    earliestProgress = Instant(nanoseconds: .max)
    for stream in streams.indices where streams[stream].progressWatchers > 0 {
      if streams[stream].progressDue <= now {
        // Very many watchers take turns.
        let parts: Int = 1 + streams[stream].progressWatchers / slice.progress
        streams[stream].progressRound += 1
        reportProgress(stream, parts: parts, into: &output)
        // From the time that was due: counted from now, each interval would be rounded up to whole ticks.
        streams[stream].progressDue = nextProgress(
          after: max(streams[stream].progressDue, now - progressInterval), parts: parts)
      }
      earliestProgress = min(earliestProgress, streams[stream].progressDue)
    }
  }

  /// Ends the stream's progress interval now, for an owner that follows the clock of another server.
  package func notifyProgress(on stream: StreamID, now: Instant, into output: inout WatchOutput) {
    reportProgress(stream.index, parts: 1, into: &output)
    streams[stream.index].progressDue = nextProgress(after: now + progressInterval)
  }

  func settleProgress(into output: inout WatchOutput) {
    while let stream = settled.popLast() {
      guard streams.contains(stream), streams[stream].owesProgress, streams[stream].behind == 0 else {
        continue
      }
      replyProgress(stream, into: &output)
    }
  }

  private func replyProgress(_ stream: Int, into output: inout WatchOutput) {
    streams[stream].owesProgress = false
    if streams[stream].watchers.isEmpty { return }
    // As etcd 3.4.38: a watcher of a future revision has no progress yet, and the reply speaks for all.
    let isWaiting: (Int32) -> Bool = { self.watchers[Int($0)].nextRevision > self.revision + 1 }
    if streams[stream].latestStart > revision + 1, streams[stream].watchers.values.contains(where: isWaiting) {
      return
    }
    output.deliveries.append(progress(stream, watchID: -1, options: []))
  }

  /// A paused stream is skipped: it is receiving events.
  private func reportProgress(_ stream: Int, parts: Int, into output: inout WatchOutput) {
    guard !streams[stream].isPaused else { return }
    let part: Int = streams[stream].progressRound % parts
    for watcher in streams[stream].watchers.values where Int(watcher) % parts == part {
      let it = watchers[Int(watcher)]
      guard it.options.contains(.progressNotify) else { continue }
      if it.isQuiet, it.state == .synced, it.nextRevision <= revision + 1 {
        output.deliveries.append(progress(stream, watchID: it.watchID, options: it.options))
      }
      watchers[Int(watcher)].isQuiet = true
    }
  }

  private func progress(_ stream: Int, watchID: Int64, options: WatchOptions) -> WatchDelivery {
    WatchDelivery(
      stream: StreamID(stream), watchID: watchID, revision: revision, kind: .progress, options: options,
      picks: 0..<0)
  }

  /// The interval and up to a tenth more, so that streams opened together do not report together.
  func nextProgress(after now: Instant, parts: Int = 1) -> Instant {
    let jitter = random.below(max(1, Int(progressInterval.nanoseconds / 10)))
    return now
      + TimeSpan(
        nanoseconds: (progressInterval + TimeSpan(nanoseconds: Int64(jitter))).nanoseconds / Int64(parts))
  }
}
