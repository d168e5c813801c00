import Base
import Client
import Event
import Glibc
import Wire

/// Log lines on standard error, for operators and for scripts that search for them.
enum LogLines {
  /// Logs a failed call that may be tried again. As etcd 3.4: one line of JSON.
  static func failedAttempt(_ target: String, _ attempt: Int, _ failure: RPCFailure, at wall: Int64) {
    var json = JSONWriter()
    json.raw("{\"level\":\"warn\",\"ts\":\"\(timestamp(wall))\",\"caller\":\"client/retry\",")
    json.raw("\"msg\":\"retrying of unary invoker failed\",\"target\":")
    json.string(target)
    json.raw(",\"attempt\":\(attempt),\"error\":")
    json.string(failure.status.description)
    json.raw("}")
    Output.errorLine(String(utf8: json.bytes))
  }

  /// Logs a step of a command on snapshots. `details` become further JSON members.
  static func info(_ caller: String, _ message: String, _ details: [(String, String)], at wall: Int64) {
    var json = JSONWriter()
    json.raw(
      "{\"level\":\"info\",\"ts\":\(wall / 1_000_000_000).\(sixDigits(wall / 1_000 % 1_000_000)),\"caller\":")
    json.string(caller)
    json.raw(",\"msg\":")
    json.string(message)
    for (name, value) in details {
      json.raw(",")
      json.string(name)
      json.raw(":")
      json.string(value)
    }
    json.raw("}")
    Output.errorLine(String(utf8: json.bytes))
  }

  /// Logs a line in the format of capnslog: `2026-01-02 03:04:05.000006 W | pkg/flags: …`.
  static func plain(_ level: String, _ text: String) {
    var now = timespec()
    clock_gettime(CLOCK_REALTIME, &now)
    var parts = tm()
    localtime_r(&now.tv_sec, &parts)
    let time = "\(date(parts, " ")).\(sixDigits(Int64(now.tv_nsec / 1_000)))"
    Output.errorLine("\(time) \(level) | pkg/flags: \(text)")
  }

  private static func timestamp(_ wall: Int64) -> String {
    var seconds = time_t(wall / 1_000_000_000)
    var parts = tm()
    gmtime_r(&seconds, &parts)
    return "\(date(parts, "T")).\(sixDigits(wall / 1_000_000 % 1_000).suffix(3))Z"
  }

  private static func date(_ parts: tm, _ between: String) -> String {
    let two = { (number: Int32) in number < 10 ? "0\(number)" : "\(number)" }
    let day = "\(1900 + parts.tm_year)-\(two(parts.tm_mon + 1))-\(two(parts.tm_mday))"
    return day + between + "\(two(parts.tm_hour)):\(two(parts.tm_min)):\(two(parts.tm_sec))"
  }

  private static func sixDigits(_ number: Int64) -> String {
    let digits = String(number)
    return String(repeating: "0", count: max(0, 6 - digits.count)) + digits
  }
}
