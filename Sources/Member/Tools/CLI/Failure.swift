/// Exit codes. As etcd 3.4: etcdctl/ctlv3/command/error.go.
package struct ExitCode: Equatable, Sendable {
  var rawValue: Int32
  package static let error = ExitCode(rawValue: 1)
  package static let badConnection = ExitCode(rawValue: 2)
  /// Invalid input of `txn` or `watch`.
  package static let invalidInput = ExitCode(rawValue: 3)
  /// A known flag with an unsupported value.
  package static let badFeature = ExitCode(rawValue: 4)
  package static let interrupted = ExitCode(rawValue: 5)
  package static let badArguments = ExitCode(rawValue: 128)
}

/// Ends a command with `Error: TEXT` on standard error and an exit code. An empty text prints nothing.
package struct Failure: Error, Equatable {
  package var code: ExitCode
  package var text: String

  package init(_ code: ExitCode, _ text: String) {
    self.code = code
    self.text = text
  }

  package static func badArguments(_ text: String) -> Failure { Failure(.badArguments, text) }
  /// The command has already printed the error.
  package static let reported = Failure(.error, "")

  /// Turns any error of `body` into a failure with its description.
  package static func describing<Value>(code: ExitCode = .error, _ body: () throws -> Value) throws(Failure)
    -> Value
  {
    do { return try body() } catch { throw error as? Failure ?? Failure(code, "\(error)") }
  }
}
