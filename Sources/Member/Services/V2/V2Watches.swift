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
  private var lastLine: (index: UInt64, action: V2Action, bytes: Bytes)?

  package init(_ server: any V2KeyServer) { self.server = server }

  private final class Watch {
    let call: V2Call
    /// Lines for which the client's connection has no space yet.
    var backlog: [Bytes] = []
    /// The watch ends when the backlog is sent.
    var isEnding = false
    init(_ call: V2Call) { self.call = call }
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
    for event in start.past { call.send(event.clientLine()) }
    guard let watcher = start.watcher else { return call.finish() }
    open[watcher] = Watch(call)
    call.exchange.noteKept(Limits.V2.watcherOverheadBytes + request.path.utf8.count)
    call.whenGone = { [unowned self] in
      open[watcher] = nil
      server.tree.removeWatcher(watcher)
    }
    call.whenDrained = { [unowned self] in
      if let watch = open[watcher] { sendBacklog(of: watch, watcher) }
    }
  }

  /// Ends the watch of this call without the events that it has not sent yet. The client watches again, and gets the error then.
  package func revoke(_ call: V2Call) {
    call.whenGone?()
    call.finish()
  }

  /// Sends the notices that the tree has gathered. Called at the end of each turn; very many take several turns.
  package func deliver() {
    guard server.tree.hasNotifications else { return }
    for notice in server.tree.nextNotifications(limit: Limits.V2.notificationsPerTurn) {
      if let watch = open[notice.watcher] { deliver(notice, to: watch) }
    }
    if server.tree.hasNotifications { server.loop.post {} }
  }

  private func deliver(_ notice: V2Notification, to watch: Watch) {
    if !notice.isMissed { watch.backlog.append(line(notice.event)) }
    if notice.isLast { watch.isEnding = true }
    if watch.backlog.count > Limits.V2.unreadEvents {
      // As when the tree drops a slow watcher: the client reads the backlog and watches again from the next index.
      server.tree.removeWatcher(notice.watcher)
      watch.isEnding = true
    }
    sendBacklog(of: watch, notice.watcher)
  }

  private func sendBacklog(of watch: Watch, _ watcher: Int) {
    var sent = 0
    while sent < watch.backlog.count, watch.call.exchange.canSend, !watch.call.isHeld {
      watch.call.send(watch.backlog[sent])
      sent += 1
    }
    watch.backlog.removeFirst(sent)
    guard watch.isEnding, watch.backlog.isEmpty else { return }
    open[watcher] = nil
    watch.call.finish()
  }

  private func line(_ event: V2Event) -> Bytes {
    if let lastLine, lastLine.index == event.index, lastLine.action == event.action { return lastLine.bytes }
    let bytes = event.clientLine()
    lastLine = (event.index, event.action, bytes)
    return bytes
  }
}
