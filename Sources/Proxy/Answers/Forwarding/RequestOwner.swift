import EtcdHTTP

/// The part of a proxy that receives the later events of a request, and whose state is in the exchange's `userData`.
package enum RequestOwner: Int {
  /// The request has its reply already, or is for one of the proxy's status endpoints.
  case pages = 0
  // Negative, because `Pages` keeps positive numbers in the same field.
  case forwarder = -1
  case decoder = -2
  case v2Mirror = -3
  case held = -4
  case keyRead = -5
}

extension Exchange {
  package var requestOwner: RequestOwner {
    get { RequestOwner(rawValue: tag) ?? .pages }
    set { tag = newValue.rawValue }
  }
}
