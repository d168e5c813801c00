import EtcdBase
import EtcdEvent
import EtcdTelemetry
import Glibc

/// A proxy that serves clients until it is told to stop.
package protocol ProxyProgram: AnyObject {
  var accessLog: AccessLog? { get }
  /// Accepts no new clients and calls `done` when the open ones are finished, or out of time.
  func drain(_ done: @escaping () -> Void)
  /// Closes what is left. The loop has stopped for good.
  func close()
  /// Why the program stopped the loop itself.
  var failure: (any Error)? { get }
}

extension ProxyProgram {
  package var accessLog: AccessLog? { nil }
  package func close() {}
  package var failure: (any Error)? { nil }
}

/// Starts a proxy and runs it until a signal to end. The first one drains it, a second one ends it at once.
///
/// - Parameter complain: prints why the proxy cannot start.
package func runProgram(
  log: Log, complain: (String) -> Void, start: (EventLoop) throws -> any ProxyProgram
) -> ProgramEnd {
  signal(SIGPIPE, SIG_IGN)
  ProgramSignals.hold()
  let loop = EventLoop()
  let program: any ProxyProgram
  do { program = try start(loop) } catch {
    complain("\(error)")
    return .code(1)
  }
  let signals = ProgramSignals(loop, program.accessLog, log) { signal, isRepeated in
    if isRepeated { return loop.stop() }
    log(.notice, "received signal; shutting down", LogField("signal", signal))
    program.drain { loop.stop() }
  }
  loop.run()
  program.close()
  program.accessLog?.close()
  if let failure = program.failure {
    complain("\(failure)")
    return .code(1)
  }
  return signals.end
}
