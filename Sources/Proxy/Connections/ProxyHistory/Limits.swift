import EtcdBase

extension Limits.ProxyHistory {
  /// A proxy without a history waits this long for the remaining endpoints after the first one has answered.
  package static var surveyTime: TimeSpan { .seconds(1) }
  /// Wait before a proxy follows an unrelated cluster that answers at all its endpoints. It allows for a few more connections, which a
  /// load balancer may send to other members.
  package static var waitForAll: TimeSpan { .seconds(1) }
  /// The same if that cluster answers at a majority of the endpoints.
  package static var waitForMajority: TimeSpan { .seconds(5) }
  /// The same if it answers at half of them or fewer, as one reinstalled machine does. It outlasts a restart of the other members.
  package static var waitForMinority: TimeSpan { .seconds(30) }
  /// A choice that rests on a minority of the endpoints is not saved for this long, and is reversed if more of them report another history.
  package static var provisionalTime: TimeSpan { .seconds(3_600) }
}
