import EtcdBase

extension LogSettings {
  /// Selects the logger if no flag has, and checks that the settings fit together.
  mutating func complete(_ origins: inout [String: SettingOrigin]) throws(ConfigFailure) {
    selectLogger(&origins)
    if lineFormat == "console", logger != LogFormat.zap.rawValue {
      throw .verifying("--log-format=console needs --logger=zap")
    }
    if rotates { try checkRotation() }
    switch logger {
    case "capnslog":
      if !debug { try checkLevel() }
      guard outputs.count == 1, let output = outputs.first else {
        throw .verifying("--logger=capnslog supports only 1 value in '--log-outputs', got \(goQuoted(outputs))")
      }
      guard Self.plainOutputs.contains(output) else {
        throw .verifying(
          "unknown log-output \(goQuoted(output)) (only supports \"default\", \"stderr\", \"stdout\")")
      }
    case "zap":
      if outputs.count > 1, outputs.contains("default") {
        throw .verifying("multi logoutput for \"default\" is not supported yet")
      }
      if outputs.count > 1, outputs.contains("systemd/journal") {
        throw .verifying(
          "running with systemd/journal but other '--log-outputs' values (\(goQuoted(outputs))) are configured with 'default'; override 'default' value with something else"
        )
      }
      try checkLevel()
    default:
      throw .verifying(
        "unknown logger option \(goQuoted(logger))" + choiceHint(LogFormat.allCases.map(\.rawValue)))
    }
  }

  var unknownLevel: ConfigFailure {
    let levels: [String] = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"]
    return .verifying("unknown level \(goQuoted(levelName))" + choiceHint(levels))
  }

  /// etcd 3.4 panics here, with exit code 2. We print an error and keep the exit code.
  private func checkLevel() throws(ConfigFailure) {
    if LogLevel(flagValue: levelName) == nil { throw unknownLevel }
  }

  /// The outputs that the plain log supports, one at a time.
  private static let plainOutputs: [String] = ["default", "stderr", "stdout"]

  /// Since 3.5 zap is etcd's only logger, so configurations for those releases do not name it. Select it when a setting needs it.
  private mutating func selectLogger(_ origins: inout [String: SettingOrigin]) {
    guard origins["logger"] == nil else { return }
    // An empty name is a mistake that the checks of the plain log report.
    let named: [String] = outputs.filter { !$0.isEmpty }
    let needsZap: Bool = named.count > 1 || !named.allSatisfy(Self.plainOutputs.contains)
    let laterFlag: String? = ["log-format", "enable-log-rotation"].first { origins[$0] != nil }
    guard let cause: String = laterFlag ?? (needsZap ? "log-outputs" : nil) else { return }
    logger = LogFormat.zap.rawValue
    origins["logger"] = .derived("--\(cause)")
  }

  /// As etcd 3.5: embed/config_logging.go, setupLogRotation.
  private func checkRotation() throws(ConfigFailure) {
    guard outputs.count(where: { !Self.plainOutputs.contains($0) && $0 != "systemd/journal" }) == 1 else {
      throw .verifying("--log-outputs requires a single file path when --log-rotate-config-json is defined")
    }
    _ = try LogRotation(parsing: rotationText)
  }
}

/// The log flags that only `etcd` has.
extension ConfigReader {
  mutating func checkLogging() throws(ConfigFailure) {
    try mergeOutputs()
    warnOfOldLogging()
    var logging: LogSettings = settings.logging
    defer { settings.logging = logging }
    try logging.complete(&settings.origins)
    if logging.format == .capnslog { checkPackageLevels() }
  }

  private mutating func mergeOutputs() throws(ConfigFailure) {
    let old = settings.oldLogOutputs
    let new = settings.logging.outputs
    if old.count > new.count {
      note(bare: "'--log-output' flag has been deprecated! Please use '--log-outputs'!")
      settings.logging.outputs = old
    } else if old.count == new.count {
      if old.count > 1 {
        throw .verifying("both '--log-output' and '--log-outputs' are set; only set '--log-outputs'")
      }
      if old.isEmpty { throw .verifying("either '--log-output' or '--log-outputs' flag must be set") }
      if old == new, old != ["default"] {
        throw .verifying(
          "'--log-output=\(goQuoted(old))' and '--log-outputs=\(goQuoted(new))' are incompatible; only set --log-outputs"
        )
      }
      if old != ["default"] {
        note(bare: "[WARNING] Deprecated '--log-output' flag is set to \(goQuoted(old))")
        note(bare: "Please use '--log-outputs' flag")
        // etcd 3.4 only warns and ignores the old flag. We use its value.
        if new == ["default"] { settings.logging.outputs = old }
      }
    }
  }

  private mutating func warnOfOldLogging() {
    if settings.logging.debug {
      note(bare: "[WARNING] Deprecated '--debug' flag is set to true (use '--log-level=debug' instead)")
      if settings.logging.levelName != "debug" {
        note(
          bare:
            "[WARNING] Deprecated '--debug' flag is set to true with inconsistent '--log-level=\(settings.logging.levelName)' flag"
        )
      }
    }
    if settings.logging.logger == "capnslog", settings.origins["logger"] != nil {
      note(bare: "[WARNING] Deprecated '--logger=capnslog' flag is set; use '--logger=zap' flag instead")
    }
    if !settings.logging.packageLevelsText.isEmpty {
      note(
        bare:
          "[WARNING] Deprecated '--log-package-levels=\(settings.logging.packageLevelsText)' flag is set; use '--logger=zap' flag instead"
      )
    }
  }

  private mutating func checkPackageLevels() {
    guard !settings.logging.packageLevelsText.isEmpty else { return }
    do { _ = try PackageLogLevels(parsing: settings.logging.packageLevelsText) } catch {
      note(.warning, "embed", "couldn't parse log level string: \(error.text), continuing with default levels")
    }
  }
}
