import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdV2Tree
import EtcdWire

/// What `/v2/keys` needs of its server. A member serves its own tree, a proxy a copy.
package protocol V2KeyServer: AnyObject {
  var loop: EventLoop { get }
  var tree: V2Store { get }
  var clusterID: ClusterID { get }
  /// The newest committed entry and its term, for the header of replies.
  var raftPosition: (index: UInt64, term: UInt64) { get }
  var metrics: V2Metrics { get set }

  /// Decides whether a request may be served. Calls `done` with false if the caller lacks the right to the key. Does not call it
  /// if the request gets its reply elsewhere.
  func admit(_ request: V2Request, toKey key: String, _ call: V2Call, _ done: @escaping (Bool) -> Void)
  /// Executes a request and calls `done` once. Calls `isLarge` instead if it reads a very large directory.
  func execute(
    _ request: V2Request, isLarge: (() -> Void)?, _ done: @escaping (Result<V2Event, V2Error>) -> Void)
  /// Replies with a very large directory.
  func readLarge(_ request: V2Request, _ call: V2Call, began: Instant)
}

extension V2KeyServer {
  /// Reads the tree as it is now. For `execute`.
  package func read(
    _ request: V2Request, isLarge: (() -> Void)?, _ done: (Result<V2Event, V2Error>) -> Void
  ) {
    tree.unixNow = loop.wallNanoseconds
    do throws(V2Error) {
      let limit = isLarge == nil ? Int.max : tree.listedNodes
      guard let event = try tree.get(request.path, recursive: request.recursive, nodeLimit: limit) else {
        isLarge?()
        return
      }
      done(.success(event))
    } catch { done(.failure(error)) }
  }

  /// The header fields of a reply from the tree.
  package func headers(index: UInt64) -> HeaderList {
    let raft = raftPosition
    return [
      "content-type": "application/json", "x-etcd-index": String(index),
      "x-raft-index": String(raft.index), "x-raft-term": String(raft.term),
    ]
  }
}
