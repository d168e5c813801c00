import EtcdBase
import EtcdHTTP
import EtcdTLS
import EtcdWire

/// The result of a `KeyQuery`: one key, none, or a page of a list.
struct KeyPage {
  private(set) var revision: Int64
  private(set) var hasMore: Bool = false
  private(set) var byteCount: Int = 0
  private var pairs: [KeyValue] = []

  /// - Parameter revision: 0 to take that of the reply.
  init(revision: Int64) { self.revision = revision }

  var isEmpty: Bool { pairs.isEmpty }

  /// Adds a piece of the reply. Returns false if the page is full, and the rest is not needed.
  mutating func add(_ piece: RangeResponse) -> Bool {
    if revision == 0 { revision = piece.header?.revision ?? 0 }
    hasMore = hasMore || piece.more
    for pair in piece.kvs {
      guard byteCount < Limits.KeyReads.pageBytes else {
        hasMore = true
        return false
      }
      pairs.append(pair)
      byteCount += pair.key.count + pair.value.count
    }
    return true
  }

  /// - Parameter history: names the timeline to which `revision` belongs.
  func tag(history: @autoclosure () -> String) -> EntityTag {
    let digest = AuthenticatedCipher.derive(
      from: hasMore ? history().bytes : [0], for: RangeResponse(kvs: pairs).encoded())
    return EntityTag(digest: hex(digest.prefix(16)), revision: hasMore ? revision : nil)
  }

  func body(for query: KeyQuery) -> (type: String, bytes: Bytes) {
    if !query.isPrefix, let value = pairs.first?.value {
      let isText: Bool = String(validating: value, as: UTF8.self) != nil
      return (isText ? "text/plain; charset=utf-8" : "application/octet-stream", value)
    }
    let next: String? = hasMore ? pairs.last.map { query.link(after: $0.key, revision: revision) } : nil
    return ("application/json", pairs.listText(next: next))
  }
}
