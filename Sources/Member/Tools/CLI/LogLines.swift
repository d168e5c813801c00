import EtcdBase
import EtcdConfig
import EtcdInternalClient
import EtcdPlatform
import EtcdWire

/// Log lines on standard error, for operators and for scripts that search for them.
package enum LogLines {
  /// Logs a failed call that may be tried again. As etcd 3.4: one line of JSON.
  static func failedAttempt(_ target: String, _ attempt: Int, _ failure: RPCFailure) {
    let time: String = CivilTime(nanoseconds: WallTime.now().nanoseconds).text(decimals: 3)
    let line: JSONValue = JSONValue([
      "level": .string("warn"), "ts": .string(time), "caller": .string("client/retry"),
      "msg": .string("retrying of unary invoker failed"), "target": .string(target),
      "attempt": .integer(attempt),
      "error": .string(failure.status.description),
    ])
    Output.errorLine(String(utf8: line.serialized()))
  }

  /// Logs a step of a command on snapshots. `details` become further JSON members.
  package static func info(_ caller: String, _ message: String, _ details: [(String, String)]) {
    let microseconds: Int = Int(WallTime.now().nanoseconds / 1_000)
    var time: Bytes = "\(microseconds / 1_000_000).".bytes
    time.append(digits: microseconds % 1_000_000, width: 6)
    let start: [JSONValue.Member] = [.init("level", .string("info")), .init("ts", .number(String(utf8: time)))]
    let rest: [(String, String)] = [("caller", caller), ("msg", message)] + details
    let line: JSONValue = .object(start + rest.map { JSONValue.Member($0, .string($1)) })
    Output.errorLine(String(utf8: line.serialized()))
  }

  /// Logs a line in the format of capnslog: `2026-01-02 03:04:05.000006 W | pkg/flags: …`.
  static func plain(_ level: String, _ text: String) {
    let now: WallTime = WallTime.now()
    var time: Bytes = []
    CivilTime(nanoseconds: now.nanoseconds, offsetSeconds: now.offsetSeconds).append(
      to: &time, separator: " ", decimals: 6)
    Output.errorLine("\(String(utf8: time)) \(level) | pkg/flags: \(text)")
  }
}
