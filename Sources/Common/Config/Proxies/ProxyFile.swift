import EtcdBase

/// The configuration file of `etcd proxy`. It is stricter than a member's, which must be read as Go etcd reads it: a
/// misspelled `readonly` or a truncated file must not result in a writable proxy.
struct ProxyFile {
  let path: String

  func read(_ input: ConfigInput, into target: inout ProxyCommandLine) throws(ConfigFailure) {
    let (bytes, root): (Bytes, JSONValue)
    do throws(ConfigInput.FileFailure) { bytes = try input.readFile(path).get() } catch {
      throw .bare(error.text)
    }
    do throws(YAMLFailure) { root = try YAMLReader.read(bytes) } catch { throw .bare("\(path): \(error.text)") }
    guard let pairs = root.members else {
      throw .bare("\(path) contains no settings; expected lines such as \"endpoints: 10.0.0.1:2379\"")
    }
    guard !YAMLDocument.hasSecondDocument(bytes) else {
      throw .bare("\(path) contains more than one YAML document; remove the separator")
    }
    var seen: Set<String> = []
    let known = target.flags.filter { !$0.traits.contains(.startup) }
    for pair in pairs {
      guard let flag = known.first(where: { $0.name == pair.name.lowercased() }) else {
        throw .bare(
          "\(path): unknown key \(goQuoted(pair.name))\(ProxyFlag.suggestion(for: pair.name) ?? didYouMean(pair.name, known.map(\.name)))"
        )
      }
      guard seen.insert(flag.name).inserted else { throw .bare("\(path): \(flag.name) appears twice") }
      guard !pair.value.isNull else { throw .bare("\(path): \(flag.name) has no value") }
      do throws(InvalidFlagValue) {
        try flag.set(Self.text(of: pair.value, for: flag), on: &target, .pflag)
      } catch {
        throw .bare("\(path): \(flag.name): \(error.reason)\(flag.valueHint)")
      }
      target.origins[flag.name] = .file(key: pair.name)
    }
  }

  /// The value in the form that the command line accepts.
  static func text(of value: JSONValue, for flag: ProxyFlag.Row) throws(InvalidFlagValue) -> String {
    if case .array(let items) = value, let list = flag.text(ofList: items) { return list }
    switch (flag.kind, value) {
    case (_, .string(let word)): return word
    case (.bool, .bool(let isOn)): return String(isOn)
    // YAML reads an unquoted `on` or `off` as a boolean.
    case (.choice, .bool(let isOn)): return isOn ? "on" : "off"
    case (.text, .bool), (.text, .number):
      throw InvalidFlagValue(reason: "expected a string; put the value in quotes")
    case (_, .number(let number)): return number
    default: throw InvalidFlagValue(reason: "this \(value.typeName) is not a valid value")
    }
  }
}
