import EtcdBase

/// The settings of any long-running program: a member, or a proxy on any of its command lines.
package protocol ProgramSettings: Sendable {
  /// `etcd`, or the name of its subcommand.
  static var commandName: String { get }
  static var allFlags: [Flag<Self>] { get }
  /// Empty without `--config-file`.
  var configFile: String { get }
  /// Only its log settings have a meaning.
  var logging: Settings { get }
  var drain: DrainSettings { get }
  /// Settings that are valid, but probably not what the operator wants.
  var warnings: [String] { get }
  /// Flags whose default would expose more keys, allow writes, or select another cluster.
  var guardedFlags: Set<String> { get }
  func origin(of flag: String) -> SettingOrigin
  /// Takes over the value of one flag.
  mutating func adopt(_ flag: Flag<Self>, from new: Self)
}

/// A setting whose value in the configuration file differs from the one in effect.
package struct SettingChange: Equatable, Sendable {
  package let flag: String
  /// The flag with both values, without passwords.
  package let text: String
}

extension ProgramSettings {
  package var warnings: [String] { [] }

  package mutating func adopt(_ flag: Flag<Self>, from new: Self) { flag.copy(from: new, to: &self) }

  /// Why `new` must not replace these settings: it reverts a guarded flag by omission, as a misspelled key or a truncated file would.
  package func omission(in new: any ProgramSettings) -> String? {
    let change = changes(to: Self.cast(new)).first {
      new.guardedFlags.contains($0.flag) && new.origin(of: $0.flag) == .byDefault
    }
    return change.map {
      "the key \($0.flag) is missing, which would change \($0.text); set it explicitly if that is intended"
    }
  }

  /// Takes over the `reloadable` flags from `new`, and returns all differences, including those that were not applied.
  package mutating func update(_ reloadable: Set<String>, from new: any ProgramSettings) -> [SettingChange] {
    let new = Self.cast(new)
    defer { for flag in Self.allFlags where reloadable.contains(flag.name) { adopt(flag, from: new) } }
    return changes(to: new)
  }

  private static func cast(_ settings: any ProgramSettings) -> Self {
    guard let own = settings as? Self else { broken("a reload changed the command") }
    return own
  }

  private func changes(to new: Self) -> [SettingChange] {
    Self.allFlags.filter { $0.text(of: self) != $0.text(of: new) }.map { flag in
      let shown = [self, new].map { goQuoted(SecretFlags.redacted(flag.text(of: $0), of: flag.name)) }
      return SettingChange(flag: flag.name, text: "\(flag.name) from \(shown[0]) to \(shown[1])")
    }
  }
}

extension Settings: ProgramSettings {
  package static var commandName: String { "etcd" }
  package static var allFlags: [Flag<Settings>] { MemberFlag.all.map(\.flag) }
  package var logging: Settings { self }
  package var guardedFlags: Set<String> {
    ["proxy-namespace", "proxy-namespace-isolation", "proxy-tenants-file"]
  }

  package mutating func adopt(_ flag: Flag<Settings>, from new: Settings) {
    flag.copy(from: new, to: &self)
    origins[flag.name] = new.origins[flag.name]
    if flag.name == "enable-log-rotation" { logRotation = new.logRotation }
  }
}

/// Reads the configuration of a running program again. Returns it with its warnings.
package func configureAgain(_ input: ConfigInput) throws(ConfigFailure) -> (
  any ProgramSettings, warnings: [String]
) {
  var reader = ConfigReader(input: input)
  switch configure(input, &reader) {
  case .run(let settings, let notes): return (settings, notes.filter { $0.level == .warning }.map(\.message))
  case .proxy(let settings): return (settings, settings.warnings)
  case .gateway(let settings): return (settings, settings.warnings)
  case .grpcProxy(let settings): return (settings, settings.warnings)
  case .exit(_, _, let errors): throw reader.failure ?? .bare(String(errors.dropLast()))
  case .check, .token: throw .bare("these settings start no server")
  }
}
