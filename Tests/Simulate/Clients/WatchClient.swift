import EtcdBase
import EtcdHTTP
import EtcdWire

/// Keeps a few watches on one stream, and resumes them elsewhere if the stream ends. It never leaves a stream because it is quiet, so a watch
/// that goes silent stays incomplete.
final class WatchClient {
  private let caller: Caller
  private var watches: [WatchTruth] = (0...chance.below(3)).map { _ in WatchTruth(WatchClient.randomWatch()) }
  /// The watches of the present stream by their IDs, from their creation requests on.
  private var requested: [Int64: WatchTruth] = [:]
  private var unanswered: [Int64] = []
  private var canceled: Set<Int64> = []
  private var lastID: Int64 = 0
  private let usesJSON: Bool = chance.oneIn(4)
  private let fixedUser: String?
  /// It always reads, and never leaves a stream by itself.
  private var isSteady: Bool = false
  private var openedAt: Instant = now

  /// - Parameter member: the client stays at this member, and is a user whom the operator keeps deleting. Other clients tend to end up as root.
  init(_ name: String, at member: MemberHost? = nil) {
    caller = Caller(name) { member == nil || $0 === member }
    caller.requiresLeader = member == nil && chance.oneIn(3)
    fixedUser = member.map { _ in "user\(chance.below(3))" }
  }

  /// A client that stays at this proxy, and watches all keys as root.
  init(steadyAt proxy: ProxyHost) {
    caller = Caller("the steady watcher") { $0 === proxy }
    fixedUser = "root"
    isSteady = true
    watches = [WatchTruth(WatchCreateRequest(key: Keys.all.start, rangeEnd: Keys.all.end))]
  }

  /// Nil unless its stream has been open for this long, and lacks an event that is older.
  func silence(for span: TimeSpan) -> String? {
    now - openedAt > span ? gap(through: truth.steps[truth.index(at: now - span)].state.revision) : nil
  }

  /// Nil if all events up to the revision have arrived.
  func gap(through revision: Int64) -> String? {
    watches.first { !$0.isComplete(through: revision) }.map {
      "\(caller.name) at \(caller.endpoint.name) \($0.isCreated ? "waits" : "is not served") at revision \($0.next ?? 0) of \(truth.state.revision): \(shown($0.request))"
    }
  }

  private static func randomWatch() -> WatchCreateRequest {
    var request = WatchCreateRequest(
      key: Keys.random(), progressNotify: chance.oneIn(2), prevKv: chance.oneIn(3), fragment: chance.oneIn(3))
    if chance.oneIn(6) {
      request.key = Keys.all.start + "quiet".bytes
    } else if !chance.oneIn(3) {
      (request.key, request.rangeEnd) = chance.oneIn(3) ? (Keys.all.start, Keys.key(5)) : Keys.all
    }
    if chance.oneIn(3) { request.filters = [chance.among(.noput, .nodelete)] }
    if chance.oneIn(3) { request.startRevision = max(1, truth.state.revision - Int64(chance.below(50))) }
    return request
  }

  func run() {
    while !world.isOver {
      caller.user = world.hasTraffic ? fixedUser ?? world.user(replacing: caller.user) : "root"
      openedAt = now
      let stream = open()
      let failure = serve(stream)
      say("\(stream.attempt): the watch stream ends: \(failure)")
      stream.cancel()
      for watch in watches { watch.streamEnded() }
      requested = [:]
      unanswered = []
      openedAt = now
      // A limit on responses belongs to the endpoint. A client that cannot leave it skips the event.
      if failure.cause == .status(8) {
        if isSteady { watches = watches.map { WatchTruth($0.request) } }
        caller.failOver()
      } else {
        caller.recover(from: failure)
      }
      caller.wait(atMost: chance.span(upTo: chance.oneIn(10) ? .seconds(3) : .milliseconds(100)))
    }
    caller.disconnect()
  }

