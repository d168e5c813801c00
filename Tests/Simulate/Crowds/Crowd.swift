import EtcdBase

/// Clients that have one connection each to the same server, and ask for the same keys at the same time.
final class Crowd {
  /// The user, and the role, that may read the keys.
  static let reader: String = "reader"
  /// It may read nothing.
  static let stranger: String = "stranger"
  /// It loses its role once the crowd has gathered.
  static let leavingUser: String = "leaving"
  /// For the clients to connect, and to begin their waits and watches.
  static let gatheringTime: TimeSpan = .seconds(2)
  /// Several times what a slow server needs for the whole crowd.
  static let patience: TimeSpan = .seconds(60)

  let host: ServerHost
  let size: Int
  let writeTime: TimeSpan
  /// When the requests and the writes begin. A mirror's cached permissions have expired by then.
  let start: Instant = now + gatheringTime + .seconds(2)
  /// The clients that still wait for responses. Keys change until none is left.
  var readerCount: Int = 0
  /// The watchers that still wait for events.
  var watcherCount: Int = 0
  /// Nil while keys change.
  var lastRevision: Int64?

  init(at host: ServerHost, size: Int, writeTime: TimeSpan) {
    self.host = host
    self.size = size
    self.writeTime = writeTime
  }

  var isSlow: Bool { writeTime > .zero }
  var isOver: Bool { lastRevision != nil && watcherCount == 0 }
}
