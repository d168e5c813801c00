import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdStorage
import EtcdTransport
import EtcdWire

/// Receives the reply of a `StateSender`, and writes the store to a file.
final class StateDownload: PeerCallOwner {
  private let file: any DiskFile
  private var status: Int = 0
  /// The raft snapshot with its length, or the reason of a refusal.
  private var head: Bytes = []
  private var snapshot: RaftSnapshot?
  private var storeBytes: Int = 0
  private(set) var outcome: CallOutcome<RaftSnapshot>?

  init(into file: any DiskFile) { self.file = file }

  func peerCallBegan(_ call: PeerCall, status: Int, headers: HeaderList) { self.status = status }

  func peerCallBody(_ call: PeerCall, _ bytes: UnsafeRawBufferPointer) {
    if snapshot != nil { return write(bytes, call) }
    guard status == 200 else { return head += bytes.prefix(max(0, 256 - head.count)) }
    head += bytes
    guard let length: UInt64 = head.prefix(8).withUnsafeBytes(MetaKey.decode) else { return }
    guard length <= Limits.Peer.snapshotMessageBytes else {
      return end(call, .notUnderstood("its snapshot is too long"))
    }
    let end: Int = 8 + Int(length)
    guard head.count >= end else { return }
    snapshot = try? RaftSnapshot(decoding: head[8..<end])
    guard snapshot != nil else { return self.end(call, .notUnderstood("its snapshot cannot be read")) }
    head[end...].withUnsafeBytes { write($0, call) }
  }

  private func write(_ bytes: UnsafeRawBufferPointer, _ call: PeerCall) {
    do throws(DiskError) { try file.write(bytes, at: storeBytes) } catch {
      return end(call, .noAnswer("\(error)"))
    }
    storeBytes += bytes.count
  }

  private func end(_ call: PeerCall, _ outcome: CallOutcome<RaftSnapshot>) {
    self.outcome = outcome
    call.cancel()
  }

  func peerCallEnded(_ call: PeerCall, failure: String?) {
    outcome = failure.map { .noAnswer($0) } ?? CallOutcome(status: status, body: head).read { _ in snapshot }
  }
}
