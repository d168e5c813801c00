import EtcdBase
import EtcdCLI
import EtcdEvent
import Glibc

/// A progress bar on standard output, drawn five times a second. As etcd 3.4: `check` uses gopkg.in/cheggaaa/pb.v1 with
/// the format "Bom !".
final class ProgressBar {
  private let total: Int
  private(set) var current = 0
  private let loop: EventLoop
  private let began: Instant
  private var changedAt: Instant
  private var timer: Timer?

  init(_ loop: EventLoop, total: Int) {
    self.loop = loop
    self.total = total
    began = loop.now
    changedAt = loop.now
    draw()
    timer = Timer(loop, every: .milliseconds(200)) { [unowned self] in draw() }
  }

  func add(_ count: Int) {
    current += count
    changedAt = loop.now
  }

  func finish() {
    timer = nil
    let spent = TimeSpan.seconds((loop.now - began).nanoseconds / 1_000_000_000)
    write(Self.line(current, of: total, time: GoDuration.text(spent), width: Self.terminalWidth()))
    Output.write("\n")
    Output.flush()
  }

  private func draw() {
    let left = Self.timeLeft(
      current, of: total, fromStart: changedAt - began, sinceChange: loop.now - changedAt)
    write(Self.line(current, of: total, time: left, width: Self.terminalWidth()))
  }

  private func write(_ line: String) {
    Output.write("\r" + line)
    Output.flush()
  }

  // MARK: Text

  /// Returns the text of the bar. `time` is printed at its end. If the width is unknown (0), only numbers are printed.
  static func line(_ current: Int, of total: Int, time: String, width: Int) -> String {
    let counters = " \(current) / \(total) "
    let percent = " " + percentText(current, of: total) + "%"
    let end = time.isEmpty ? "" : " " + time
    var line = counters
    let size = width - (counters.count + 2 + percent.count + end.count)
    if size > 0 { line += bar(current, of: total, size: size) }
    line += percent + end
    return line.padded(to: width)
  }

  private static func bar(_ current: Int, of total: Int, size: Int) -> String {
    // Rounded up.
    let filled = min(size, (current * size + total - 1) / total)
    var done = String(repeating: "o", count: filled)
    if filled > 0, filled < size { done = done.dropLast() + "m" }
    return "B" + done + String(repeating: " ", count: size - filled) + "!"
  }

  private static func percentText(_ current: Int, of total: Int) -> String {
    let hundredths = (Double(current) / Double(total) * 10_000).rounded()
    return DecimalText.fixed(hundredths / 100, digits: 2, width: 6)
  }

  /// The average time of a step, times the steps that are left. Empty before the first step. As pb.v1.
  static func timeLeft(_ current: Int, of total: Int, fromStart: TimeSpan, sinceChange: TimeSpan) -> String {
    guard current > 0 else { return "" }
    let each = fromStart.nanoseconds / Int64(current)
    let seconds = (Int64(total - current) * each - sinceChange.nanoseconds) / 1_000_000_000
    guard seconds > 0 else { return "" }
    let hours = seconds / 3600
    let minutes = seconds / 60 % 60
    let two = { (number: Int64) in number < 10 ? "0\(number)" : "\(number)" }
    return (seconds > 3600 ? "\(hours)h" : "")
      + "\(two(seconds > 3600 ? minutes : seconds / 60))m\(two(seconds % 60))s"
  }

  /// Returns 0 if there is no terminal.
  private static func terminalWidth() -> Int {
    let terminal = open("/dev/tty", O_RDONLY)
    defer { if terminal >= 0 { close(terminal) } }
    var size = winsize()
    guard ioctl(terminal >= 0 ? terminal : 0, UInt(TIOCGWINSZ), &size) == 0 else { return 0 }
    return Int(size.ws_col)
  }
}

/// Formats numbers as C's `%W.Df` does.
enum DecimalText {
  static func fixed(_ value: Double, digits: Int, width: Int = 0) -> String {
    guard value.isFinite else { return value.isNaN ? "NaN" : value < 0 ? "-Inf" : "+Inf" }
    var scale = 1.0
    for _ in 0..<digits { scale *= 10 }
    let units = Int64((value.magnitude * scale).rounded(.toNearestOrEven))
    let whole = units / Int64(scale)
    let rest = String(units % Int64(scale))
    var text = "\(value < 0 && units > 0 ? "-" : "")\(whole)"
    if digits > 0 { text += "." + rest.leftPadded(to: digits, with: "0") }
    return text.leftPadded(to: width)
  }
}
