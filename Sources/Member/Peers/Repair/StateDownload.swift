import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdStorage
import EtcdTransport
import EtcdWire

/// Receives the reply of a `StateSender`, and writes the store to a file, which is durable when the outcome is `answered`.
package final class StateDownload: PeerCallOwner {
  private let path: String
  private let disk: any Disk
  private let files: ReceivingFiles
  private let keepsStore: Bool
  /// Called with the size of each piece of the state that arrives.
  package var onProgress: (_ bytes: Int) -> Void = { _ in }
  private var status: Int = 0
  /// True if the store comes as a store stream, which is verified as it is written. Otherwise it is a bbolt image.
  package private(set) var isStream: Bool = false
  /// The beginning of the raft snapshot or of a part, with its length. Or the reason of a refusal.
  private var unread: Bytes = []
  private var snapshot: RaftSnapshot?
  private var store: (any IncomingStore)?
  private var isStoreComplete: Bool = false
  private var image: (file: any DiskFile, bytes: Int)?
  private(set) var outcome: CallOutcome<RaftSnapshot>?

  private struct TooLong: Error {}

  /// - Parameter keepsStore: false on a witness, which removes the file afterwards.
  package init(to path: String, _ disk: any Disk, _ files: ReceivingFiles, keepsStore: Bool) {
    (self.path, self.disk, self.files, self.keepsStore) = (path, disk, files, keepsStore)
  }

  deinit { close() }

  var acceptedType: String { keepsStore ? StateRequest.streamType : "application/octet-stream" }

  /// An incomplete store stream is removed.
  package func close() {
    image.take()?.file.close()
    store = nil
  }

  package func peerCallBegan(_ call: PeerCall, status: Int, headers: HeaderList) {
    (self.status, isStream) = (status, headers["content-type"] == StateRequest.streamType)
  }

  package func peerCallBody(_ call: PeerCall, _ bytes: UnsafeRawBufferPointer) {
    guard status == 200 else { return unread += bytes.prefix(max(0, 256 - unread.count)) }
    onProgress(bytes.count)
    do {
      if image != nil { return try write(bytes) }
      unread += bytes
      while image == nil, outcome == nil, let message: Bytes = try nextMessage() { try receive(message, call) }
    } catch is TooLong {
      end(call, .notUnderstood("its snapshot is too long"))
    } catch { end(call, .noAnswer("\(error)")) }
  }

  /// Nil until the next message is complete.
  private func nextMessage() throws(TooLong) -> Bytes? {
    guard let length: UInt64 = unread.prefix(8).withUnsafeBytes(MetaKey.decode) else { return nil }
    guard length <= Limits.Peer.snapshotMessageBytes else { throw TooLong() }
    let end: Int = 8 + Int(length)
    guard unread.count >= end else { return nil }
    defer { unread.removeFirst(end) }
    return Bytes(unread[8..<end])
  }

  private func receive(_ message: Bytes, _ call: PeerCall) throws {
    if let store { return isStoreComplete = try store.add(message) }
    guard let snapshot: RaftSnapshot = try? RaftSnapshot(decoding: message) else {
      return end(call, .notUnderstood("its snapshot cannot be read"))
    }
    self.snapshot = snapshot
    guard isStream else {
      image = (try disk.open(path, .create), 0)
      try image?.file.truncate(to: 0)
      return try exchange(&unread, with: []).withUnsafeBytes(write)
    }
    store = try files.engine.receive(
      at: path, finalPath: files.snapshots.databasePath(index: snapshot.metadata.index), sentWith: snapshot,
      unsafeNoSync: false)
  }

  private func write(_ bytes: UnsafeRawBufferPointer) throws {
    try image?.file.write(bytes, at: image?.bytes ?? 0)
    image?.bytes += bytes.count
  }

  private func end(_ call: PeerCall, _ outcome: CallOutcome<RaftSnapshot>) {
    self.outcome = outcome
    call.cancel()
  }

  package func peerCallEnded(_ call: PeerCall, failure: String?) {
    if let failure { return outcome = .noAnswer(failure) }
    if store != nil, !isStoreComplete { return outcome = .noAnswer("its store is incomplete") }
    do throws(DiskError) { try image?.file.sync() } catch { return outcome = .noAnswer("\(error)") }
    outcome = CallOutcome(status: status, body: unread).read { _ in snapshot }
  }
}
