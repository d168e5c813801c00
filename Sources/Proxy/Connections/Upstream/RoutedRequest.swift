import EtcdHTTP

/// A request on a `MemberRoute`. It knows its own bytes, and receives the reply.
package protocol RoutedRequest: AnyObject {
  /// Asked at each attempt.
  var lane: Lane { get }
  /// A learner can answer the request. Asked only when no voter is available.
  var isServedByLearner: Bool { get }
  /// The request is made for a certificate user, so only a member that lists this proxy may get it.
  var namesUser: Bool { get }
  /// Sends the request from its beginning. Returns false if the connection accepts no new calls.
  func open(on connection: UpstreamConnection) -> Bool
  func attemptFailed(_ reason: String)
  /// No member's reply will come. The route has ended.
  func refused(_ refusal: MemberRoute.Refusal)

  /// Nil if the request is not monitored for lateness.
  var expectedReply: ExpectedReply? { get }
  /// Asked only when the request or its member is late. Nil if it has to stay.
  var mitigation: Mitigation? { get }
  /// For `Mitigation.move`.
  func move()
  /// For `Mitigation.hedge`: sends the request once more, while its first call stays open.
  func openCopy(on connection: UpstreamConnection, _ handler: any CallHandler) -> Call?
  /// Continues with that copy, whose reply has begun. Cancels the first call.
  func adopt(_ copy: Call)
}

extension RoutedRequest {
  package var isServedByLearner: Bool { false }
  package var namesUser: Bool { false }
  package func attemptFailed(_ reason: String) {}
  package func openCopy(on connection: UpstreamConnection, _ handler: any CallHandler) -> Call? { nil }
  package func adopt(_ copy: Call) {}
}
