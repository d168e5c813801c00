import EtcdBase
import EtcdCLI
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support

// What the members' journals tell.

extension Invocation {
  /// Oldest first.
  func events() throws(Failure) -> [ClusterEvent] {
    let client: Client = try unsignedClient(for: endpoints())
    if let failure: RPCFailure = loop.wait({ client.signIn(deadline: deadline, $0) }) {
      throw Failure(.error, "cannot sign in: \(failure)")
    }
    let page: CallOutcome<JSONValue> = try page("/diagnosis/events", token: client.token)
    switch page.read({ $0["events"].flatMap { [ClusterEvent](json: $0) } }) {
    case .answered(let events): return events
    case .refused(status: 401, _):
      throw Failure(.error, "authentication is on: give --user root, or --join-secret-file")
    case .refused(_, let reason): throw Failure(.error, reason)
    case .noAnswer(let reason): throw Failure(.error, "no endpoint replies: " + reason)
    case .notUnderstood:
      throw Failure(
        .error,
        "no endpoint has events: Go etcd keeps none, and a gRPC proxy without the console does not pass them on"
      )
    }
  }

  /// The revision that was current at a time, or at the earlier time that is returned. Nil if no member knows it.
  /// `highest` is set if no member was current then: the revision may have been as high as that.
  func revision(atNanoseconds time: Int64) throws(Failure) -> (revision: Int64, time: Int64, highest: Int64?)? {
    let (second, fraction): (Int64, Int64) = time.quotientAndRemainder(dividingBy: 1_000_000_000)
    return
      switch try page(
        "/diagnosis/revision?at=\(second)&uncertain=true" + (fraction == 0 ? "" : "&nanoseconds=\(fraction)"))
    {
    case .answered(let json):
      json["revision"]?.int64.map {
        (
          $0,
          TimeSpan.seconds(json["timeSeconds"]?.int64 ?? second).nanoseconds
            &+ (json["nanoseconds"]?.int64 ?? 0), json["highestRevision"]?.int64
        )
      }
    case .refused, .notUnderstood: nil
    case .noAnswer(let reason): throw Failure(.error, "no endpoint tells the revision of that time: " + reason)
    }
  }

  /// The history of the cluster with this ID. Nil if it has none yet, or if the endpoints do not report one.
  func history(of cluster: ClusterID) throws(Failure) -> History? {
    guard case .answered(let json) = try page(History.path),
      json["cluster"]?.string.flatMap({ UInt64($0, radix: 16) }) == cluster.rawValue
    else { return nil }
    return json["history"].flatMap { History(json: $0) }
  }

  /// Whether the endpoints are proxies of ours with a name space. Nil if they do not tell.
  func hasNamespace() throws(Failure) -> Bool? {
    switch try page("/diagnosis/events") {
    case .refused(_, let reason): reason.contains("name space")
    case .answered: false
    case .noAnswer, .notUnderstood: nil
    }
  }

  /// The page of the first endpoint that serves it. Otherwise a refusal counts more than silence, and silence more than an unknown page.
  private func page(_ path: String, token: String = "") throws(Failure) -> CallOutcome<JSONValue> {
    var refusal: CallOutcome<JSONValue>?
    var silent: [String] = []
    for endpoint in try endpoints() {
      switch try fetch(path, from: [endpoint], timeout: deadline - loop.clock, token: { _ in token })[0].json {
      case .answered(let json): return .answered(json)
      case .refused(let status, let reason): refusal = .refused(status: status, reason)
      case .noAnswer(let reason): silent.append("\(endpoint): \(reason)")
      case .notUnderstood: break
      }
    }
    return refusal ?? (silent.isEmpty ? .notUnderstood(path) : .noAnswer(silent.joined(separator: "; ")))
  }
}
