import EtcdBase

/// The settings of any long-running program, as its command line has them: a member, or a proxy.
package protocol ProgramSettings: Sendable {
  /// `etcd`, or the name of its subcommand.
  var commandName: String { get }
  var flags: [Flag<Self>] { get }
  /// Source of each value, by flag name. A flag that is missing here has its default.
  var origins: [String: SettingOrigin] { get set }
  /// Empty without `--config-file`.
  var configFile: String { get }
  var logging: LogSettings { get }
  /// What the command line means if it starts a proxy.
  var proxySettings: ProxySettings { get }
  /// Settings that are valid, but probably not what the operator wants.
  var warnings: [String] { get }
}

/// A setting whose value in the configuration file differs from the one in effect.
package struct SettingChange: Equatable, Sendable {
  package let flag: String
  package let traits: FlagTraits
  /// The flag with both values, without passwords.
  package let text: String
}

extension ProgramSettings {
  package func origin(of flag: String) -> SettingOrigin { origins[flag] ?? .byDefault }

  /// The operator has given this flag a value.
  package func isSet(_ flag: String) -> Bool {
    switch origin(of: flag) {
    case .byDefault, .derived: false
    default: true
    }
  }

  /// The value of `ClientPortSettings.browserHosts`. Only a `*` that the operator has written, and written alone, allows every name.
  ///
  /// - Parameter addresses: those that the program advertises or listens on, each a URL or `HOST:PORT`.
  func browserHosts(_ whitelist: [String], addresses: [String]) -> [String] {
    if whitelist == ["*"], isSet("host-whitelist") { return whitelist }
    let own: [String] = addresses.map(authority(ofEndpoint:)).map { splitHostPort($0)?.host ?? $0 }
    return (whitelist + own).filter { $0 != "*" }
  }

  /// Why `new` must not replace these settings: it reverts a guarded flag by omission, as a misspelled key or a truncated file would.
  package func omission(in new: any ProgramSettings) -> String? {
    let change = changes(to: Self.cast(new)).first {
      $0.traits.contains(.guarded) && new.origin(of: $0.flag) == .byDefault
    }
    return change.map {
      "the key \($0.flag) is missing, which would change \($0.text); set it explicitly if that is intended"
    }
  }

  /// Takes over the flags with these traits from `new`, and returns all differences, including those that were not applied.
  package mutating func update(_ traits: FlagTraits, from new: any ProgramSettings) -> [SettingChange] {
    let new = Self.cast(new)
    let changes = changes(to: new)
    for flag in flags where flag.traits.contains(traits) {
      flag.copy(from: new, to: &self)
      origins[flag.name] = new.origins[flag.name]
    }
    return changes
  }

  private static func cast(_ settings: any ProgramSettings) -> Self {
    guard let own = settings as? Self else { broken("a reload changed the command") }
    return own
  }

  private func changes(to new: Self) -> [SettingChange] {
    new.flags.filter { $0.text(of: self) != $0.text(of: new) }.map { flag in
      let shown = [self, new].map { goQuoted(SecretFlags.redacted(flag.text(of: $0), of: flag.name)) }
      return SettingChange(
        flag: flag.name, traits: flag.traits, text: "\(flag.name) from \(shown[0]) to \(shown[1])")
    }
  }
}

extension Settings: ProgramSettings {
  package var commandName: String { "etcd" }
  package var flags: [Flag<Settings>] { MemberFlag.all.map(\.flag) }
  package var warnings: [String] { [] }
}

/// Reads the configuration of a running program again. Returns it with its warnings.
package func configureAgain(_ input: ConfigInput) throws(ConfigFailure) -> (
  any ProgramSettings, warnings: [String]
) {
  var reader = ConfigReader(input: input)
  switch configure(input, &reader) {
  case .run(let settings, let notes):
    return (settings, notes.filter { $0.level == .warning }.map(\.message) + settings.warnings)
  case .proxy(let settings): return (settings, settings.warnings)
  case .exit(_, _, let errors): throw reader.failure ?? .bare(String(errors.dropLast()))
  case .check, .token: throw .bare("these settings start no server")
  }
}
