import EtcdBase

/// A subcommand that starts a proxy: its flags, and what they mean.
struct ProxyCommand: Sendable {
  let name: String
  /// One sentence for the help text.
  var purpose: String = ""
  let flags: [Flag<ProxyCommandLine>]
  /// Returns the first conflict between the values, or nil.
  var verify: @Sendable (ProxyCommandLine) -> String? = { _ in nil }
  /// Completes the settings with what the flags of Go's command imply.
  var translate: @Sendable (ProxyCommandLine, inout ProxySettings) -> Void = { _, _ in }

  static let proxy: ProxyCommand = ProxyCommand(name: "proxy", flags: ProxyFlag.all)

  /// Settings for which this command has no flag have the defaults of `etcd proxy`.
  var defaults: ProxyCommandLine {
    (ProxyFlag.all + flags).reduce(into: ProxyCommandLine(command: self)) { $1.applyDefault(to: &$0) }
  }
}

/// The flags of `etcd proxy`, `etcd gateway start` or `etcd grpc-proxy start`, as the operator has written them.
package struct ProxyCommandLine: ProgramSettings, CommonFlagOwner {
  let command: ProxyCommand
  var given: ProxySettings = ProxySettings()
  var older: OlderProxyFlags = OlderProxyFlags()
  var certificateDirectory: String = ""
  package var configFile: String = ""
  var checksOnly: Bool = false
  var printsConfig: Bool = false
  package var origins: [String: SettingOrigin] = [:]
  package internal(set) var warnings: [String] = []

  package var commandName: String { command.name }
  package var flags: [Flag<Self>] { command.flags }

  package var proxySettings: ProxySettings {
    var settings: ProxySettings = withImpliedRestrictions.given
    settings.hasDirectory = isSet("data-dir")
    settings.timings.hasFailureWait = isSet("failure-wait")
    settings.timings.hasDialTimeout = isSet("dial-timeout")
    settings.timings.hasWriteTimeout = isSet("write-timeout")
    if !given.join.isEmpty, !isSet("refresh-interval") {
      settings.timings.refreshInterval = Limits.Upstream.joinRefreshInterval
    }
    if !certificateDirectory.isEmpty { expandCertificateDirectory(into: &settings) }
    command.translate(self, &settings)
    settings.clientPorts.browserHosts = browserHosts(
      clientPorts.hostWhitelist, addresses: settings.advertisedURLs + settings.listenAddresses)
    settings.toleratesPlainMembers = isSet("require-tls") && !given.requiresTLS
    return settings
  }

  private func expandCertificateDirectory(into settings: inout ProxySettings) {
    let directory = CertificateDirectory(certificateDirectory)
    func assign(to files: inout TLSFiles) {
      files.certificateFile = directory.certFile
      files.keyFile = directory.keyFile
      files.trustedCAFile = directory.caFile
    }
    assign(to: &settings.memberTLS)
    if !given.isTCP { assign(to: &settings.clientTLS) }
    settings.features.certificate = .directory(
      mayForwardIdentity: !isSet("forward-identity") || proxyFeatures.forwardsIdentity)
  }

  /// Starts the proxy, or prints the page of `--check-config`.
  var outcome: ConfigOutcome {
    var line: Self = self
    line.warnings += given.features.mirror.warnings
    guard checksOnly else { return .proxy(line) }
    let shown: Self = withImpliedRestrictions
    let page: [String] = flags.filter { !$0.traits.contains(.startup) }.map {
      Help.setting($0.name, SecretFlags.redacted($0.text(of: shown), of: $0.name), shown.origin(of: $0.name))
    }
    return .check(line, standardOutput: page.joined(), standardError: "")
  }

  package var logging: LogSettings {
    get { given.logging }
    set { given.logging = newValue }
  }
  var discovery: DiscoverySettings {
    get { given.discovery }
    set { given.discovery = newValue }
  }
  var clientPorts: ClientPortSettings {
    get { given.clientPorts }
    set { given.clientPorts = newValue }
  }
  var tls: TLSOptions {
    get { given.tls }
    set { given.tls = newValue }
  }
  var proxyFeatures: ProxyFeatures {
    get { given.features }
    set { given.features = newValue }
  }
}
