import EtcdBase
import EtcdConfig
import EtcdPlatform

/// Reads flags from `ETCDCTL_` variables. As etcd 3.4: pkg/flags/flag.go, SetPflagsFromEnv and verifyEnv.
package enum Environment {
  /// `ETCDCTL_DIAL_TIMEOUT` for `dial-timeout`.
  package static func variable(_ flag: String) -> String { variableName("ETCDCTL", flag: flag) }

  static func ofThisProcess() -> [(name: String, value: String)] {
    ProcessEnvironment.entries.compactMap { $0.cut(at: "=") }.map { ($0.before, $0.after) }
  }

  /// Throws if a flag is set both by a variable and on the command line. Ignores invalid values as etcd 3.4 does, but
  /// with a warning.
  static func apply(
    _ variables: [(name: String, value: String)], to values: inout FlagValues, _ flags: [CommandFlag],
    known: Set<String>
  ) throws(Failure) {
    let given = Set(flags.filter { values.isChanged($0.name) }.map { variable($0.name) })
    let byVariable = Dictionary(flags.map { (variable($0.name), $0) }, uniquingKeysWith: { first, _ in first })
    for (name, value) in variables where name.hasPrefix("ETCDCTL_") && name != "ETCDCTL_API" {
      if given.contains(name) {
        LogLines.plain(
          "C",
          "conflicting environment variable \(goQuoted(name)) is shadowed by corresponding command-line flag "
            + "(either unset environment variable or disable flag)")
        throw .reported
      }
      if let flag = byVariable[name], !value.isEmpty {
        do throws(InvalidFlagValue) { try flag.set(value, on: &values, .pflag) } catch {
          // These flags are insecure by default.
          if ["insecure-transport", "insecure-discovery"].contains(flag.name) {
            throw .badArguments("invalid value \(goQuoted(value)) for \(name): write true or false")
          }
          LogLines.plain("W", "ignored invalid value \(goQuoted(value)) for \(name): \(error.reason)")
        }
      } else if !known.contains(name) {
        let meant: String = didYouMean(name, Array(byVariable.keys))
        LogLines.plain("W", "unrecognized environment variable \(name)=\(value)\(meant)")
      }
    }
  }
}
