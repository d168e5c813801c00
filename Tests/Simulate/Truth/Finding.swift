import EtcdBase
import Glibc

/// Ends the run, because a server did what it must not do.
func finding(_ what: String) -> Never {
  print("at \(now.text): \(what)")
  fflush(nil)
  _exit(1)
}

func expect(_ holds: Bool, _ what: @autoclosure () -> String) {
  if !holds { finding(what()) }
}

/// Whether the run prints its steps and the servers' logs.
var isLoud: Bool = false

/// Whether a loud run also prints all bytes that are sent, which shows where two runs part.
var showsTrace: Bool = false

func say(_ text: @autoclosure () -> String) {
  if isLoud { print("\(now.text)  \(text())") }
}

extension Instant {
  var text: String { TimeSpan(nanoseconds: nanoseconds).text }
}

extension TimeSpan {
  var text: String {
    "\(nanoseconds / 1_000_000_000).\(String(1_000_000 + nanoseconds / 1_000 % 1_000_000).dropFirst()) s"
  }
}
