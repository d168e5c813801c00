import EtcdBase

/// Why the settings were refused. Each case is printed in its own form, as etcd 3.4 does.
package enum ConfigFailure: Error, Hashable, Sendable, CustomStringConvertible {
  /// Found while the settings are checked. Printed as "error verifying flags, …".
  case verifying(String)
  /// Found at the start of the member. Printed alone, at the log level that ends the program.
  case fatal(String)
  /// A flag and its environment variable are both set.
  case conflict(String)
  /// Printed on standard error without the form of a log line.
  case bare(String)
  /// Printed as a log line that names no package.
  case unnamed(String)
  /// `--listen-client-urls` is set without `--advertise-client-urls`. Printed as `verifying`, with a second line.
  case unadvertised

  /// The reason, without the form of a log line.
  package var text: String {
    switch self {
    case .verifying(let text), .fatal(let text), .conflict(let text), .bare(let text), .unnamed(let text):
      text
    case .unadvertised: "--advertise-client-urls is required when --listen-client-urls is set explicitly"
    }
  }

  package var description: String { text }

  /// The lines for standard error. As etcd 3.4: etcdmain/etcd.go, startEtcdOrProxyV2.
  package func lines(_ format: LogFormat, at time: WallTime) -> String {
    func line(_ level: LogLevel, _ package: String, _ message: String, _ fields: [LogField] = []) -> String {
      format.line(level, package: package, message: message, fields: fields, at: time)
    }
    let cause = [LogField("error", text)]
    switch (self, format) {
    case (.bare(let text), _): return text + "\n"
    case (.unnamed(let text), _):
      return LogFormat.capnslog.line(.info, package: "", message: text, at: time)
    case (.conflict(let text), _):
      return LogFormat.capnslog.line(.critical, package: "pkg/flags", message: text, at: time)
    case (.fatal, .zap): return line(.critical, "etcdmain", "failed to start", cause)
    case (.fatal, .capnslog): return line(.critical, "etcdmain", text)
    case (.verifying, .zap): return line(.warning, "etcdmain", "failed to verify flags", cause)
    case (.verifying, .capnslog):
      return line(.error, "etcdmain", "error verifying flags, \(text). See 'etcd --help'.")
    case (.unadvertised, _):
      let advice: String =
        "When listening on specific address(es), this etcd process must advertise accessible url(s) to each connected client."
      return Self.verifying(text).lines(format, at: time)
        + (format == .zap
          ? line(.warning, "etcdmain", "advertise client URLs are not set", cause)
          : line(.error, "etcdmain", advice))
    }
  }
}
