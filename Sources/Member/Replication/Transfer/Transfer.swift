import EtcdBase

// Transfer: moves a store from one member to another, for a follower that lags too far or for a member that repairs itself.
//
// Every transfer leads from an `OutgoingStore`, which encodes and paces, to an `IncomingStore`, which checks the disk space, verifies, and
// reports progress. A leader pushes (`StorePush` to `PushReceiver`). A member under repair serves no peers, so it pulls (`StorePull` from
// `StoreOffer`). Both make their requests with a `TransferCall`, which times out only on a lack of progress.
//
// Fault model: a link may be slow, break, or stay open and silent. Either disk may stall, the sender's may be damaged, and the receiver's may
// be full. Either process may crash at any step.
//
// Invariants:
//
// 1. Raft or a repair learns of a store only when it is verified, durable and in the engine's format. Installing it is a rename.
// 2. A failed transfer leaves no file, and never changes the member's own store.
// 3. A transfer leaves the disk's reserve to the WAL.

/// The form in which a store crosses the network.
package enum StoreEncoding: Sendable {
  /// A bbolt file in one request or reply, for Go etcd and witnesses. It cannot be resumed.
  case image
  /// The parts of a store stream, one for each request: see `StoreStreamWriter`.
  case stream
}

/// The paths and headers of a transfer.
///
/// A stream is pushed with one POST for each part. Part 0 is Raft's message, and each further part follows a 204. A part may arrive twice, so
/// the sender repeats one whose connection has failed. The reply to the last part comes when the store is durable.
///
/// A pull names the part that it wants in the same way, and part 0 is the Raft snapshot.
package enum TransferProtocol {
  package static let imagePath: String = "/raft/snapshot"
  package static let partPath: String = "/raft/snapshot/part"
  static let streamType: String = "application/vnd.etcd.store-stream"
  static let binaryType: String = "application/octet-stream"
  /// The same for all parts of one transfer.
  static let idHeader: String = "x-transfer-id"
  static let numberHeader: String = "x-transfer-part"
  /// The approximate size of the store, so that a receiver without space can refuse it at once.
  static let sizeHeader: String = "x-store-bytes"
  /// The status of that refusal: Insufficient Storage.
  static let noSpace: Int = 507
}
