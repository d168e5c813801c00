import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTransport

/// One request of a transfer. It has no deadline: it fails only when no byte has crossed the network for `stallTime`.
final class TransferCall: PeerCallOwner {
  var stallTime: TimeSpan
  /// Called when more of a streamed request may be sent.
  var onDrained: () -> Void = {}
  /// Gets the body of a successful reply. An error ends the call.
  var onBody: (HeaderList, ByteSpan) throws(TransferFailure) -> Void = { _, _ in }
  private(set) var call: PeerCall?
  private var done: ((TransferFailure?) -> Void)?
  private var reply: (status: Int, headers: HeaderList, reason: Bytes) = (0, HeaderList(), [])
  private var check: Timer?
  private var movedBytes: UInt64 = 0
  /// Counted in checks and not by the clock, so that a pause of this process is not blamed on the other one.
  private var idleTime: TimeSpan = .zero
  /// Nothing has moved since the link was lost.
  private var isSuspect: Bool = false

  /// - Parameter done: called once, after `init` has returned, unless the call is dropped first. Gets nil after a complete 2xx reply.
  init(
    _ dialer: PeerCall.Dialer, _ url: EndpointURL, _ request: Request, reusesConnection: Bool,
    stallTime: TimeSpan,
    done: @escaping (TransferFailure?) -> Void
  ) {
    (self.stallTime, self.done) = (stallTime, done)
    call = PeerCall(dialer, url, request, timeout: nil, reusesConnection: reusesConnection, owner: self)
    check = Timer(dialer.loop, every: Limits.Transfer.progressCheckInterval) { [weak self] in
      self?.checkProgress()
    }
  }

  deinit { call?.cancel() }

  /// The other connections to the member have failed. This one goes on only if it is moving, since it may have crowded them out.
  func linkWasLost() {
    if idleTime > Limits.Transfer.keepaliveInterval * 2 {
      end(TransferFailure(.interrupted, "the link was lost"))
    } else {
      isSuspect = true
    }
  }

  private func checkProgress() {
    guard let moved = call?.movedBytes else { return }
    if exchange(&movedBytes, with: moved) != moved { return (idleTime, isSuspect) = (.zero, false) }
    idleTime = idleTime + Limits.Transfer.progressCheckInterval
    if idleTime >= stallTime { return end(TransferFailure(.stalled, "the member does not answer")) }
    if isSuspect { linkWasLost() }
  }

  private func end(_ failure: TransferFailure?) {
    call?.cancel()
    check?.cancel()
    done.take()?(failure)
  }

  private var isSuccess: Bool { (200..<300).contains(reply.status) }

  func peerCallBegan(_ call: PeerCall, status: Int, headers: HeaderList) { reply = (status, headers, []) }

  func peerCallDrained(_ call: PeerCall) { onDrained() }

  func peerCallBody(_ call: PeerCall, _ bytes: ByteSpan) {
    guard isSuccess else {
      return reply.reason += bytes.prefix(Limits.Transfer.reasonBytes - reply.reason.count)
    }
    do throws(TransferFailure) { try onBody(reply.headers, bytes) } catch { end(error) }
  }

  func peerCallEnded(_ call: PeerCall, failure: String?) {
    if reply.status != 0, !isSuccess { return end(refusal) }
    if isSuccess, failure == nil { return end(nil) }
    end(TransferFailure(call.isRefused ? .connectionRefused : .interrupted, failure ?? "EOF"))
  }

  private var refusal: TransferFailure {
    let kind: TransferFailure.Kind =
      switch reply.status {
      case TransferProtocol.noSpace: .noSpace
      case 300..<400, 404, 405, 501: .notUnderstood
      case 408, 502, 504: .interrupted
      default: .other
      }
    let line = String(utf8: reply.reason).split(separator: "\n").first
    return TransferFailure(kind, line.map(String.init) ?? "unexpected http status \(reply.status)")
  }
}
