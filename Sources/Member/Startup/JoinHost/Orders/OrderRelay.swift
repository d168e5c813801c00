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
    func finish(_ outcome: CallOutcome<RecoveryReply>) {
      switch outcome {
      case .answered(let reply): done(reply)
      case .refused(_, let reason), .notUnderstood(let reason):
        done(RecoveryReply(refusal: "\(target.title): \(reason)"))
      case .noAnswer(let reason):
        done(
          RecoveryReply(
            refusal: "\(target.title) did not reply (\(reason)), so it may or may not have received the command"
          ))
      }
    }
    fetch("GET", [:], [], target) { [unowned self] greeting in
      guard case .answered(let first) = greeting, let challenge = first.challenge else {
        return finish(greeting)
      }
      let signatures = credentials?.signatures(of: body, replyingTo: challenge.bytes) ?? []
      fetch("PUT", HeaderList(RecoveryOrder.signatureField, values: signatures), body, target, finish)
    }
  }

  /// Asks one process after another whether it is carrying out an order. `done` gets nil if none is.
  func findRecovery(among processes: ArraySlice<Presence>, _ done: @escaping (_ refusal: String?) -> Void) {
    guard let other = processes.first else { return done(nil) }
    fetch("GET", [:], [], other) { [unowned self] greeting in
      switch greeting {
      case .answered(let reply) where reply.isRecovering || reply.isEmpty && other.stage != .empty:
        done(
          "\(other.name) is carrying out another recovery command, or has just finished one. Run the command again in a few seconds"
        )
      case .noAnswer(let reason) where other.stage != .empty:
        done("\(other.name) has just stopped replying (\(reason)). Run the command again")
      case .answered, .noAnswer, .refused, .notUnderstood: findRecovery(among: processes.dropFirst(), done)
      }
    }
  }

  private func fetch(
    _ method: String, _ headers: HeaderList, _ body: Bytes, _ target: Presence,
    _ done: @escaping (CallOutcome<RecoveryReply>) -> Void
  ) {
    guard let url = try? EndpointURL(parsing: target.peerURLs.first ?? "") else {
      return done(.notUnderstood("it has no valid peer URL"))
    }
    let request = Request(
      method, RecoveryOrder.path, authority: url.authority, scheme: url.scheme.rawValue, headers: headers,
      body: .bytes(body))
    let timeout = body.isEmpty ? Limits.Join.replyLifetime : Limits.Join.orderTimeout
    serial += 1
    fetches[serial] = PeerFetch(dialer, url, request, timeout: timeout) { [unowned self, serial] result in
      withExtendedLifetime(fetches.removeValue(forKey: serial)) {
        done(result.outcome.read { (try? JSONValue(parsing: $0)).flatMap { RecoveryReply(json: $0) } })
      }
    }
  }
}
