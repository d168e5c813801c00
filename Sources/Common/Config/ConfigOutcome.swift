import EtcdBase

/// The result of `configure`.
package enum ConfigOutcome: Sendable {
  /// Start with these settings. Log the notes first, in their order.
  case run(Settings, notes: [ConfigNote])
  /// `etcd proxy`, `etcd gateway start` or `etcd grpc-proxy start`.
  case proxy(ProxyCommandLine)
  /// `etcd discovery-token`.
  case token(DiscoveryTokenSettings)
  /// `--check-config`: print this text, then every reason why a start with these settings would fail, and end.
  case check(any ProgramSettings, standardOutput: String, standardError: String)
  /// Print and end. Exit codes as etcd 3.4: 0 done, 1 refused, 2 unknown flag or bad value.
  case exit(code: Int32, standardOutput: String, standardError: String)
}

/// Everything that `configure` reads.
package struct ConfigInput: Sendable {
  /// Why a file could not be read, in Go's words: "open f.yml: no such file or directory".
  package struct FileFailure: Error, Sendable {
    package let text: String
    package init(_ text: String) { self.text = text }
  }
  /// The local address of the default route, or the reason why there is none.
  package enum DefaultHost: Sendable {
    case address(String)
    case none(reason: String)
  }

  /// Without the program's name.
  package var arguments: [String]
  /// `NAME=value`, in the system's order.
  package var environment: [String]
  package var now: WallTime
  package var readFile: @Sendable (String) -> Result<Bytes, FileFailure>
  /// Called only if a listener is bound to every address and no address is advertised.
  package var defaultHost: @Sendable () -> DefaultHost
  /// False only if the path is known not to exist.
  package var mayExist: @Sendable (String) -> Bool = { _ in false }
  /// The defaults of `--join`. Nil if the host does not tell.
  package var hostName: @Sendable () -> String? = { nil }
  package var hostAddress: @Sendable () -> String? = { nil }
  /// All addresses of the host, for the certificates that follow from the secret.
  package var hostAddresses: @Sendable () -> [String] = { [] }

  package init(
    arguments: [String], environment: [String], now: WallTime,
    readFile: @escaping @Sendable (String) -> Result<Bytes, FileFailure>,
    defaultHost: @escaping @Sendable () -> DefaultHost
  ) {
    self.arguments = arguments
    self.environment = environment
    self.now = now
    self.readFile = readFile
    self.defaultHost = defaultHost
  }

  func variable(_ name: String) -> String? {
    environment.lazy.compactMap { $0.cut(at: "=") }.first { $0.before == name }?.after
  }

  /// A unit file marks its own value of `ETCD_X` by the same value in `DEFAULT_ETCD_X`. Other settings may override such a variable.
  func isUnitDefault(_ name: String) -> Bool {
    variable("DEFAULT_" + name).map { $0 == variable(name) } ?? false
  }
}
