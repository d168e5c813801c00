import EtcdHTTP
import EtcdWire

/// What the services tell clients about their server.
package protocol ServerStatus: AnyObject {
  /// The reason why the server does not take this call now; nil if it does.
  func refusal(of exchange: Exchange, _ method: EtcdWire.Method) -> RPCStatus?
  /// Members of the cluster, with and without a vote.
  var memberCount: Int { get }
  /// Committed entries wait to be applied.
  var hasBacklog: Bool { get }
  /// The header of a reply, with the newest revision.
  func header() -> ResponseHeader
}

extension ServerStatus {
  /// True if entries that were committed before this call may not be applied here yet.
  package func mayLag(behind call: ServerCall) -> Bool { (memberCount > 1 || hasBacklog) && !call.isConfirmed }

  /// The header of a reply with the revision of its own request; zero means the newest one.
  /// As etcd 3.4: api/v3rpc/header.go.
  package func header(revision: Int64) -> ResponseHeader {
    var full = header()
    if revision != 0 { full.revision = revision }
    return full
  }
}