  /// A client of the JSON API sends all its requests at the start.
  private func open() -> Stream {
    guard usesJSON, caller.endpoint.traits.servesHTTP else { return caller.open("Watch/Watch") }
    let body = watches.flatMap { creation(of: $0).json() }
    return caller.begin("POST", "/v3/watch", body: body, version: .http2, timeout: nil)
  }

  private func serve(_ stream: Stream) -> Failure {
    var nextWhim = now
    while !world.isOver {
      for watch in watches where !requested.values.contains(where: { $0 === watch }) {
        guard stream.isGRPC else { return Failure(.gaveUp) }
        stream.send(creation(of: watch))
      }
      caller.wait(atMost: .milliseconds(300)) { stream.hasMessage || stream.isOver }
      while let response: WatchResponse = stream.isGRPC ? stream.takeMessage() : stream.takeLine() {
        if let failure = receive(response, of: stream.attempt) { return failure }
      }
      // The error that ends a JSON stream has no line end.
      if stream.isOver, !stream.isGRPC, stream.body.contains(#""grpc_code":8"#.utf8) {
        return Failure(code: 8, String(utf8: stream.body), stream.attempt)
      }
      if stream.isOver { return stream.failure ?? Failure(.broken) }
      guard now >= nextWhim, !isSteady else { continue }
      nextWhim = now + chance.span(upTo: .seconds(2))
      if world.hasTraffic, chance.oneIn(40) { break }
      actOnWhim(stream)
    }
    return Failure(.gaveUp)
  }

  private func actOnWhim(_ stream: Stream) {
    stream.isReading = !world.hasTraffic || chance.oneIn(10) != stream.isReading
    guard world.hasTraffic, stream.isGRPC else { return }
    switch chance.below(24) {
    case ..<4 where unanswered.isEmpty:
      stream.send(WatchRequest(requestUnion: .progressRequest(WatchProgressRequest())))
    case 4:
      guard let id = chance.pick(requested.keys.sorted()) else { break }
      canceled.insert(id)
      stream.send(WatchRequest(requestUnion: .cancelRequest(WatchCancelRequest(watchID: id))))
    // The socket is not read meanwhile.
    case 5: sleep(chance.span(upTo: .seconds(4)))
    default: break
    }
  }

  private func creation(of watch: WatchTruth) -> WatchRequest {
    lastID += 1
    requested[lastID] = watch
    unanswered.append(lastID)
    var request = watch.request
    request.key = caller.local(request.key)
    request.rangeEnd = caller.local(request.rangeEnd)
    request.startRevision = watch.next ?? 0
    request.watchID = lastID
    return WatchRequest(requestUnion: .createRequest(request))
  }

  /// Returns a failure if the client must begin a new stream.
  private func receive(_ response: WatchResponse, of attempt: Attempt) -> Failure? {
    say("\(attempt): \(shown(response).prefix(400))")
    if response.canceled, response.compactRevision == 0,
      !["", Failure.tooLargeToWatch].contains(response.cancelReason)
    {
      let known = [Failure.invalidToken, Failure.userEmpty, Failure.oldToken].first {
        response.cancelReason.hasSuffix($0)
      }
      return Failure(
        code: 14,
        known
          ?? (response.cancelReason.hasSuffix(Failure.permissionDenied)
            ? Failure.userEmpty : response.cancelReason),
        attempt)
    }
    expect(
      !response.canceled || response.compactRevision != 0 || !response.cancelReason.isEmpty
        || canceled.contains(response.watchID),
      "\(attempt) has a watch canceled without a reason")
    if response.created {
      expect(
        !unanswered.isEmpty && unanswered.removeFirst() == response.watchID,
        "\(attempt) gets another watch ID than it has chosen")
    }
    if response.watchID == -1 {
      counts.add("progress replies")
      for watch in watches where watch.isCreated { watch.advance(to: response.header?.revision ?? 0, attempt) }
    } else if let watch = requested[response.watchID] {
      watch.receive(response, of: attempt)
      if !watch.isCreated { requested[response.watchID] = nil }
    } else {
      expect(response.events.isEmpty, "\(attempt) gets events of a watch that has ended")
    }
    return nil
  }
}
