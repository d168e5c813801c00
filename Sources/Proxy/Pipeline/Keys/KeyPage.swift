import EtcdBase
import EtcdHTTP
import EtcdTLS
import EtcdWire

/// The result of a `KeyQuery`: one key, none, or a page of a list. Its tag and its body are computed once for all requests that get it.
final class KeyPage {
  /// Collects the pieces of a reply without decoding its keys.
  struct Builder {
    fileprivate(set) var revision: Int64
    fileprivate var hasMore: Bool = false
    /// A `RangeResponse` with nothing but the keys.
    fileprivate var pairs: Bytes = []
    /// Of the keys and values.
    private var byteCount: Int = 0

    /// - Parameter revision: 0 to take that of the reply.
    init(revision: Int64) { self.revision = revision }

    var heldBytes: Int { pairs.count }

    /// Adds some whole fields of the reply. Returns false if the page is full, and the rest is not needed.
    mutating func add(_ piece: ByteSpan) throws(DecodeError) -> Bool {
      var reader = WireReader(piece)
      // Adjacent keys are copied together.
      var run: Range<Int> = 0..<0
      defer { pairs.append(contentsOf: piece.extracting(run)) }
      while reader.remaining > 0 {
        let start: Int = piece.count - reader.remaining
        let tag: UInt32 = try reader.tag()
        guard tag == Self.pairTag else {
          try reader.skip(tag)
          let field = try RangeResponse(decoding: piece.extracting(start..<piece.count - reader.remaining))
          if revision == 0 { revision = field.header?.revision ?? 0 }
          hasMore = hasMore || field.more
          continue
        }
        guard byteCount < Limits.KeyReads.pageBytes else {
          hasMore = true
          return false
        }
        byteCount += try Self.keyAndValueBytes(of: reader.raw())
        if start != run.upperBound {
          pairs.append(contentsOf: piece.extracting(run))
          run = start..<start
        }
        run = run.lowerBound..<piece.count - reader.remaining
      }
      return true
    }

    private static let pairTag: UInt32 = 2 << 3 | 2
    private static let keyTag: UInt32 = 1 << 3 | 2
    private static let valueTag: UInt32 = 5 << 3 | 2

    private static func keyAndValueBytes(of pair: ByteSpan) throws(DecodeError) -> Int {
      var reader = WireReader(pair)
      var count: Int = 0
      while reader.remaining > 0 {
        let tag: UInt32 = try reader.tag()
        if tag == keyTag || tag == valueTag {
          count += try reader.raw().count
        } else {
          try reader.skip(tag)
        }
      }
      return count
    }
  }

  typealias Body = (headers: HeaderList, content: SharedBody)

  /// What stays the same while the keys do not change.
  private final class Content {
    let pairs: Bytes
    /// Nil for the last page.
    let history: String?
    let digest: String
    /// The revision is that of the link to the next page.
    var body: (revision: Int64?, value: Body)?

    init(_ pairs: Bytes, history: String?) {
      self.pairs = pairs
      self.history = history
      digest = hex(AuthenticatedCipher.derive(from: history?.bytes ?? [0], for: pairs).prefix(16))
    }
  }

  let revision: Int64
  let tag: EntityTag
  private let content: Content
  private let query: KeyQuery
  /// The fields of a response with `tag`.
  private(set) lazy var fields: HeaderList = fields(with: tag)
  /// Nil if a member has sent a key that cannot be decoded.
  private(set) lazy var body: Body? = findBody()

  /// - Parameters:
  ///   - history: names the timeline to which the revision belongs.
  ///   - earlier: a page of the same query, whose tag and body are reused if it has the same keys.
  init(_ built: Builder, for query: KeyQuery, history: @autoclosure () -> String, earlier: KeyPage?) {
    let history: String? = built.hasMore ? history() : nil
    if let known = earlier?.content, known.history == history, compareBytes(known.pairs, built.pairs) == 0 {
      content = known
    } else {
      content = Content(built.pairs, history: history)
    }
    self.query = query
    revision = built.revision
    tag = EntityTag(digest: content.digest, revision: built.hasMore ? built.revision : nil)
  }

  var isEmpty: Bool { content.pairs.isEmpty }
  var hasMore: Bool { content.history != nil }
  var byteCount: Int { content.pairs.count }

  func fields(with tag: EntityTag) -> HeaderList { ["etag": tag.text, "etcd-revision": String(revision)] }

  private func findBody() -> Body? {
    if let known = content.body, known.revision == tag.revision { return known.value }
    guard let pairs = try? RangeResponse(decoding: content.pairs).kvs else { return nil }
    let (type, bytes) = encode(pairs)
    let body: Body = (["content-type": type], SharedBody(bytes))
    content.body = (tag.revision, body)
    return body
  }

  private func encode(_ pairs: [KeyValue]) -> (type: String, bytes: Bytes) {
    if !query.isPrefix, let value = pairs.first?.value {
      let isText: Bool = String(validating: value, as: UTF8.self) != nil
      return (isText ? "text/plain; charset=utf-8" : "application/octet-stream", value)
    }
    let next: String? = hasMore ? pairs.last.map { query.link(after: $0.key, revision: revision) } : nil
    return ("application/json", pairs.listText(next: next))
  }
}
