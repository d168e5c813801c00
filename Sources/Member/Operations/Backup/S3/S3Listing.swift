import EtcdBase

/// Collects the pages of one listing of a bucket.
///
/// A listing that is wrongly taken for complete makes a restore succeed with an old state. So it ends only with a well-formed page that
/// is the last one, and everything doubtful is an error. A store that knows only the first version of ListObjects is asked by markers.
struct S3Listing {
  /// The location's prefix, which paths leave out, and the whole prefix that is listed.
  private let root: Bytes
  private let prefix: Bytes
  private var keys: Set<Bytes> = []
  private var tokens: Set<String> = []
  private var emptyPages: Int = 0
  /// An earlier page had `IsTruncated`, so this store says when more follows.
  private var marksTruncation: Bool = false
  private(set) var objects: [BackupObject] = []
  /// The query of the next request, sorted by name as the signature needs it. Nil once the listing is complete.
  private(set) var query: String?

  /// Both are empty, or end with a slash.
  init(root: String, folder: String) {
    self.root = root.bytes
    prefix = (root + folder).bytes
    query = "list-type=2&" + prefixParameter
  }

  private var prefixParameter: String { "prefix=" + PercentEncoding.component(prefix) }

  /// Takes the reply to `query`.
  mutating func add(_ reply: Bytes) throws(BackupError) {
    let page: XMLElement
    do throws(BackupError) { page = try XMLElement(parsing: reply) } catch {
      throw Self.notAListing(reply, "\(error)")
    }
    guard page.name == "ListBucketResult" else { throw Self.notAListing(reply, "it is <\(page.name)>") }
    guard page["CommonPrefixes"]?["Prefix"] == nil else {
      throw BackupError("the store lists folders instead of the files in them")
    }
    let isEncoded: Bool = page["EncodingType"]?.word == "url"
    let contents: [XMLElement] = page.children.filter { $0.name == "Contents" }
    let before: Int = keys.count
    var lastKey: Bytes?
    for object in contents { lastKey = try add(object, isEncoded: isEncoded) }
    if !contents.isEmpty, keys.count == before { throw Self.endless("it repeats a page") }
    emptyPages = contents.isEmpty ? emptyPages + 1 : 0
    if emptyPages > Limits.Backup.emptyPages { throw Self.endless("it has only empty pages") }
    if keys.count > Limits.Backup.listedObjects { throw Self.endless("it has more than \(before) objects") }
    query = try nextQuery(after: page, count: contents.count, lastKey: lastKey)
  }

  /// Returns the object's key.
  private mutating func add(_ object: XMLElement, isEncoded: Bool) throws(BackupError) -> Bytes {
    guard let given: XMLElement = object["Key"], given.children.isEmpty, !given.content.isEmpty,
      let key: Bytes = isEncoded ? PercentEncoding.decoded(given.content, plusIsSpace: true) : given.content,
      let size: Int64 = Int64(object["Size"]?.word ?? "0"), size >= 0
    else { throw BackupError("the listing has an object without a valid key or size") }
    if keys.insert(key).inserted, key.starts(with: prefix) {
      let tag: String = object["ETag"]?.text ?? ""
      let version: String = tag.isEmpty || tag == "\"\"" ? object["LastModified"]?.text ?? "" : tag
      objects.append(BackupObject(path: String(utf8: key[root.count...]), bytes: size, version: version))
    }
    return key
  }

  private mutating func nextQuery(after page: XMLElement, count: Int, lastKey: Bytes?) throws(BackupError)
    -> String?
  {
    let token: String = page["NextContinuationToken"]?.text ?? ""
    let marker: Bytes? = lastKey ?? page["NextMarker"]?.content
    switch page["IsTruncated"]?.word.lowercased() {
    case "false", "0": return nil
    case "true", "1": marksTruncation = true
    case nil:
      // Some stores leave it out on the last page. Without other evidence, a page that is exactly full may not be the last.
      let full: Int = max(1, page["MaxKeys"].flatMap { Int($0.word) } ?? Limits.Backup.pageObjects)
      if token.isEmpty, page["NextMarker"]?.content.isEmpty ?? true, marksTruncation || count != full {
        return nil
      }
    case let other?: throw BackupError("the listing has \(goQuoted(other)) for IsTruncated")
    }
    let next: String
    if !token.isEmpty {
      next = "continuation-token=\(PercentEncoding.component(token.utf8))&list-type=2&"
    } else if let marker, !marker.isEmpty {
      next = "marker=\(PercentEncoding.component(marker))&"
    } else {
      throw BackupError("the listing is truncated, and the store does not say how to continue it")
    }
    guard tokens.insert(next).inserted else { throw Self.endless("it repeats a continuation token") }
    return next + prefixParameter
  }

  private static func endless(_ reason: String) -> BackupError {
    BackupError("the listing does not end: \(reason)")
  }

  private static func notAListing(_ reply: Bytes, _ reason: String) -> BackupError {
    BackupError(
      "the reply is not an S3 listing (\(reason)); check the endpoint and any proxy. It begins with "
        + goQuoted(Bytes(reply.prefix(80))))
  }
}
