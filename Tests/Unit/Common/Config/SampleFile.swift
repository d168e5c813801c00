import EtcdBase

@testable import EtcdConfig

/// The text of `configs/etcd.conf.yml`, made from the table of flags.
enum SampleFile {
  /// Every key with its help text and its default. Old names are commented out.
  static let text: String = {
    var out = """
      # Sample configuration file that lists every member setting with its default value.
      #
      #   etcd --config-file etcd.conf.yml                  start a member
      #   etcd --config-file etcd.conf.yml --check-config   print the effective settings
      #
      # With a configuration file, flags and ETCD_ variables are ignored. All keys are optional.
      #
      # Durations accept a unit: 500ms, 10s, 168h. Go etcd accepts only plain numbers, which are
      # nanoseconds unless the description specifies milliseconds or seconds.

      """
    for group in MemberFlag.Group.allCases where group != .ignored && group != .startup && group != .security {
      out += section(group, MemberFlag.all.filter { $0.group == group && isOfTheFile($0.file) }, indent: "")
    }
    out += section(
      .security, MemberFlag.all.filter { $0.group == .security && isOfTheFile($0.file) }, indent: "")
    out += transport("client") { if case .client = $0 { true } else { false } }
    out += transport("peer") { if case .peer = $0 { true } else { false } }
    return out
  }()

  private static func isOfTheFile(_ key: MemberFlag.FileKey) -> Bool { key == .top || key == .proxy }

  private static func section(_ group: MemberFlag.Group, _ flags: [MemberFlag], indent: String) -> String {
    flags.isEmpty ? "" : "\n# ---- \(group.rawValue) ----\n" + flags.map { entry($0, indent: indent) }.joined()
  }

  private static func transport(_ side: String, _ belongs: (MemberFlag.FileKey) -> Bool) -> String {
    let flags = MemberFlag.all.filter { belongs($0.file) }
    let head = side == "client" ? "TLS for client connections." : "TLS for peer connections."
    return "\n# \(head)\n\(side)-transport-security:\n" + flags.map { entry($0, indent: "  ") }.joined()
  }

  private static func entry(_ flag: MemberFlag, indent: String) -> String {
    var out = "\n"
    for line in Help.wrapped(flag.help, width: 96 - indent.count) { out += "\(indent)# \(line)\n" }
    if let note = flag.supportNote { out += "\(indent)# \(note)\n" }
    // An explicit `*` would let browsers use any name.
    if flag.name == "host-whitelist" { return out + "#host-whitelist: '*,etcd.example.com'\n" }
    let isOld = if case .alias = flag.support { true } else { flag.group == .deprecated }
    let value = value(flag)
    return out + "\(indent)\(isOld ? "#" : "")\(key(flag)):\(value.isEmpty ? "" : " " + value)\n"
  }

  private static func key(_ flag: MemberFlag) -> String {
    switch flag.file {
    case .client(let inner), .peer(let inner): inner
    case .top, .proxy, .none: flag.name
    }
  }

  /// The default in YAML. An empty text is written as no value, which keeps the default.
  private static func value(_ flag: MemberFlag) -> String {
    switch flag.flag.goType {
    case "string": flag.defaultText.isEmpty ? "" : "'\(flag.defaultText)'"
    case "[]string": flag.defaultText.isEmpty ? "[]" : "[\(flag.defaultText)]"
    // Go etcd must be able to read its own keys.
    case "time.Duration" where flag.group != .backup: duration(flag.defaultText)
    default: flag.defaultText
    }
  }

  private static func duration(_ text: String) -> String {
    do { return String(try GoDuration.parse(text).nanoseconds) } catch {
      broken("default \(text): \(error.text)")
    }
  }
}
