/// Exit codes. As etcd 3.4: etcdctl/ctlv3/command/error.go.
struct ExitCode: RawRepresentable, Equatable {
  var rawValue: Int32
  static let error = ExitCode(rawValue: 1)
  static let badConnection = ExitCode(rawValue: 2)
  /// Invalid input of `txn` or `watch`.
  static let invalidInput = ExitCode(rawValue: 3)
  /// A known flag with an unsupported value.
  static let badFeature = ExitCode(rawValue: 4)
  static let interrupted = ExitCode(rawValue: 5)
  static let io = ExitCode(rawValue: 6)
  static let badArguments = ExitCode(rawValue: 128)
}

/// Ends a command with `Error: TEXT` on standard error and an exit code. An empty text prints nothing.
struct Failure: Error, Equatable {
  var code: ExitCode
  var text: String

  init(_ code: ExitCode, _ text: String) {
    self.code = code
    self.text = text
  }

  static func badArguments(_ text: String) -> Failure { Failure(.badArguments, text) }
  /// The command has already printed the error.
  static let reported = Failure(.error, "")
}
