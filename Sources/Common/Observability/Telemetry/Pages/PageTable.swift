import EtcdBase
import EtcdHTTP

/// A request for a page: the exchange and its parsed target.
package struct PageRequest {
  package let exchange: Exchange
  /// The decoded path.
  package let path: String
  private let rawQuery: Bytes

  package init(_ exchange: Exchange, _ target: RequestTarget) {
    self.exchange = exchange
    path = target.text
    rawQuery = target.rawQuery
  }

  /// Parsed at each use: most pages need no query.
  package var query: Query { Query(rawQuery) }

  /// The values of a query field that may be repeated. Leaves out empty ones.
  package func names(_ field: String) -> Set<String> { Set(query.values(field).filter { !$0.isEmpty }) }
}

/// The handler of a path, and the method that it accepts.
package struct Route {
  package enum Response {
    /// Replies as soon as the request's head has arrived.
    case page((PageRequest) -> Void)
    /// Replies when the whole body has arrived. `limit`: its maximum size in bytes.
    case form(limit: Int, (PageRequest, Bytes) -> Void)
    /// Another handler gets the whole exchange.
    case handler(any ExchangeHandler)
  }

  /// The only accepted method; nil accepts all.
  package var method: EtcdHTTP.Method?
  package var answer: Response

  package init(method: EtcdHTTP.Method?, answer: Response) {
    self.method = method
    self.answer = answer
  }

  package static func get(_ page: @escaping (PageRequest) -> Void) -> Route {
    Route(method: .get, answer: .page(page))
  }
  package static func any(_ page: @escaping (PageRequest) -> Void) -> Route {
    Route(method: nil, answer: .page(page))
  }
}

/// The pages of one kind of port, by path. As Go's net/http: server.go, ServeMux.
package struct PageTable {
  private var exact: [String: Route] = [:]
  /// Paths that end in `/` match everything below them. The longest match wins.
  private var below: [(path: String, route: Route)] = []
  /// The page at `/` and nothing else: as a path that ends in `/` it would match everything.
  package var root: Route?

  package init() {}

  package subscript(path: String) -> Route? {
    get { path == "/" ? root : exact[path] ?? below.first { path.utf8.starts(with: $0.path.utf8) }?.route }
    set {
      guard path.hasSuffix("/") else { return exact[path] = newValue }
      below.removeAll { $0.path == path }
      if let newValue { below.append((path, newValue)) }
      below.sort { $0.path.utf8.count > $1.path.utf8.count }
    }
  }

  /// The path to redirect to; nil for none. As Go, redirects paths with `//`, `.` or `..`, and paths that exist only with a slash
  /// at the end.
  package func redirection(of path: String) -> String? {
    let clean = Self.clean(path)
    if clean != path { return clean }
    return self[path] == nil && below.contains { $0.path == path + "/" } ? path + "/" : nil
  }

  private static func clean(_ path: String) -> String {
    if path.isCleanPath { return path }
    let clean = path.cleanPath
    return path.hasSuffix("/") && clean != "/" ? clean + "/" : clean
  }
}
