/// How a call to another program ended. It has no optional value on purpose: each caller decides what the three failures mean to it.
package enum CallOutcome<Value> {
  case answered(Value)
  /// The program understood the request and said no, with this HTTP status.
  case refused(status: Int, String)
  /// Nothing is known: no connection, a timeout, or a program that cannot serve now. The request may have been carried out.
  case noAnswer(String)
  /// The program does not know the request, or its reply cannot be read. It is of another release, or no etcd.
  case notUnderstood(String)

  /// Reads an answer. One that `parse` cannot read is not understood.
  package func read<Parsed>(_ parse: (Value) -> Parsed?) -> CallOutcome<Parsed> {
    switch self {
    case .answered(let value): parse(value).map { .answered($0) } ?? .notUnderstood("its reply cannot be read")
    case .refused(let status, let reason): .refused(status: status, reason)
    case .noAnswer(let reason): .noAnswer(reason)
    case .notUnderstood(let reason): .notUnderstood(reason)
    }
  }
}

extension CallOutcome<Bytes> {
  /// The meaning of an HTTP reply.
  package init(status: Int, body: Bytes) {
    if (200..<300).contains(status) {
      self = .answered(body)
      return
    }
    let line: String = String(utf8: Bytes(body.prefix(256).prefix { $0 != UInt8(ascii: "\n") }))
    let reason: String = line.isEmpty ? "status \(status)" : line
    switch status {
    case 404 where line == "404 page not found", 300..<400, 405, 501: self = .notUnderstood(reason)
    case 408, 429, 500...: self = .noAnswer(reason)
    default: self = .refused(status: status, reason)
    }
  }
}
