import EtcdBase
import EtcdJoin

/// Logs what a process is waiting for: when a reason has held for a moment, and then as a reminder.
struct WaitLog {
  private(set) var reason: String = "the member is starting"
  private var due: Instant?

  mutating func note(_ text: String, now: Instant, _ level: LogLevel, _ log: Log) {
    if exchange(&reason, with: text) != text {
      let soon = now + Limits.Join.startCheckTime * 2
      due = min(due ?? soon, soon)
    }
    guard let time = due, now >= time else { return }
    log(level, "waiting: \(text)")
    due = now + Limits.Join.reminderInterval
  }
}
