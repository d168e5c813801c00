import EtcdBase
import EtcdPlatform

/// The release of Go's tools whose output formats `etcdctl` and `etcdutl` print.
package enum OutputVersion: String {
  /// The formats of 3.4 and 3.5. Later additions come last, so that scripts find their columns.
  case standard = ""
  case v37 = "3.7"

  static let variable: String = "ETCDCTL_OUTPUT_VERSION"

  /// Throws for an unknown value: a script would otherwise read the wrong columns.
  package static func fromEnvironment() throws(Failure) -> OutputVersion {
    let text: String = ProcessEnvironment[variable] ?? ""
    guard let version = OutputVersion(rawValue: text) else {
      throw .badArguments("invalid value \(goQuoted(text)) for \(variable): set it to 3.7, or unset it")
    }
    return version
  }
}
