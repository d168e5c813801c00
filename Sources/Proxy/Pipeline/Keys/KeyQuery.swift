import EtcdBase
import EtcdHTTP
import EtcdWire

/// What the URL of a request below `/kv/` asks for.
struct KeyQuery {
  private var key: Bytes
  private(set) var isPrefix: Bool = false
  private(set) var wait: TimeSpan = .zero
  /// Stands for `If-None-Match`, which caches withhold.
  private(set) var tags: String = ""
  private var limit: Int = Limits.KeyReads.defaultPageKeys
  /// 0 for the current one.
  private var revision: Int64 = 0
  /// The last key of the previous page.
  private var after: Bytes?

  private static let root: Bytes = "/kv".bytes

  static func owns(_ exchange: Exchange) -> Bool {
    exchange.target.starts(with: root)
      && (exchange.pathCount == root.count || exchange.target[root.count] == UInt8(ascii: "/"))
  }

  static func waits(_ exchange: Exchange) -> Bool {
    owns(exchange) && ((try? KeyQuery(exchange.target))?.wait ?? .zero) > .zero
  }

  init(_ target: Bytes) throws(RPCStatus) {
    guard let target = RequestTarget(target) else { throw Self.malformedEscape }
    key = Bytes(target.path.dropFirst(Self.root.count))
    var names: Set<String> = []
    // `Query` would replace the bytes that are not UTF-8, and skip malformed fields.
    for field in target.rawQuery.split(separator: UInt8(ascii: "&")) {
      let rawName = field.prefix { $0 != UInt8(ascii: "=") }
      let name = String(utf8: rawName)
      guard let value = PercentEncoding.decoded(field.dropFirst(rawName.count + 1), plusIsSpace: true) else {
        throw Self.malformedEscape
      }
      try Self.require(names.insert(name).inserted, "\(name) is given twice")
      try set(name, to: value)
    }
    try Self.require(isPrefix || !key.isEmpty, "the key is empty")
    try Self.require(isPrefix || names.isDisjoint(with: ["limit", "after"]), "limit and after need prefix")
    try Self.require(after?.starts(with: key) ?? true, "after must begin with the prefix")
    try Self.require(revision == 0 || wait == .zero, "wait cannot be combined with revision")
  }

  private mutating func set(_ name: String, to value: Bytes) throws(RPCStatus) {
    let text = String(utf8: value)
    switch name {
    case "key":
      try Self.require(key.count <= 1, "name the key either in the path or with /kv/?key=")
      key = value
    case "prefix":
      try Self.require(text.isEmpty || text == "true", "prefix takes no value, as in /kv/app/?prefix")
      isPrefix = true
    case "after": after = value
    case "etag": tags = text
    case "limit":
      limit = Int(text) ?? 0
      try Self.require(
        (1...Limits.KeyReads.pageKeys).contains(limit), "limit must be from 1 to \(Limits.KeyReads.pageKeys)")
    case "revision":
      revision = Int64(text) ?? 0
      try Self.require(revision > 0, "revision must be a positive integer")
    case "wait":
      guard let span = try? GoDuration.parse(text), span >= .zero, span <= Limits.KeyReads.waitTime else {
        throw Self.invalid("wait must be a duration of at most 1h, such as 30s")
      }
      wait = span
    default:
      throw Self.invalid(
        "unknown parameter \(goQuoted(name)); use key, prefix, limit, after, revision, wait or etag")
    }
  }

  private static let malformedEscape: RPCStatus = invalid("the URL has a malformed escape; write % as %25")
  private static func invalid(_ text: String) -> RPCStatus { RPCStatus(.invalidArgument, "etcdproxy: \(text)") }
  private static func require(_ holds: Bool, _ text: @autoclosure () -> String) throws(RPCStatus) {
    if !holds { throw invalid(text()) }
  }

  var range: RangeRequest {
    guard isPrefix else { return RangeRequest(key: key, revision: revision) }
    let (start, end) = RangeEnd.range(ofPrefix: key)
    return RangeRequest(
      key: after.map { $0 + [0] } ?? start, rangeEnd: end, limit: Int64(limit), revision: revision)
  }

  /// The path and query of the next page.
  func link(after last: Bytes, revision: Int64) -> String {
    "/kv/?key=\(PercentEncoding.component(key))&prefix&limit=\(limit)&revision=\(revision)&after=\(PercentEncoding.component(last))"
  }
}
