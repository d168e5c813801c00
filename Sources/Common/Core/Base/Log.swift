/// The severity of a log line, with zap's names. capnslog's letters are derived from it.
package enum LogLevel: Int, Comparable, Sendable, CaseIterable {
  case debug, info, notice, warning, error, critical
  package static func < (a: LogLevel, b: LogLevel) -> Bool { a.rawValue < b.rawValue }
}

/// A named value of a log line. zap prints it as JSON, capnslog omits it.
package struct LogField: Sendable {
  package enum Value: Sendable {
    case text(String), integer(Int64), unsigned(UInt64), flag(Bool), texts([String])
    case span(TimeSpan)
  }
  package var name: String
  package var value: Value
  package init(_ name: String, _ value: Value) {
    self.name = name
    self.value = value
  }
  package init(_ name: String, _ value: String) { self.init(name, .text(value)) }
  package init(_ name: String, _ value: Int) { self.init(name, .integer(Int64(value))) }
  package init(_ name: String, _ value: UInt64) { self.init(name, .unsigned(value)) }
  package init(_ name: String, _ value: Bool) { self.init(name, .flag(value)) }
  package init(_ name: String, _ value: TimeSpan) { self.init(name, .span(value)) }
}

/// The version of a log line for the zap format.
package struct ZapLine: Sendable {
  package var level: LogLevel
  package var message: String
  package var fields: [LogField]
  package init(_ level: LogLevel, _ message: String, _ fields: LogField...) {
    self.level = level
    self.message = message
    self.fields = fields
  }
}

/// Receives log lines. The program creates it and owns its clock and descriptors.
package protocol LogSink: Sendable {
  /// True if a line of this level from this package would be written. Must be cheap.
  func accepts(_ level: LogLevel, package: String) -> Bool
  func write(_ level: LogLevel, package: String, message: String, fields: [LogField])
  /// The format of the lines.
  var format: LogFormat { get }
  /// As `RepeatedLines.admit`, for the statement at this place in the source.
  func admit(_ cause: String, of statement: String) -> Int?
}

extension LogSink {
  package var format: LogFormat { .capnslog }
  package func admit(_ cause: String, of statement: String) -> Int? { 0 }
}

/// Writes the log lines of one package. `package` is the name that capnslog prints, such as `etcdserver` or `raft`.
package struct Log: Sendable {
  package let sink: any LogSink
  package let package: String
  package init(_ sink: any LogSink, package: String) {
    self.sink = sink
    self.package = package
  }

  package func callAsFunction(_ level: LogLevel, _ message: @autoclosure () -> String, _ fields: LogField...) {
    guard sink.accepts(level, package: package) else { return }
    sink.write(level, package: package, message: message(), fields: fields)
  }
  /// Writes a line whose text in etcd differs between the two formats.
  package func callAsFunction(
    _ level: LogLevel, _ message: @autoclosure () -> String, zap: @autoclosure () -> ZapLine
  ) {
    guard sink.format == .zap else { return self(level, message()) }
    let line = zap()
    guard sink.accepts(line.level, package: package) else { return }
    sink.write(line.level, package: package, message: line.message, fields: line.fields)
  }
  /// Like `zap:`, for a line whose zap text scripts search for: the plain format gets both `message` and `line`.
  package func callAsFunction(_ level: LogLevel, _ message: @autoclosure () -> String, matched line: ZapLine) {
    if sink.format != .zap { self(level, message()) }
    self(matched: line)
  }
  /// Writes a line of etcd 3.5 to 3.7 that scripts search for. Those releases log only JSON, so the scripts select no format, and
  /// some match fields with their quotes. The plain format therefore carries the JSON object as its message.
  package func callAsFunction(matched line: ZapLine) {
    guard sink.accepts(line.level, package: package) else { return }
    if sink.format == .zap {
      sink.write(line.level, package: package, message: line.message, fields: line.fields)
    } else {
      sink.write(line.level, package: package, message: LogFormat.embedded(line), fields: [])
    }
  }
  /// Call it before logging why a start failed. Bitnami's start script follows the log until it finds `"level":"fatal"`, and would
  /// otherwise wait forever for a member that has exited. In the zap format, the line with the reason has that level itself.
  package func markFailedStart() {
    if sink.format != .zap { self(matched: ZapLine(.critical, "failed to start")) }
  }
  /// The log for a line that every failed request or refused connection would repeat; nil if the line is to be skipped. Each calling
  /// statement and cause is paced separately, across all threads. A log with debug lines skips nothing.
  package func paced(by cause: String = "", file: StaticString = #fileID, line: Int = #line) -> Log? {
    if sink.accepts(.debug, package: package) { return self }
    return sink.admit(cause, of: "\(file):\(line)").map {
      $0 == 0 ? self : Log(ReminderSink(sink: sink, skipped: $0), package: package)
    }
  }
  /// The same sink under another package name.
  package func named(_ package: String) -> Log { Log(sink, package: package) }
  /// The same log without the lines below a warning, unless it shows debug lines.
  package var quiet: Log { Log(QuietSink(sink: sink), package: package) }
  /// A log that discards all lines, for tests and tools.
  package static let silent = Log(SilentSink(), package: "")
}

private struct SilentSink: LogSink {
  func accepts(_ level: LogLevel, package: String) -> Bool { false }
  func write(_ level: LogLevel, package: String, message: String, fields: [LogField]) {}
}

/// Adds the number of skipped lines. In the zap format it is a field, because tools match the whole message.
private struct ReminderSink: LogSink {
  let sink: any LogSink
  let skipped: Int
  var format: LogFormat { sink.format }
  func accepts(_ level: LogLevel, package: String) -> Bool { sink.accepts(level, package: package) }
  func write(_ level: LogLevel, package: String, message: String, fields: [LogField]) {
    let others = format == .zap ? "" : "; \(skipped) others since the last such line"
    let count = format == .zap ? [LogField("skipped-lines", skipped)] : []
    sink.write(level, package: package, message: message + others, fields: fields + count)
  }
}

private struct QuietSink: LogSink {
  let sink: any LogSink
  func admit(_ cause: String, of statement: String) -> Int? { sink.admit(cause, of: statement) }
  var format: LogFormat { sink.format }
  func accepts(_ level: LogLevel, package: String) -> Bool {
    sink.accepts(level < .warning ? .debug : level, package: package)
  }
  func write(_ level: LogLevel, package: String, message: String, fields: [LogField]) {
    sink.write(level, package: package, message: message, fields: fields)
  }
}
