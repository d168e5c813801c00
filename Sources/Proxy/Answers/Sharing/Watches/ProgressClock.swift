import EtcdBase
import EtcdForwarding
import EtcdWire

/// Ticks whenever a member sends a progress notification, so that a mirror keeps the members' `--watch-progress-notify-interval`.
///
/// No call reveals that setting. The clock is a watch that filters out all events, because only an idle watch gets notifications.
final class ProgressClock: SharedStream {
  private let key: Bytes
  private let onTick: () -> Void
  private var isRunning: Bool = false

  init(_ link: ClusterLink, key: Bytes, onTick: @escaping () -> Void) {
    (self.key, self.onTick) = (key, onTick)
    super.init(link, "/etcdserverpb.Watch/Watch", requiresLeader: false)
  }

  func start() {
    isRunning = true
    openStream()
  }

  func stop() {
    isRunning = false
    closeStream()
  }

  override var isNeeded: Bool { isRunning }

  override func opened() {
    let create = WatchCreateRequest(key: key, progressNotify: true, filters: [.noput, .nodelete])
    send(WatchRequest(requestUnion: .createRequest(create)))
  }

  override func received(_ message: ByteSpan) {
    guard let reply = try? WatchResponse(decoding: message) else { return }
    if reply.canceled {
      closeStream()
      openStreamLater()
    } else if !reply.created {
      onTick()
    }
  }

  override func lost(_ loss: Loss) { openStreamLater() }
}
