import EtcdBase

/// A message from before the log exists. Logged or printed later.
package struct ConfigNote: Sendable {
  /// Nil: printed on standard error without the form of a log line. As etcd 3.4 for warnings about old flags.
  package var level: LogLevel?
  /// Package named in the log line.
  package var package: String = ""
  package var message: String
  /// Fields that the zap format adds to the message.
  package var fields: [LogField] = []

  package init(level: LogLevel? = nil, package: String = "", message: String, fields: [LogField] = []) {
    self.level = level
    self.package = package
    self.message = message
    self.fields = fields
  }

  /// The line to print, with its newline.
  package func line(_ format: LogFormat, at time: WallTime) -> String {
    guard let level else { return message + "\n" }
    return format.line(level, package: package, message: message, fields: fields, at: time)
  }
}
