import EtcdBackend
import EtcdMVCC
import EtcdWire

/// What the owner of a `Mirror` has to do.
package enum MirrorEffect {
  /// Create an empty store for a new copy, then call `backendReady` or `backendFailed`.
  case openBackend
  /// The mirror no longer uses this store: close and delete it. `keys` may hold millions of keys. Let go of it on another
  /// thread. With `setsAside`, the cluster may have lost those keys, so save them first.
  case discard(any Backend, keys: Store? = nil, setsAside: Bool = false)
  /// Send the range to any member, then call `receive(_:for:)` with the reply or `callFailed`. The request has a time limit of
  /// `Limits.Client`.
  case fetchPage(RangeRequest, number: UInt64)
  /// The same with a linearizable range that costs a member little. Better not at the member that failed last.
  case confirm(RangeRequest, number: UInt64)
  /// Open a watch stream at any member, with a watcher for each request in this order. Pass its replies to `receive(_:from:)`
  /// and its end to `watchEnded`. Better not at the member whose stream ended last.
  case openWatch([WatchCreateRequest], stream: UInt64)
  case closeWatch(stream: UInt64)
  /// Send a progress request on the stream.
  case requestProgress(stream: UInt64)
  /// End all watch streams that `hub` serves, with the status *unavailable*: clients then continue at their next revision.
  case endWatchers(because: String)
  /// The cluster has another history than the copy, which the mirror has dropped. Cancel all watchers of `hub`, because they cannot
  /// continue, and drop whatever else is remembered of the cluster.
  case historyChanged(because: String)
  /// No watch gets past this revision, so the mirror loads a new copy. Log it.
  case skipsChanges(after: Int64)
  /// The mirrored keys need more than `maxBytes`. Pass everything on from now on.
  case stopped(usedBytes: Int64)
}
