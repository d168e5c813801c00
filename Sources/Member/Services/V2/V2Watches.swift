import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdV2Tree
import EtcdWire

/// Long polls and streams of `/v2/keys?wait=true`. The tree decides which watchers get an event; this type sends it.
/// As etcd 3.4: v2http/client.go, handleKeyWatch.
package final class V2Watches {
  private unowned let server: any V2KeyServer
  /// By the tree's number of the watcher.
  private var open: [Int: Watch] = [:]
  /// The newest encoded event: many watchers are sent the same one.
  private var lastLine: (event: V2Event, bytes: Bytes)?
  private lazy var delivery: DeferredWork = DeferredWork(server.loop) { [unowned self] in step() }

  package init(_ server: any V2KeyServer) { self.server = server }

  private final class Watch {
    let call: V2Call
    /// Lines for which the client's connection has no space yet.
    var backlog: [Bytes] = []
    /// The tree's number. Nil once the tree has no watcher for it: the watch then ends when the backlog is sent.
    var watcher: Int?

    init(_ call: V2Call, watcher: Int) {
      self.call = call
      self.watcher = watcher
    }
  }

  func begin(_ request: V2Request, _ call: V2Call) {
    server.metrics.watches += 1
    let start: V2WatchStart
    do throws(V2Error) {
      if server.tree.watcherCount >= Limits.V2.watchers {
        throw V2Error(.raftInternal, cause: "etcdserver: there are \(Limits.V2.watchers) watchers already")
      }
      start = try server.tree.watch(
        request.path, recursive: request.recursive, stream: request.stream, since: request.since,
        skipsHidden: call.caller == .guest)
    } catch { return call.fail(error.forClient) }
    call.begin(server.headers(index: start.startIndex))
    for event in start.past { call.send(line(event)) }
    guard let watcher = start.watcher else { return call.finish() }
    let watch: Watch = Watch(call, watcher: watcher)
    open[watcher] = watch
    call.exchange.noteKept(Limits.V2.watcherOverheadBytes + request.path.utf8.count)
    call.whenGone = { [unowned self] in removeWatcher(of: watch) }
    call.whenDrained = { [unowned self] in sendBacklog(of: watch) }
  }

  private func removeWatcher(of watch: Watch) {
    guard let watcher: Int = watch.watcher.take() else { return }
    open[watcher] = nil
    server.tree.removeWatcher(watcher)
  }

  /// Ends the watch of this call without the events that it has not sent yet. The client watches again, and gets the error then.
  package func revoke(_ call: V2Call) {
    call.whenGone?()
    call.finish()
  }

  /// Sends the first events that the tree has gathered, and the others as deferred work. Called at the end of each turn.
  package func deliver() {
    // Ending streams does not relieve watchers that are visited in vain, so the writers have to wait.
    while server.tree.isOverrun { _ = step() }
    if server.tree.hasNotifications, step() { delivery.wake() }
  }

  private func step() -> Bool {
    var sentBytes: Int = 0
    for _ in 0..<Limits.V2.stepWatchers where sentBytes < Limits.V2.stepBytes && server.tree.hasNotifications {
      // One at a time: the end of a watch may begin another one, which gets a number that has become free.
      for notice in server.tree.nextNotifications(limit: 1) { sentBytes += deliver(notice) }
    }
    return server.tree.hasNotifications
  }

  /// Returns the size of the event.
  private func deliver(_ notice: V2Notification) -> Int {
    guard let watch: Watch = open[notice.watcher] else { return 0 }
    if notice.isLast {
      open[notice.watcher] = nil
      watch.watcher = nil
    }
    server.review(watch: watch.call)
    if watch.call.isOver { return 0 }
    let bytes: Bytes = notice.isMissed ? [] : line(notice.event)
    if !notice.isMissed { watch.backlog.append(bytes) }
    // As etcd 3.4: v2store/watcher.go, notify. The client reads the backlog and watches again from the next index.
    if watch.backlog.count > Limits.V2.unreadEvents { removeWatcher(of: watch) }
    sendBacklog(of: watch)
    return bytes.count
  }

  private func sendBacklog(of watch: Watch) {
    var sent = 0
    while sent < watch.backlog.count, watch.call.exchange.canSend, !watch.call.isHeld {
      watch.call.send(watch.backlog[sent])
      sent += 1
    }
    watch.backlog.removeFirst(sent)
    if watch.watcher == nil, watch.backlog.isEmpty { watch.call.finish() }
  }

  private func line(_ event: V2Event) -> Bytes {
    if let lastLine, lastLine.event.index == event.index, lastLine.event == event { return lastLine.bytes }
    let bytes = event.clientLine()
    lastLine = (event, bytes)
    return bytes
  }
}
