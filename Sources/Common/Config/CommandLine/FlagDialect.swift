import EtcdBase

/// The Go library whose syntax and error texts a command line follows. The texts match exactly, because scripts search
/// for them.
package enum FlagDialect: Sendable {
  /// Package `flag`, used by `etcd` and by `etcdctl` for the v2 API. `-x` and `--x` are the same. The first operand
  /// ends the flags.
  case go
  /// `spf13/pflag`, used by `etcdctl`, `etcd gateway` and `etcd grpc-proxy`. `-x` is a shorthand. Flags may follow
  /// operands.
  case pflag

  func unknown(_ name: String) -> String {
    self == .go ? "flag provided but not defined: -\(name)" : "unknown flag: --\(name)"
  }

  func missingValue(_ name: String) -> String {
    "flag needs an argument: " + (self == .go ? "-" : "--") + name
  }

  /// - Parameter name: the flag's name as the user typed it.
  func invalid<Target>(_ text: String, _ flag: Flag<Target>, as name: String, _ reason: String) -> String {
    if self == .pflag {
      let names = flag.shorthand.map { "-\($0), --\(flag.name)" } ?? "--\(flag.name)"
      return "invalid argument \(goQuoted(text)) for \"\(names)\" flag: \(reason)"
    }
    if case .bool = flag.kind { return "invalid boolean value \(goQuoted(text)) for -\(name): \(reason)" }
    return "invalid value \(goQuoted(text)) for flag -\(name): \(reason)"
  }

  // MARK: Values

  func int64(_ text: String) throws(InvalidFlagValue) -> Int64 {
    try number { () throws(GoNumber.Failure) in try GoNumber.int64(text) }
  }

  func uint64(_ text: String) throws(InvalidFlagValue) -> UInt64 {
    try number { () throws(GoNumber.Failure) in try GoNumber.uint64(text) }
  }

  /// Package `flag` replaces the error of `strconv` by a short one. As Go: flag/flag.go, numError.
  func number<Value>(_ read: () throws(GoNumber.Failure) -> Value) throws(InvalidFlagValue) -> Value {
    do throws(GoNumber.Failure) { return try read() } catch {
      throw InvalidFlagValue(
        reason: self == .pflag ? error.text : error.isOutOfRange ? "value out of range" : "parse error")
    }
  }

  func duration(_ text: String) throws(InvalidFlagValue) -> TimeSpan {
    do throws(GoDuration.Failure) { return try GoDuration.parse(text) } catch {
      throw InvalidFlagValue(reason: self == .pflag ? error.text : "parse error")
    }
  }
}
