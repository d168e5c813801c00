/// Ends a command of the v2 mode with text on standard error and an exit code.
struct V2Failure: Error {
  /// As etcd 3.4: etcdctl/ctlv2/command/error.go.
  enum Code: Int32 {
    case badArguments = 1
    case badConnection = 2
    case serverError = 4
    case clusterNotHealthy = 5
  }

  var code: Code
  /// Includes the newlines.
  var text: String

  /// Prints the line unchanged, with exit code 1. For commands that do not work on keys.
  static func plain(_ line: String) -> V2Failure { V2Failure(code: .badArguments, text: line + "\n") }

  /// Turns a `V2Fault` into a plain failure, with `prefix` before its text.
  static func plainly<Value>(_ body: @autoclosure () throws(V2Fault) -> Value, prefix: String = "")
    throws(V2Failure) -> Value
  {
    do throws(V2Fault) { return try body() } catch { throw .plain("\(prefix)\(error)") }
  }

  /// Prints `Error:  TEXT`, and the error of each member.
  static func error(_ code: Code, _ fault: V2Fault) -> V2Failure {
    V2Failure(code: code, text: "Error:  \(fault.description)\n\(fault.detail)")
  }

  static func badArguments(_ text: String) -> V2Failure { error(.badArguments, .other(text)) }
}

/// Why a request failed.
enum V2Fault: Error, CustomStringConvertible {
  /// The server's message, or ours.
  case other(String)
  /// Every member failed, each with its reason. `isConnection`: no member could be reached. `advice`: what to do about
  /// it.
  case unavailable([String], isConnection: Bool, advice: [String])

  var description: String {
    switch self {
    case .other(let text): text
    case .unavailable(let reasons, _, _):
      "client: etcd cluster is unavailable or misconfigured"
        + reasons.enumerated().map { "; error #\($0): \($1)\n" }.joined()
    }
  }

  var detail: String {
    guard case .unavailable(let reasons, _, let advice) = self else { return "" }
    return reasons.enumerated().map { "error #\($0): \($1)\n" }.joined() + "\n"
      + advice.map { "  \($0)\n" }.joined()
  }

  var isConnection: Bool {
    if case .unavailable(_, let isConnection, _) = self { isConnection } else { false }
  }

  static let deadline = V2Fault.other("context deadline exceeded")
  static let noEndpoints = V2Fault.other("client: no endpoints available")
  static let invalidJSON = V2Fault.other(
    "client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint")
}
