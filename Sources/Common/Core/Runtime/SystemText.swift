import Glibc

/// The system's text for an error number, its first letter small, as Go prints it.
package func systemText(_ code: Int32) -> String {
  if code == ETIMEDOUT { return "i/o timeout" }
  guard let text = strerror(code) else { return "errno \(code)" }
  let message = String(cString: text)
  guard let first = message.first, message.dropFirst().first?.isUppercase != true else { return message }
  return first.lowercased() + message.dropFirst()
}

/// The system's text for a signal, such as "Killed".
package func signalText(_ signal: Int32) -> String {
  strsignal(signal).map { String(cString: $0) } ?? "signal \(signal)"
}
