import EtcdBase
import Synchronization

/// Keeps what is logged.
package final class KeptLines: LogSink {
  package let format: LogFormat
  private let lines = Mutex<[String]>([])

  package init(_ format: LogFormat) { self.format = format }

  package func accepts(_ level: LogLevel, package: String) -> Bool { true }
  package func write(_ level: LogLevel, package: String, message: String, fields: [LogField]) {
    lines.withLock { $0.append("\(package): \(message)") }
  }
  package func take() -> [String] {
    lines.withLock { lines in
      defer { lines = [] }
      return lines
    }
  }
}
