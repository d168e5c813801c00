import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdSettings
import Glibc
import Synchronization

/// The log of a running program. Writes lines to standard error, standard output, files or systemd's journal.
///
/// Any thread may write. Each line is one system call, so lines of several threads do not mix. As etcd 3.4:
/// embed/config_logging.go, but without sampling: lines are dropped only while the output is blocked (see `LogRelay`).
package final class DescriptorLogSink: LogSink {
  /// A destination of log lines.
  private enum Output: Sendable {
    case lines(LogOutput)
    /// `--enable-log-rotation`.
    case rotated(RotatingLogFile)
    /// systemd's socket, which accepts records with fields instead of lines.
    case journal(JournalSocket)
  }

  /// What a reload replaces as a whole.
  private struct Setup {
    let format: LogFormat
    /// `--log-format=console`.
    let isConsole: Bool
    let outputs: [Output]
    let packageLevels: PackageLogLevels
  }

  private let setup: Mutex<Setup>
  private let general: Atomic<Int>
  /// No package has a level of its own, or a level that was set at run time overrides them.
  private let isOneForAll: Atomic<Bool>
  private let repeated: Mutex<[String: RepeatedLines]> = Mutex([:])

  package var format: LogFormat { setup.withLock { $0.format } }
  private var outputs: [Output] { setup.withLock { $0.outputs } }

  /// Opens the outputs of the settings. Appends to files, and creates them with mode 0644.
  package init(_ settings: LogSettings) throws(LogSinkFailure) {
    setup = Mutex(
      Setup(
        format: settings.format, isConsole: settings.lineFormat == "console",
        outputs: try Self.open(settings),
        packageLevels: settings.packageLevels))
    general = Atomic(settings.level.rawValue)
    isOneForAll = Atomic(settings.packageLevelsText.isEmpty)
  }

  /// Continues with the outputs, format and levels of another sink.
  package func adopt(_ other: DescriptorLogSink) {
    let new = other.setup.withLock { $0 }
    setup.withLock { $0 = new }
    level = other.level
    isOneForAll.store(other.isOneForAll.load(ordering: .relaxed), ordering: .relaxed)
  }

  /// The level of packages without a level of their own. May be changed while other threads write.
  package var level: LogLevel {
    get { LogLevel(rawValue: general.load(ordering: .relaxed)) ?? .info }
    set { general.store(newValue.rawValue, ordering: .relaxed) }
  }

  /// Sets the level of all packages, including those with a level of their own. As etcd 3.4: capnslog, SetGlobalLogLevel.
  package func setLevelOfAll(_ level: LogLevel) {
    self.level = level
    isOneForAll.store(true, ordering: .relaxed)
  }

  package func admit(_ cause: String, of statement: String) -> Int? {
    repeated.withLock { $0[statement, default: RepeatedLines()].admit(cause, at: EventLoop.clock) }
  }

  package func accepts(_ level: LogLevel, package: String) -> Bool {
    let general = self.level
    if isOneForAll.load(ordering: .relaxed) { return level >= general }
    return level >= setup.withLock { $0.packageLevels.level(of: package, general: general) }
  }

  package func write(_ level: LogLevel, package: String, message: String, fields: [LogField]) {
    write(level, package: package, message: message, fields: fields, at: WallTime.now())
  }

  package func write(
    _ level: LogLevel, package: String, message: String, fields: [LogField], at time: WallTime
  ) {
    guard accepts(level, package: package) else { return }
    // capnslog has no fields, and a line that is written for both formats must not lose its reason.
    let isInline: Bool = format == .capnslog && !fields.isEmpty
    let message: String = isInline ? "\(message) (\(fields.map(\.text).joined(separator: ", ")))" : message
    let line = formatted(level, package: package, message: message, fields: fields, at: time)
    LogRelay.shared.submit(byteCount: line.count) { [self] droppedCount in
      if droppedCount > 0 { reportDropped(droppedCount, at: time) }
      write(line: line, level, package: package, message: message)
    }
  }

  private func reportDropped(_ count: Int, at time: WallTime) {
    let message = "dropped \(count) log lines because the log output was blocked"
    let line = formatted(.warning, package: "etcdmain", message: message, fields: [], at: time)
    write(line: line, .warning, package: "etcdmain", message: message)
  }

  private func formatted(
    _ level: LogLevel, package: String, message: String, fields: [LogField], at time: WallTime
  ) -> Bytes {
    var line = Bytes()
    line.reserveCapacity(128 + message.utf8.count)
    if setup.withLock({ $0.isConsole }) {
      LogFormat.appendConsole(
        to: &line, level, package: package, message: message, fields: fields, at: time)
    } else {
      format.append(to: &line, level, package: package, message: message, fields: fields, at: time)
    }
    return line
  }

  private func write(line: Bytes, _ level: LogLevel, package: String, message: String) {
    for output in outputs {
      switch output {
      // A line that cannot be written is dropped: a log must not stop the member.
      case .lines(let output): output.write(line)
      case .rotated(let file): file.write(line)
      case .journal(let socket):
        let text = format == .zap ? Bytes(line.dropLast()) : LogFormat.singleLine(message).bytes
        if !socket.send(text, priority: level.syslogPriority, package: package) {
          LogOutput.standardError.write(line)
        }
      }
    }
  }

  /// Writes the notes that the configuration produced before there was a log. Notes without a level go to standard error as they
  /// are.
  package func write(_ notes: [ConfigNote]) {
    for note in notes {
      if let level = note.level {
        write(level, package: note.package, message: note.message, fields: note.fields)
      } else {
        LogOutput.standardError.write((note.message + "\n").bytes)
      }
    }
  }

  // MARK: Outputs

  private static func open(_ settings: LogSettings) throws(LogSinkFailure) -> [Output] {
    var names = Set(settings.outputs)
    // As in etcd 3.4 with zap: `/dev/null` among the outputs disables all of them.
    if names.contains("/dev/null") { return [] }
    var outputs: [Output] = []
    // As capnslog: the plain log goes to the journal if systemd started the process.
    let isService = settings.format == .capnslog && getppid() == 1
    if names.remove("systemd/journal") != nil || names.contains("default") && isService {
      if let socket = JournalSocket() { outputs.append(.journal(socket)) } else { names.insert("stderr") }
    }
    if names.remove("default") != nil, outputs.isEmpty { names.insert("stderr") }
    for name in names.sorted() {
      // Only one process may rotate a file, so a bridge process leaves that to its parent.
      if let rotation = settings.rotation, !ListeningSockets.areBorrowed,
        !["stderr", "stdout"].contains(name)
      {
        outputs.append(.rotated(try RotatingLogFile(name, rotation)))
      } else {
        outputs.append(.lines(try LogOutput.named(name)))
      }
    }
    return outputs
  }

  /// Opens the files again, for a tool that has renamed them.
  package func reopen() throws(LogSinkFailure) {
    for output in outputs {
      switch output {
      case .lines(let output): try output.reopen()
      case .rotated(let file): try file.reopen()
      case .journal: break
      }
    }
  }
}

