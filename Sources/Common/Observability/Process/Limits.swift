import EtcdBase
import EtcdHTTP

extension Limits.AccessLog {
  /// Lines that wait for a slow disk or pipe: some five thousand. Further ones are lost, and their number is logged.
  package static var waitingBytes: Int { 1024 * 1024 }
  /// Bytes shown of a path or a name. Clients choose them, and they may be as long as a head.
  package static var shownBytes: Int { 512 }
  /// At its end the program waits this long for the last lines.
  package static var closeTime: TimeSpan { .seconds(1) }
}

extension Limits.Input {
  /// A log line waits this long for a full pipe. Then it is dropped.
  package static var logWaitMilliseconds: Int32 { 100 }
  /// The longest that a caller waits for its log line. A quarter of the default election timeout, so that a leader keeps its role.
  package static var logStallTime: TimeSpan { .milliseconds(250) }
  /// Log lines that are kept while the output is blocked: some thousands, which covers an ordinary disk stall.
  package static var queuedLogBytes: Int { 1024 * 1024 }
  /// An exiting process waits this long for a blocked log output, because its last lines say why it exits.
  package static var logFlushTime: TimeSpan { .seconds(5) }
}

extension Limits.Page {
  /// Request body of a page. They accept the name of a log level at most.
  package static var bodyBytes: Int { 64 * 1024 }
  /// Longest CPU profile.
  package static var profileSeconds: Int { 300 }
  /// Memory for its samples, in words: 8 MB, some forty thousand stacks.
  package static var profileWords: Int { 1 << 20 }
  /// Bytes read of a file in `/proc`, which reports no size: a thousand mappings.
  package static var processFileBytes: Int { 1024 * 1024 }
  /// Threads in a stack dump. A member has four and a few short-lived ones.
  package static var dumpedThreads: Int { 64 }
  /// Time for all threads to write their stack: a hundred times what it takes, unless they are inside the kernel.
  package static var dumpTime: TimeSpan { .milliseconds(20) }
}
