import EtcdStateMachine
import EtcdWatchers

/// The state of a Watch call.
final class WatchStreamState {
  /// Its stream in the hub.
  let id: StreamID
  /// The user who created the newest watcher; nil if authentication was off for all of them.
  var user: Credential?
  /// What the user may do, as of the auth store's `generation`. All watchers but the unchecked ones are within it.
  var access: StandingAccess = .unrestricted
  var generation: UInt64 = 0
  /// The IDs of watchers that have not been checked since `access` changed.
  var unchecked: [Int64] = []

  init(_ id: StreamID) { self.id = id }
}
