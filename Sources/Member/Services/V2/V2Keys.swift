import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTelemetry
import EtcdV2Tree
import EtcdWire

/// `/v2/keys`. Reads are served from the tree at once, everything else goes through the log.
/// As etcd 3.4: v2http/client.go and etcdserver/v2_server.go.
package struct V2Keys {
  package static let prefix = "/v2/keys"
  private unowned let server: any V2KeyServer
  private let watches: V2Watches

  package init(_ server: any V2KeyServer, _ watches: V2Watches) {
    self.server = server
    self.watches = watches
  }

  package func handle(_ call: V2Call) {
    call.clusterID = server.clusterID
    let began = server.loop.clock
    let key = V2Path.trimmed(call.path, prefix: Self.prefix)
    let parsed: V2KeyRequest
    do throws(V2Error) {
      parsed = try V2KeyRequest(
        method: call.methodText, path: key, form: call.form(), unixNow: server.loop.wallNanoseconds)
    } catch { return call.fail(error) }
    server.admit(parsed.request, toKey: key, call) { isAllowed in
      guard isAllowed else { return call.fail(V2Error(.unauthorized, cause: "Insufficient credentials")) }
      execute(parsed, call, began)
    }
  }

  private func execute(_ parsed: V2KeyRequest, _ call: V2Call, _ began: Instant) {
    var request = parsed.request
    // A quorum read ignores `wait`. As etcd 3.4: etcdserver/v2_server.go, Handle.
    if request.wait, !request.quorum { return watches.begin(request, call) }
    if request.quorum, call.method == .get { request.method = "QGET" }
    let name = request.method
    server.metrics.requests[name, default: V2RequestMetrics()].received += 1
    let readLarge = { [unowned server] in server.readLarge(request, call, began: began) }
    server.execute(request, isLarge: readLarge) { [unowned server] outcome in
      switch outcome {
      case .success(let event):
        reply(event, hidesNodes: parsed.hidesNodes, call)
        server.metrics.requests[name]?.durations.observe(server.loop.clock - began)
      case .failure(let error):
        call.fail(error.forClient)
        server.metrics.requests[name]?.failed[error.status, default: 0] += 1
      }
    }
  }

  private func reply(_ event: V2Event, hidesNodes: Bool, _ call: V2Call) {
    call.reply(
      event.isCreation ? 201 : 200, server.headers(index: event.etcdIndex),
      event.clientLine(hidesNodes: hidesNodes))
  }
}
