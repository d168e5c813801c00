import EtcdBase
import EtcdHTTP
import EtcdTLS

/// A call that collects its reply, up to a limit.
package final class PeerFetch: PeerCallOwner {
  package struct Reply {
    package var status: Int
    package var headers: HeaderList
    package var body: Bytes
    /// See `PeerCall.isProven`.
    package var isProven: Bool
    fileprivate var session: TLSSession?

    /// The server's certificates; nil without TLS.
    package var certificates: ShownCertificates? { session?.shown }
  }

  private var call: PeerCall?
  private var reply: Reply?
  private var done: ((Result<Reply, PeerFetchFailure>) -> Void)?
  private let limit: Int

  /// Calls `done` once, after `init` has returned. Keep the fetch until then.
  ///
  /// - Parameter reusesConnection: see `PeerCall`.
  package init(
    _ dialer: PeerCall.Dialer, _ url: EndpointURL, _ request: Request,
    timeout: TimeSpan? = Limits.Peer.replyTimeout,
    limit: Int = Limits.Peer.pageBytes, reusesConnection: Bool = false,
    _ done: @escaping (Result<Reply, PeerFetchFailure>) -> Void
  ) {
    self.done = done
    self.limit = limit
    call = PeerCall(dialer, url, request, timeout: timeout, reusesConnection: reusesConnection, owner: self)
  }

  package func cancel() {
    done = nil
    call?.cancel()
    call = nil
  }

  package func peerCallBegan(_ call: PeerCall, status: Int, headers: HeaderList) {
    reply = Reply(status: status, headers: headers, body: [], isProven: call.isProven, session: call.session)
  }

  package func peerCallBody(_ call: PeerCall, _ bytes: ByteSpan) {
    guard let count = reply?.body.count, count + bytes.count <= limit else {
      call.cancel()
      return finish(.failure(PeerFetchFailure(text: "the reply is longer than \(limit) bytes")))
    }
    reply?.body.append(contentsOf: bytes)
  }

  package func peerCallEnded(_ call: PeerCall, failure: String?) {
    if let failure {
      var failure = PeerFetchFailure(text: failure, rejection: call.rejection, isFrozen: call.isFrozen)
      failure.hasOtherSecret = call.hasOtherSecret
      return finish(.failure(failure))
    }
    guard let reply else { return finish(.failure(PeerFetchFailure(text: "EOF"))) }
    finish(.success(reply))
  }

  private func finish(_ result: Result<Reply, PeerFetchFailure>) { done.take()?(result) }
}

/// The reason why a fetch from another member failed.
package struct PeerFetchFailure: Error, CustomStringConvertible {
  package var text: String
  /// How a connection with TLS ended before a reply; nil after any other failure.
  package var rejection: ConnectionFailure?
  /// See `PeerCall.isFrozen`.
  package var isFrozen: Bool
  /// The server's certificate is from the peer CA of a secret that this member does not trust.
  package var hasOtherSecret: Bool = false

  package init(text: String, rejection: ConnectionFailure? = nil, isFrozen: Bool = false) {
    self.isFrozen = isFrozen
    self.text = text
    self.rejection = rejection
  }

  package var description: String { text }
}

extension Result<PeerFetch.Reply, PeerFetchFailure> {
  package var outcome: CallOutcome<Bytes> {
    switch self {
    case .success(let reply): CallOutcome(status: reply.status, body: reply.body)
    case .failure(let failure): .noAnswer(failure.text)
    }
  }
}
