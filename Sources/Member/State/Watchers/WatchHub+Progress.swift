import EtcdBase

extension WatchHub {
  struct ProgressState {
    let interval: TimeSpan
    /// No stream's interval ends before this time.
    var earliest: Instant = Instant(nanoseconds: .max)
    /// Streams whose last watcher caught up while a progress reply is due.
    var settled: [Int] = []
    /// Streams whose interval has ended, in that order.
    var due: ArraySlice<Int> = []
    /// The stream that is being notified, and the slots of its remaining watchers. A slot may have been reused since.
    var current: (stream: Int, rest: Dictionary<Int64, Int32>.Values.Iterator)?

    var hasWork: Bool { !settled.isEmpty || !due.isEmpty || current != nil }
  }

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

  /// Sends progress to watchers that want it and got nothing for an interval. Call it with every tick. If they are too many for one step,
  /// `catchUp` continues.
  package func tick(now: Instant, into output: inout WatchOutput) {
    guard now >= progress.earliest else { return }
    progress.earliest = Instant(nanoseconds: .max)
    for stream in streams.indices where streams[stream].progressWatchers > 0 {
      if streams[stream].progressDue <= now {
        queueProgress(stream)
        // From the time that was due: counted from now, each interval would be rounded up to whole ticks.
        streams[stream].progressDue = nextProgress(
          after: max(streams[stream].progressDue, now - progress.interval))
      }
      progress.earliest = min(progress.earliest, streams[stream].progressDue)
    }
    reportProgress(into: &output)
  }

  /// Ends the stream's progress interval now, for an owner that follows the clock of another server.
  package func notifyProgress(on stream: StreamID, now: Instant, into output: inout WatchOutput) {
    queueProgress(stream.index)
    streams[stream.index].progressDue = nextProgress(after: now + progress.interval)
    reportProgress(into: &output)
  }

  private func queueProgress(_ stream: Int) {
    if !exchange(&streams[stream].isProgressQueued, with: true) { progress.due.append(stream) }
  }

  func settleProgress(into output: inout WatchOutput) {
    while let stream = progress.settled.popLast() {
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
    output.deliveries.append(notification(stream, watchID: -1, options: []))
  }

  /// One step of the periodic notifications.
  func reportProgress(into output: inout WatchOutput) {
    for _ in 0..<slice.watchers {
      if let stream: Int = progress.current?.stream, let watcher: Int32 = progress.current?.rest.next() {
        reportProgress(to: watcher, of: stream, into: &output)
        continue
      }
      progress.current = nil
      guard let stream: Int = progress.due.popFirst() else { return }
      if streams.contains(stream), exchange(&streams[stream].isProgressQueued, with: false) {
        progress.current = (stream, streams[stream].watchers.values.makeIterator())
      }
    }
  }

  /// A paused stream is skipped: it is receiving events.
  private func reportProgress(to watcher: Int32, of stream: Int, into output: inout WatchOutput) {
    let it: Watcher = watchers[Int(watcher)]
    guard it.entry >= 0, it.stream == stream, it.options.contains(.progressNotify), !streams[stream].isPaused
    else { return }
    if it.isQuiet, it.state == .synced, it.nextRevision <= revision + 1 {
      output.deliveries.append(notification(stream, watchID: it.watchID, options: it.options))
    }
    watchers[Int(watcher)].isQuiet = true
  }

  private func notification(_ stream: Int, watchID: Int64, options: WatchOptions) -> WatchDelivery {
    WatchDelivery(
      stream: StreamID(stream), watchID: watchID, revision: revision, kind: .progress, options: options,
      picks: 0..<0)
  }

  /// The interval and up to a tenth more, so that streams opened together do not report together.
  func nextProgress(after now: Instant) -> Instant {
    let jitter = random.below(max(1, Int(progress.interval.nanoseconds / 10)))
    return now + (progress.interval + TimeSpan(nanoseconds: Int64(jitter)))
  }
}
