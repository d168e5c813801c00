import EtcdBase
import EtcdHTTP
import EtcdMVCC

/// A hash from another member's reply.
package struct PeerHash {
  package var hash: UInt32
  package var compactRevision: Int64
  /// The revision that was hashed. 0 where the member does not tell it.
  package var revision: Int64
  /// The member's revision when it replied.
  package var currentRevision: Int64

  /// The request for the hash at a revision.
  package static func page(revision: Int64, timeout: TimeSpan) -> PeerPage {
    PeerPage("/members/hashkv", body: .bytes("{\"revision\":\(revision)}".bytes), timeout: timeout)
  }

  /// Nil if the reply has no hash.
  package init?(_ body: Bytes) {
    guard let json = try? JSONValue(parsing: body),
      let hash = json["hash"]?.uint64.flatMap({ UInt32(exactly: $0) })
    else { return nil }
    self.hash = hash
    compactRevision = json["compact_revision"]?.int64 ?? 0
    revision = json["hash_revision"]?.int64 ?? 0
    currentRevision = json["header"]?["revision"]?.int64 ?? 0
  }

  /// Only hashes with the same compact revision can be compared.
  package func differs(from own: KVHash) -> Bool { compactRevision == own.compactRevision && hash != own.hash }
}
