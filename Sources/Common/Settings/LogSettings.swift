import EtcdBase

/// Where a program logs, and in which form.
package struct LogSettings: Sendable {
  package var logger: String = ""
  /// `json` or `console`. Only zap has the second.
  package var lineFormat: String = ""
  package var levelName: String = ""
  package var outputs: [String] = []
  package var debug: Bool = false
  package var packageLevelsText: String = ""
  package var rotates: Bool = false
  /// JSON, as given.
  package var rotationText: String = ""

  package init() {}

  package var format: LogFormat { LogFormat(rawValue: logger) ?? .capnslog }
  /// Level for all packages. `--debug` lowers it.
  package var level: LogLevel { debug ? .debug : LogLevel(flagValue: levelName) ?? .info }
  /// Nil without `--enable-log-rotation`.
  package var rotation: LogRotation? { rotates ? try? LogRotation(parsing: rotationText) : nil }
  /// Parsed from `--log-package-levels`. Empty if it is invalid; the start has logged a warning then.
  package var packageLevels: PackageLogLevels {
    guard !packageLevelsText.isEmpty, format == .capnslog else { return PackageLogLevels() }
    return (try? PackageLogLevels(parsing: packageLevelsText)) ?? PackageLogLevels()
  }
}
