import EtcdBase
import EtcdDiagnosis
import EtcdHTTP
import EtcdJoin
import EtcdJoinSecret
import EtcdTransport

/// Passes an order on to the peer port of another process, so that an operator needs to reach only one.
final class OrderRelay {
  private let dialer: PeerCall.Dialer
  private let credentials: JoinCredentials?
  private var fetches: [UInt64: PeerFetch] = [:]
  private var serial: UInt64 = 0

  init(_ dialer: PeerCall.Dialer, _ credentials: JoinCredentials?) {
    (self.dialer, self.credentials) = (dialer, credentials)
  }

  func send(_ body: Bytes, to target: Presence, _ done: @escaping (RecoveryReply) -> Void) {
    fetch("GET", [:], [], target) { [unowned self] first in
      guard let challenge = first.challenge else { return done(first) }
      let signature = credentials?.signature(of: body, replyingTo: challenge.bytes)
      fetch("PUT", signature.map { [RecoveryOrder.signatureField: $0] } ?? [:], body, target, done)
    }
  }

  private func fetch(
    _ method: String, _ headers: HeaderList, _ body: Bytes, _ target: Presence,
    _ done: @escaping (RecoveryReply) -> Void
  ) {
    guard let url = try? EndpointURL(parsing: target.peerURLs.first ?? "") else {
      return done(RecoveryReply(refusal: "\(target.name) has no valid peer URL"))
    }
    let request = Request(
      method, RecoveryOrder.path, authority: url.authority, scheme: url.scheme.rawValue, headers: headers,
      body: .bytes(body))
    serial += 1
    fetches[serial] = PeerFetch(dialer, url, request, timeout: Limits.Join.orderTimeout) {
      [unowned self, serial] result in
      withExtendedLifetime(fetches.removeValue(forKey: serial)) {
        switch result.outcome.read({ (try? JSONValue(parsing: $0)).flatMap { RecoveryReply(json: $0) } }) {
        case .answered(let reply): done(reply)
        case .refused(_, let reason), .notUnderstood(let reason):
          done(RecoveryReply(refusal: "\(target.title): \(reason)"))
        case .noAnswer(let reason):
          done(
            RecoveryReply(
              refusal:
                "\(target.title) did not reply (\(reason)), so it may or may not have received the command"))
        }
      }
    }
  }
}
