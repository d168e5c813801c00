import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// txn. As etcd 3.4: etcdctl/ctlv3/command/txn_command.go.

extension Command {
  static let txn: Command = Command(
    use: "txn [options]", short: "Txn processes all the requests in one transaction",
    flags: [.bool("interactive", "Input transaction in interactive mode", shorthand: "i")]
  ) { invocation throws(Failure) in
    try invocation.expectArguments(0, "txn command does not accept argument")
    _ = try invocation.client()
    let isInteractive = invocation.flags.bool("interactive")
    func read<Line>(_ prompt: String, _ parse: (String) throws(Failure) -> Line) throws(Failure) -> [Line] {
      if isInteractive {
        Output.line(prompt)
        Output.flush()
      }
      return try TxnLines.read(parse)
    }
    let query = TxnRequest(
      compare: try read("compares:", TxnLines.compare),
      success: try read("success requests (get, put, del):", TxnLines.operation),
      failure: try read("failure requests (get, put, del):", TxnLines.operation))
    let reply = try invocation.reply(EtcdRPC.txn, query, isTimed: false)
    try invocation.printer().txn(reply)
  }
}

/// Parses the lines of a transaction.
enum TxnLines {
  /// Reads lines up to an empty one. If the input ends before, whoever wrote it may have been stopped, so nothing is carried out.
  static func read<T>(_ parse: (String) throws(Failure) -> T) throws(Failure) -> [T] {
    var found: [T] = []
    while true {
      guard case .line(let line) = Terminal.line() else { throw Failure(.invalidInput, "EOF") }
      let text = trimmed(line)
      if text.isEmpty { return found }
      found.append(try parse(text))
    }
  }

  /// Parses `value("key") = "text"`. The targets are version, create, mod, value and lease, with some short forms.
  static func compare(_ line: String) throws(Failure) -> Compare {
    guard let bracket = line.firstIndex(of: "(") else {
      throw Failure(.invalidInput, "malformed comparison: \(line)")
    }
    let target = String(line[..<bracket])
    var rest = line[line.index(after: bracket)...].drop(while: \.isWhitespace)
    let key = GoText.readQuoted(&rest)
    var sign = Substring()
    var value: Bytes?
    if key != nil, rest.first == ")" {
      rest = rest.dropFirst().drop(while: \.isWhitespace)
      sign = rest.prefix { !$0.isWhitespace }
      rest = rest.dropFirst(sign.count).drop(while: \.isWhitespace)
      value = GoText.readQuoted(&rest)
    }
    guard let key, let value, !sign.isEmpty else {
      throw Failure(
        .invalidInput,
        "malformed comparison: \(line); got \(target)(\(goQuoted(key ?? []))) \(sign) \(goQuoted(value ?? []))"
      )
    }
    guard let result = results[sign] else {
      throw Failure(.invalidInput, "malformed comparison: \(line) (unknown operator \(sign))")
    }
    return try compare(line, target, key, result, value)
  }

  private static let results: [Substring: Compare.CompareResult] = [
    "=": .equal, "!=": .notEqual, ">": .greater, "<": .less,
  ]

  private static func compare(
    _ line: String, _ target: String, _ key: Bytes, _ result: Compare.CompareResult, _ value: Bytes
  ) throws(Failure) -> Compare {
    let (kind, operand): (Compare.CompareTarget, Compare.TargetUnion) =
      switch target {
      case "ver", "version": (.version, .version(try number(line, value)))
      case "c", "create": (.create, .createRevision(try number(line, value)))
      case "m", "mod": (.mod, .modRevision(try number(line, value)))
      case "val", "value": (.value, .value(value))
      // In hex, as in all commands. "0" means no lease.
      case "lease": (.lease, .lease(try number(line, value, base: 16)))
      default: throw Failure(.invalidInput, "malformed comparison: \(line) (unknown target \(target))")
      }
    return Compare(result: result, target: kind, key: key, targetUnion: operand)
  }

  private static func number(_ line: String, _ value: Bytes, base: Int = 10) throws(Failure) -> Int64 {
    do throws(GoNumber.Failure) { return try GoNumber.int64(String(utf8: value), base: base) } catch {
      throw Failure(.invalidInput, "invalid txn compare request: \(line)")
    }
  }

  /// Parses a `get`, `put` or `del` with its flags.
  static func operation(_ line: String) throws(Failure) -> RequestOp {
    let words = try Words.split(line)
    guard words.count >= 2 else { throw Failure(.invalidInput, "invalid txn compare request: \(line)") }
    let root = Command(use: "txn", short: "", commands: [.put, .get, .del])
    guard case .run(let path, let flags, let arguments) = CommandLineParser.parse(words, root: root) else {
      throw Failure(.invalidInput, "invalid txn request: \(line)")
    }
    switch path.command.name {
    case "put": return RequestOp(request: .requestPut(try KeyQueries.put(arguments, flags)))
    case "get": return RequestOp(request: .requestRange(try KeyQueries.get(arguments, flags)))
    default: return RequestOp(request: .requestDeleteRange(try KeyQueries.delete(arguments, flags)))
    }
  }
}

/// Splits a line into words. Words with blanks are in single or double quotes. As etcd 3.4: command/util.go, argify.
enum Words {
  static func split(_ line: String) throws(Failure) -> [Argument] {
    var words: [Argument] = []
    var rest = Substring(line)
    while let first = rest.first {
      if first == "'", let end = rest.dropFirst().firstIndex(of: "'") {
        words.append(Argument(String(rest[rest.index(after: rest.startIndex)..<end])))
        rest = rest[rest.index(after: end)...]
      } else if first == "\"", hasEnd(rest.dropFirst()) {
        guard let word = GoText.readQuoted(&rest) else { throw Failure(.invalidInput, "invalid syntax") }
        words.append(Argument(word))
      } else if first.isWhitespace || first == "'" || first == "\"" {
        // Ignore blanks, and a quote that is never closed.
        rest.removeFirst()
      } else {
        let word = rest.prefix { !$0.isWhitespace }
        words.append(Argument(String(word)))
        rest = rest.dropFirst(word.count)
      }
    }
    return words
  }

  private static func hasEnd(_ text: Substring) -> Bool {
    var isEscaped = false
    for character in text {
      if isEscaped {
        isEscaped = false
      } else if character == "\"" {
        return true
      } else {
        isEscaped = character == "\\"
      }
    }
    return false
  }
}
