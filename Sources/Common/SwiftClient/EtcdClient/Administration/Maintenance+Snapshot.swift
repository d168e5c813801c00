import Crypto
import GRPCCore

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

extension Etcd.Maintenance {
  /// Downloads a snapshot of a member's store, in the format of `etcdctl snapshot save`.
  ///
  /// The snapshot has that member's state, which lacks acknowledged writes if the member lags or is cut off from the cluster. For backups,
  /// prefer `etcdctl snapshot save`, which fails in that case.
  ///
  /// The timeout applies only until the first chunk. The checksum is verified at the end, so the data is a usable snapshot only if the
  /// iteration finishes without an error.
  public func snapshot(of endpoint: String) -> some AsyncSequence<Etcd.Bytes, any Error> & Sendable {
    let rpc = RPC<Etcdserverpb_SnapshotRequest, Etcdserverpb_SnapshotResponse>(
      "Maintenance", "Snapshot", .repeatable, requiresLeader: false, type: .serverStreaming)
    return Feed<Etcd.Bytes> { [etcd] send in
      try await etcd.caller.perform(rpc, Etcdserverpb_SnapshotRequest(), at: endpoint, timeout: etcd.timeout) {
        responses in
        var hash = SHA256()
        // The last bytes of the stream are the hash of all that precede them.
        var tail = Data()
        while let chunk = try await responses.next()?.blob {
          try responses.establish()
          tail += chunk
          hash.update(data: tail.dropLast(SHA256.byteCount))
          tail = Data(tail.suffix(SHA256.byteCount))
          await send([Etcd.Bytes(chunk)])
        }
        guard hash.finalize().elementsEqual(tail) else {
          throw Failure(.final, .invalidData, "the snapshot does not match its checksum")
        }
      }
    }
  }
}
