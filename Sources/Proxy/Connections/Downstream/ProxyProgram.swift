import EtcdBase
import EtcdLifecycle

/// A proxy, as `runProgram` takes it from its start to its end.
package protocol ProxyProgram: BridgedProxy {
  /// Nil if the proxy exports no metrics.
  var metrics: MetricsPage? { get }
  /// Binds the ports, without accepting clients yet.
  func prepare(_ done: @escaping (_ failure: (any Error)?) -> Void)
  func start()
  /// Accepts no new clients, and calls `done` when the open connections have ended.
  ///
  /// - Parameter isHandover: another program continues on the same ports.
  func drain(isHandover: Bool, _ done: @escaping () -> Void)
  func reopenLogs()
  /// Closes what is left. The loop has stopped for good.
  func close()
}
