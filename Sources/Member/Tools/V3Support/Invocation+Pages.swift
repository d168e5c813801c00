import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdInternalClient
import EtcdTLS

/// The response of one HTTP endpoint.
package struct FetchedPage {
  package var body: CallOutcome<Bytes>
  /// The server's certificate; nil without TLS.
  package var certificate: CertificateValidity?

  package var json: CallOutcome<JSONValue> { body.read { try? JSONValue(parsing: $0) } }
}

extension Invocation {
  /// Gets one path from all endpoints at once. The results are in the order of the endpoints.
  ///
  /// - Parameters:
  ///   - isPeerPort: the endpoints may be plain even if the client ports use TLS. Pass no token then.
  ///   - token: the `Authorization` header for an endpoint; empty for none.
  ///   - received: called with an endpoint as soon as its request has ended.
  package func fetch(
    _ path: String, method: String = "GET", from endpoints: [String], timeout: TimeSpan,
    isPeerPort: Bool = false,
    token: (String) -> String = { _ in "" },
    received: @escaping (String) -> Void = { _ in }
  ) throws(Failure) -> [FetchedPage] {
    var targets: [ClientSettings] = []
    for endpoint in endpoints { targets.append(try settings(for: [endpoint])) }
    for index in targets.indices where isPeerPort { targets[index].encryptsAll = false }
    var fetches: [Int: PageFetch] = [:]
    let bodies: [CallOutcome<Bytes>] = gather(Array(endpoints.indices)) { index, done in
      let endpoint = endpoints[index]
      do throws(ClientError) {
        fetches[index] = try PageFetch(
          loop, targets[index], endpoint, path, token: token(endpoint), method: method, timeout: timeout
        ) { body in
          received(endpoint)
          done(body)
        }
      } catch { done(.noAnswer(error.description)) }
    }
    return bodies.enumerated().map { FetchedPage(body: $1, certificate: fetches[$0]?.certificate) }
  }
}
