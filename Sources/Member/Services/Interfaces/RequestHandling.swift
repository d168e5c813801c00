import EtcdBase
import EtcdWire

/// Carries out the requests that the applied state alone cannot answer.
package protocol RequestHandling: AnyObject {
  /// Proposes a write with the rights of its caller. The call gets its reply once the entry is applied.
  func propose(_ body: InternalRaftRequest.Body, for call: ServerCall) throws(RPCStatus)
  /// Replies to a linearizable read, by `Responder.serve`, once everything that was committed when it came is applied here.
  func read(_ query: ReadQuery, for call: ServerCall) throws(RPCStatus)
}

/// A read of a client.
package enum ReadQuery {
  case range(RangeRequest)
  /// It has no writes.
  case txn(TxnRequest)
}

/// Accounts for what reads cost: histograms, top prefixes, warnings about slow requests.
package protocol ReadAccounting: AnyObject {
  /// - Parameter took: time on the event loop.
  func record(_ query: ReadQuery, bytes: Int, took: TimeSpan)
  /// The store could not serve the read, for example because its revision is compacted.
  func recordFailure(of query: ReadQuery, took: TimeSpan)
}

extension ReadAccounting {
  package func recordFailure(of query: ReadQuery, took: TimeSpan) {}
}
