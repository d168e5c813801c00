import EtcdBase

/// The settings of automatic membership.
package struct JoinSettings: Sendable {
  /// `--join` as given; empty if the feature is off.
  package var text: String = ""
  package var clusterSize: Int = 0
  package var secretFile: String = ""
  /// A second secret, whose certificates and signatures are accepted too; empty for none.
  package var trustedSecretFile: String = ""
  /// `--extra-hosts`.
  package var extraHosts: [String] = []
  /// This machine's name and addresses, if there is a secret.
  var machineHosts: [String] = []
  package var replaceAfter: TimeSpan = .zero
  var bootstrap: String = ""
  /// Parsed from `text`; nil if the feature is off.
  package internal(set) var target: JoinTarget?

  package var isOn: Bool { !text.isEmpty }
  package var needsInit: Bool { bootstrap == "manual" }
}

extension Settings {
  /// With `--join`, a standby serves as a proxy only on request, although that is the flag's default for discovery.
  package var isStandbyProxy: Bool { origins["discovery-fallback"] != nil && discoveryFallback == "proxy" }
}
