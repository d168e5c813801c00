import EtcdBase
import EtcdTransport
import EtcdWire

/// A decoded and validated request to a `LedgerRoute`.
enum LedgerRequest {
  case usage(prefixes: [Bytes], leaseTags: [Int64], keys: [Bytes])
  case compact(prefix: Bytes, revision: Int64, user: String, prefixes: [Bytes], certificateID: String?)
  case user(token: String)

  static let malformed: RPCStatus = RPCStatus(.invalidArgument, "etcdserver: malformed request about tenants")

  init(_ route: LedgerRoute, _ message: ByteSpan) throws(RPCStatus) {
    var reader = WireReader(message)
    do {
      switch route {
      case .usage:
        let accounts = try reader.list(of: "prefixes", limit: Limits.Ledger.prefixes) {
          try ($0.prefix(), $0.int64())
        }
        let keys = try reader.list(of: "keys", limit: Limits.Ledger.keys) { try $0.bytes() }
        self = .usage(prefixes: accounts.map(\.0), leaseTags: accounts.map(\.1), keys: keys)
      case .compact:
        self = try .compact(
          prefix: reader.prefix(), revision: reader.int64(), user: reader.string(),
          prefixes: reader.list(of: "prefixes", limit: Limits.Ledger.prefixes) { try $0.prefix() },
          certificateID: reader.remaining == 0 ? nil : reader.string())
      case .user: self = .user(token: try reader.string())
      }
    } catch { throw error as? RPCStatus ?? Self.malformed }
  }
}

extension WireReader {
  @_lifetime(self: copy self)
  fileprivate mutating func list<Item>(of name: String, limit: Int, _ item: (inout WireReader) throws -> Item)
    throws -> [Item]
  {
    let count = try varint()
    guard count <= limit else {
      throw RPCStatus(.invalidArgument, "etcdserver: a request about tenants may name \(limit) \(name)")
    }
    return try (0..<count).map { _ in try item(&self) }
  }

  fileprivate mutating func prefix() throws -> Bytes {
    let prefix = try bytes()
    if CompactionRecord.isValid(prefix: prefix) { return prefix }
    throw RPCStatus(
      .invalidArgument,
      "etcdserver: a tenant's prefix must have 1 to \(Limits.Ledger.prefixBytes) bytes, and must not begin with a zero byte"
    )
  }
}
