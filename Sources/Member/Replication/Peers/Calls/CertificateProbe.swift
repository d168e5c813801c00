import EtcdBase
import EtcdHTTP
import EtcdTLS
import EtcdTransport

/// Looks at the certificate of another member over a new connection. That of a connection which has lasted for weeks may have been
/// renewed since.
package final class CertificateProbe: PeerCallOwner {
  private var call: PeerCall?
  private var found: CertificateValidity?
  private var done: ((CertificateValidity?) -> Void)?

  /// Calls `done` once, after `init` has returned: with nil if the member did not reply.
  package init(_ dialer: PeerCall.Dialer, _ url: EndpointURL, _ done: @escaping (CertificateValidity?) -> Void)
  {
    self.done = done
    let request = Request("GET", "/raft/probing", at: url)
    call = PeerCall(dialer, url, request, timeout: Limits.Peer.replyTimeout, owner: self)
  }

  package func cancel() {
    done = nil
    call?.cancel()
    call = nil
  }

  package func peerCallBegan(_ call: PeerCall, status: Int, headers: HeaderList) { found = call.certificate }
  package func peerCallBody(_ call: PeerCall, _ bytes: ByteSpan) {}

  package func peerCallEnded(_ call: PeerCall, failure: String?) { done.take()?(found) }
}
