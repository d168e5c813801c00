import EtcdBase

/// A flag of `etcd`, with its key in the configuration file.
package struct MemberFlag: Sendable {
  let flag: Flag<Settings>
  let group: Group
  let file: FileKey
  let support: Support

  init(
    _ name: String, _ kind: Flag<Settings>.Kind, _ defaultText: String, _ group: Group, file: FileKey = .top,
    support: Support = .full, nameSince36: String? = nil, _ help: String, _ traits: FlagTraits = []
  ) {
    flag = Flag(name, kind, defaultText, help, shorthand: nameSince36, traits)
    self.group = group
    self.file = file
    self.support = support
  }

  /// A flag that other programs have too.
  ///
  /// - Parameter note: follows its help text.
  init(_ flag: Flag<Settings>, _ group: Group, _ note: String? = nil) {
    self.flag = flag.spelled(help: note.map { flag.help + " " + $0 })
    self.group = group
    file = .top
    support = .full
  }

  package var name: String { flag.name }
  /// The second name. Most flags lost their `experimental-` in etcd 3.6. Both names work everywhere.
  var nameSince36: String? { flag.shorthand }
  var names: [String] { [name] + (nameSince36.map { [$0] } ?? []) }
  var variables: [String] { names.map { variableName("ETCD", flag: $0) } }
  var defaultText: String { flag.defaultText }
  var help: String { flag.help }

  private static let byName = Dictionary(
    uniqueKeysWithValues: all.flatMap { flag in flag.names.map { ($0, flag) } })
  static func named(_ name: String) -> MemberFlag? { byName[name] }

  /// The key in the configuration file.
  enum FileKey: Sendable, Hashable {
    case none
    /// The flag's name. Proxy keys are read after all others.
    case top, proxy
    /// In `client-transport-security` or `peer-transport-security`.
    case client(String), peer(String)
  }

  enum Support: Sendable, Hashable {
    case full
    /// etcd 3.4 ignores this flag. Accepted with a warning.
    case removed
    /// An old name of other flags. Accepted with a warning.
    case alias(String)
    /// Has no effect, for this reason. Accepted with a warning.
    case noEffect(String)
    /// Not built, for this reason. Any value other than the default stops the start.
    case unsupported(String)
  }

  /// Headings of the help text.
  enum Group: String, Sendable, CaseIterable {
    case member = "Member"
    case backup = "Backups"
    case clustering = "Clustering"
    case security = "Security"
    case auth = "Auth"
    case monitoring = "Profiling and Monitoring"
    case logging = "Logging"
    case clientPorts = "Client ports"
    case proxy = "HTTP proxy"
    case experimental = "Experimental feature"
    case unsafe = "Unsafe feature"
    case unbuilt = "Unsupported (etcd 3.5 and 3.6)"
    case startup = "Start"
    case deprecated = "TO BE DEPRECATED"
    case ignored = "Accepted and ignored (obsolete since v2.3)"
  }
}

extension Settings {
  /// The value of a flag, in the form that the command line accepts.
  package func text(ofFlag name: String) -> String {
    guard let flag = MemberFlag.named(name) else { broken("no flag --\(name)") }
    return flag.flag.text(of: self)
  }
}

extension MemberFlag {
  /// The notes about a second name and incomplete support, in the help text and the sample file.
  var supportNote: String? {
    let limits: String? =
      switch support {
      case .full, .removed: nil
      case .alias(let meaning): "Deprecated; use \(meaning)."
      case .noEffect(let reason): "Has no effect: \(reason)."
      case .unsupported(let reason): "Not supported: \(reason)."
      }
    let notes = [nameSince36.map { "Alias: --\($0)." }, limits].compactMap { $0 }
    return notes.isEmpty ? nil : notes.joined(separator: " ")
  }

  /// The warning to log when the flag is set to `text`.
  func warning(_ text: String) -> ConfigNote? {
    let remark: String? =
      switch support {
      case .removed: "is no longer supported - ignoring."
      case .alias(let meaning): "is deprecated; it is taken as \(meaning)"
      case .noEffect(let reason): text == defaultText ? nil : "has no effect: \(reason)"
      case .full, .unsupported: nil
      }
    return remark.map { ConfigNote(level: .warning, package: "pkg/flags", message: "flag \"-\(name)\" \($0)") }
  }
}