/// systemd's journal through its native protocol: one datagram per record.
private final class JournalSocket: Sendable {
  private static let path: Bytes = "/run/systemd/journal/socket".bytes

  private let descriptor: Int32
  private let program: String

  /// Nil if the system has no journal.
  init?() {
    guard let opened = connectedDatagramSocket(to: Self.path) else { return nil }
    descriptor = opened
    program = ProcessArguments.texts.first?.split(separator: "/").last.map(String.init) ?? "etcd"
  }

  deinit { close(descriptor) }

  /// Sends a record. False if the journal did not accept it.
  func send(_ message: Bytes, priority: Int, package: String) -> Bool {
    var record = Bytes()
    Self.append("PRIORITY", String(priority).bytes, to: &record)
    Self.append("PACKAGE", package.bytes, to: &record)
    Self.append("SYSLOG_IDENTIFIER", program.bytes, to: &record)
    Self.append("MESSAGE", message, to: &record)
    if Self.send(record, to: descriptor) { return true }
    // The connection stays with the old socket if the journal's is created again.
    guard let current = connectedDatagramSocket(to: Self.path) else { return false }
    defer { close(current) }
    return Self.send(record, to: current)
  }

  private static func send(_ record: Bytes, to descriptor: Int32) -> Bool {
    record.withUnsafeBytes { Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) == $0.count }
  }

  /// Appends `NAME=value`, or name, length and bytes if the value has several lines.
  private static func append(_ name: String, _ value: Bytes, to record: inout Bytes) {
    record += name.utf8
    if value.contains(0x0A) {
      record.append(0x0A)
      withUnsafeBytes(of: UInt64(value.count).littleEndian) { record += $0 }
    } else {
      record.append(UInt8(ascii: "="))
    }
    record += value
    record.append(0x0A)
  }
}

extension LogField {
  fileprivate var text: String {
    switch value {
    case .text(let text): "\(name): \(text)"
    case .texts(let texts): "\(name): \(texts.joined(separator: ","))"
    case .integer(let number): "\(name): \(number)"
    case .unsigned(let number): "\(name): \(number)"
    case .flag(let isOn): "\(name): \(isOn)"
    case .span(let span): "\(name): \(GoDuration.text(span))"
    }
  }
}
