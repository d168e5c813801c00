#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

extension Etcd {
  /// Lists the keys that begin with a prefix, as ``list(_:revision:pageSize:keysOnly:)`` does.
  public func list(
    prefix: some BytesConvertible, revision: Int64? = nil, pageSize: Int = 500, keysOnly: Bool = false
  )
    -> some AsyncSequence<KeyValue, any Error> & Sendable
  {
    KeyList(
      pages: Pages(self, .prefix(prefix), ReadOptions(revision: revision, limit: pageSize, keysOnly: keysOnly)))
  }

  /// Lists a range in key order. It is fetched in pages as you iterate, and all pages are read at one revision.
  ///
  /// The iteration throws ``EtcdError/Code/compacted`` if that revision is compacted before it ends.
  ///
  /// - Parameters:
  ///   - range: The keys to list.
  ///   - revision: The revision to read at. By default, the one that is current when the iteration begins.
  ///   - pageSize: The number of keys in each request.
  ///   - keysOnly: Whether to omit the values.
  /// - Returns: The entries.
  public func list(_ range: KeyRange, revision: Int64? = nil, pageSize: Int = 500, keysOnly: Bool = false)
    -> some AsyncSequence<KeyValue, any Error> & Sendable
  {
    KeyList(pages: Pages(self, range, ReadOptions(revision: revision, limit: pageSize, keysOnly: keysOnly)))
  }
}

/// Reads a range page by page, at the revision of the first page.
struct Pages: Sendable {
  private let etcd: Etcd
  private var options: Etcd.ReadOptions
  /// Nil after the last page.
  private var rest: Etcd.KeyRange?

  init(_ etcd: Etcd, _ range: Etcd.KeyRange, _ options: Etcd.ReadOptions) {
    self.etcd = etcd
    self.options = options
    rest = range
  }

  var revision: Int64? { options.revision }

  mutating func next() async throws -> Etcd.ReadResult? {
    guard let range = rest else { return nil }
    rest = nil
    guard options.limit ?? 1 > 0 else { throw EtcdError(.invalidArgument, "the page size must be positive") }
    let page = try await etcd.read(range, options: options)
    options.revision = options.revision ?? page.revision
    if page.hasMore, let last = page.entries.last {
      rest = Etcd.KeyRange(start: Etcd.Bytes(last.key.data + KeySpace.zero), end: range.end)
    }
    return page
  }
}

private struct KeyList: AsyncSequence, Sendable {
  struct AsyncIterator: AsyncIteratorProtocol {
    var pages: Pages
    var entries: ArraySlice<Etcd.KeyValue> = []

    mutating func next() async throws -> Etcd.KeyValue? {
      while entries.isEmpty, let page = try await pages.next() { entries = page.entries[...] }
      return entries.popFirst()
    }
  }

  let pages: Pages

  func makeAsyncIterator() -> AsyncIterator { AsyncIterator(pages: pages) }
}
