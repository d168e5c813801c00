import EtcdBase

/// Splits a command line into flags and operands, and stores the values of the flags.
///
/// As Go: flag/flag.go, parseOne; spf13/pflag: flag.go, parseArgs.
package struct FlagParser<Target: Sendable> {
  /// Why parsing stopped early.
  package enum Stop: Error, Equatable {
    /// `--help` or `-h`, where the table has no such flag.
    case help
    /// The text of the error, as the Go library words it.
    case malformed(String)
  }

  private let flags: [Flag<Target>]
  private let dialect: FlagDialect
  /// Flags in the order in which they were set. After `parse` throws: those before the mistake.
  package private(set) var given: [(name: String, text: String)] = []
  /// After `parse` throws: " (did you mean --NAME?)" if an unknown flag resembles a known one, or the valid values of
  /// a flag whose value was refused. Empty otherwise.
  package private(set) var suggestion: String = ""

  /// After `parse` throws: the long flag that the table lacks, if that was the mistake.
  private(set) var unknownName: String?

  package init(_ flags: [Flag<Target>], _ dialect: FlagDialect) {
    self.flags = flags
    self.dialect = dialect
  }

  /// Returns the operands.
  package mutating func parse(_ words: [Argument], into target: inout Target) throws(Stop) -> [Argument] {
    var operands: [Argument] = []
    var rest = words[...]
    while let argument = rest.popFirst() {
      let word = argument.text
      if word == "--" { break }
      if !word.hasPrefix("-") || word == "-" {
        operands.append(argument)
        if dialect == .go { break }
      } else if dialect == .pflag, !word.hasPrefix("--") {
        try parseShorthands(word, &rest, &target)
      } else {
        try parseFlag(word, &rest, &target)
      }
    }
    if dialect == .pflag, let lost = rest.compactMap(named).first(where: { $0.traits.contains(.restricts) }) {
      throw .malformed("the flag --\(lost.name) would be ignored, because it follows --")
    }
    return operands + rest
  }

  /// The flag that a word names, with one dash or two.
  private func named(by word: Argument) -> (name: String, traits: FlagTraits)? {
    guard word.bytes.first == UInt8(ascii: "-") else { return nil }
    let name = String(word.text.trimmingPrefix("-").trimmingPrefix("-").prefix { $0 != "=" })
    if let own = flags.first(where: { $0.name == name }) { return (name, own.traits) }
    // A server must not start without a restriction that only `etcd proxy` has.
    guard Target.self is any ProgramSettings.Type else { return nil }
    return ProxyFlag.all.first { $0.name == name.trimmingPrefix("proxy-") }.map { (name, $0.traits) }
  }

  /// The name of the flag in a word that must not become the value of `flag`, because a restriction would be lost.
  private func flagName(in word: Argument, after flag: Flag<Target>) -> String? {
    guard let next = named(by: word), flag.traits.union(next.traits).contains(.restricts) else { return nil }
    return next.name
  }

  private var longNames: [String] {
    (flags.map(\.name) + flags.compactMap(\.shorthand) + ["help"]).filter { $0.count > 1 }
  }

  /// `--x v` or `--x=v`.
  private mutating func parseFlag(
    _ word: String, _ rest: inout ArraySlice<Argument>, _ target: inout Target
  ) throws(Stop) {
    let parts = word.dropFirst(word.hasPrefix("--") ? 2 : 1)
      .split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    let name = parts[0]
    guard !name.isEmpty, !name.hasPrefix("-") else { throw .malformed("bad flag syntax: \(word)") }
    guard let flag = flags.first(where: { $0.name == name || dialect == .go && $0.shorthand == name }) else {
      if name == "help" || dialect == .go && name == "h" { throw .help }
      (unknownName, suggestion) = (name, didYouMean(name, longNames, prefix: "--"))
      throw .malformed(dialect.unknown(name))
    }
    var value = parts.count == 2 ? parts[1] : nil
    if value == nil, !flag.isSwitch, let next = rest.first.flatMap({ flagName(in: $0, after: flag) }) {
      throw .malformed(dialect.missingValue(name) + " (it is followed by the flag --\(next))")
    }
    if value == nil { value = flag.isSwitch ? "true" : rest.popFirst()?.text }
    guard let value else { throw .malformed(dialect.missingValue(name)) }
    try set(flag, as: name, value, &target)
  }

  /// `-x v`, `-xv` or `-x=v`. Several switches may share one dash.
  private mutating func parseShorthands(
    _ word: String, _ rest: inout ArraySlice<Argument>, _ target: inout Target
  ) throws(Stop) {
    var letters = word.dropFirst()
    while let letter = letters.popFirst() {
      guard let flag = flags.first(where: { $0.shorthand == String(letter) }) else {
        if letter == "h" { throw .help }
        // A long flag may lack its second dash.
        suggestion = didYouMean(String(word.prefix { $0 != "=" }), longNames.map { "--" + $0 })
        throw .malformed("unknown shorthand flag: '\(letter)' in \(word)")
      }
      if letters.first == "=", letters.count > 1 {
        return try set(flag, as: flag.name, String(letters.dropFirst()), &target)
      }
      if flag.isSwitch {
        try set(flag, as: flag.name, "true", &target)
        continue
      }
      let value = letters.isEmpty ? rest.popFirst()?.text : String(letters)
      guard let value else { throw .malformed("flag needs an argument: '\(letter)' in \(word)") }
      return try set(flag, as: flag.name, value, &target)
    }
  }

  private mutating func set(
    _ flag: Flag<Target>, as name: String, _ text: String, _ target: inout Target
  ) throws(Stop) {
    let isRepeated = given.contains { $0.name == flag.name }
    do throws(InvalidFlagValue) { try flag.set(text, on: &target, dialect, isRepeated: isRepeated) } catch {
      suggestion = flag.valueHint
      throw .malformed(dialect.invalid(text, flag, as: name, error.reason))
    }
    given.append((flag.name, text))
  }
}
