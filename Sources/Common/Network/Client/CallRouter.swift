import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdWire

/// Finds a connection for each call of a `Client`. Tools use a `Balancer`. A proxy uses the connections that it has to its members.
package protocol CallRouter: AnyObject {
  var loop: EventLoop { get }
  var settings: ClientSettings { get }
  var endpointCount: Int { get }
  var isClosed: Bool { get }
  /// A call would get a connection at once.
  var hasReady: Bool { get }
  /// The failures of the endpoints that are not ready, for messages to a person.
  var endpointFailures: [EndpointFailure] { get }
  /// Why a call has no connection yet, in grpc's words.
  var reasonToWait: String { get }

  /// Opens a call now, or as soon as an endpoint is connected. The call never fails before this method has returned.
  func open(_ call: RPC)
  /// The call needs no connection any more.
  func forget(_ call: RPC)
  func close()
}

/// A connection that carries gRPC calls.
package protocol CallConnection: AnyObject {
  /// Opens a call of `/package.Service/Method`; nil if the connection accepts no new calls.
  func open(_ method: String, timeout: TimeSpan?, metadata: HeaderList, _ handler: any CallHandler) -> Call?
}

extension RPCStatus {
  /// The status of a call that has waited too long for a connection. `reason` is that of the last failed attempt to connect.
  package static func outage(_ reason: String, endpointCount: Int) -> RPCStatus {
    RPCStatus(
      .unavailable,
      endpointCount <= 1 ? reason : "all SubConns are in TransientFailure, latest connection error: \(reason)")
  }
}
