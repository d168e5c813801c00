import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdWatchers
import EtcdWire

@testable import EtcdMirror

/// A cluster of one store, and a mirror of it. What the mirror asks for is done when the test calls `run`.
final class MirroredStore {
  let store = Store(backend: MemoryStore(), leases: NoLeases())
  let hub: WatchHub
  var mirror: Mirror
  var now = Instant(nanoseconds: 1_000_000_000)
  /// Nobody answers, and the proxy is in an outage.
  var isAway = false { didSet { mirror.verdictChanged(isOutage: isAway, now: now) } }
  /// The reply to every read.
  var refusal: RPCStatus?
  /// The members do not reply to progress requests.
  var hidesProgress = false
  private(set) var confirmations = 0
  private(set) var pages = 0
  private(set) var sentKeys: Int = 0
  var contactSince: Instant?
  var term: UInt64 = 3
  /// Why the mirror discarded its state.
  private(set) var contradictions: [String] = []
  private(set) var historyChanges: [String] = []
  /// What new stores do with commits.
  var commits = MemoryStore.Commits.immediately
  /// Holds the next copy, instead of a new store.
  var nextBackend: (any Backend)?
  private(set) var usedBytesWhenStopped: Int64?
  private var streams: [UInt64: StreamID] = [:]

  init(_ coverage: [KeyRange] = [], change: (inout Mirror.Options) -> Void = { _ in }) {
    hub = WatchHub(revision: 1, compactedRevision: -1, seed: 1)
    var options = Mirror.Options(seed: 1)
    options.coverage = Coverage(coverage)
    change(&options)
    mirror = Mirror(options, now: now)
  }

  /// Another process of the proxy, with what the last one kept.
  func restart(keeping backend: (any Backend)?) {
    streams = [:]
    mirror = Mirror(mirror.options, backend: backend, now: now)
  }

  /// Takes the place of another cluster behind that one's mirror, which loses its watch and connects again.
  func replace(_ other: MirroredStore) {
    (mirror, now) = (other.mirror, other.now)
    for number in other.streams.keys { mirror.watchEnded(stream: number, now: now) }
    mirror.memberConnected(now: now)
  }

  /// Takes the place of another cluster behind a proxy, which keeps the connection and cancels the watch as compacted.
  func replace(_ other: MirroredStore, cancelReason: String) {
    (mirror, now) = (other.mirror, other.now)
    let reply = WatchResponse(canceled: true, compactRevision: 1, cancelReason: cancelReason)
    for number in other.streams.keys { mirror.receive(reply, from: number, now: now) }
  }

  // MARK: Writes

  @discardableResult func put(_ key: String, _ value: String = "v") -> Int64 {
    write { try store.put(PutRequest(key: key.bytes, value: value.bytes), into: &$0).revision }
  }

  @discardableResult func delete(_ key: String, _ end: String = "") -> Int64 {
    write { store.deleteRange(DeleteRangeRequest(key: key.bytes, rangeEnd: end.bytes), into: &$0).revision }
  }

  /// Puts all keys in one revision.
  @discardableResult func put(together keys: [String]) -> Int64 {
    let puts = keys.map { RequestOp(request: .requestPut(PutRequest(key: $0.bytes, value: "t".bytes))) }
    let rules = TxnRules(skipsTopLevelRanges: false, needsReply: true)
    return write {
      try store.txn(TxnRequest(success: puts), rules: rules, into: &$0).response.header?.revision ?? 0
    }
  }

  private func write(_ body: (inout [Change]) throws -> Int64) -> Int64 {
    var changes: [Change] = []
    let revision = (try? body(&changes)) ?? 0
    if !changes.isEmpty { hub.publish(changes, into: &hub.output) }
    return revision
  }

  func compact(_ revision: Int64) {
    try? store.compact(at: revision)
    hub.compacted(to: revision)
    store.finishCompactions()
  }

  // MARK: The way between

  private var header: ResponseHeader {
    ResponseHeader(clusterID: 1, memberID: 2, revision: store.currentRevision, raftTerm: term)
  }

  func advance(_ span: TimeSpan) {
    now = now + span
    mirror.tick(now: now)
  }

  /// Carries out everything until nothing is left to do.
  func run() {
    while true {
      while mirror.endTurn(now: now) {}
      deliver()
      let effects = mirror.removeEffects()
      if effects.isEmpty { return }
      for effect in effects { carryOut(effect) }
    }
  }

  /// Carries out only what the mirror has asked for so far.
  func step() { for effect in mirror.removeEffects() { carryOut(effect) } }

  private func carryOut(_ effect: MirrorEffect) {
    switch effect {
    case .openBackend: mirror.backendReady(nextBackend.take() ?? MemoryStore(commits: commits), now: now)
    case .discard, .skipsChanges: break
    case .endWatchers(let reason): contradictions.append(reason)
    case .historyChanged(let reason): historyChanges.append(reason)
    case .fetchPage(let range, let number):
      pages += 1
      reply(to: range, number)
    case .confirm(let range, let number):
      confirmations += 1
      reply(to: range, number)
    case .openWatch(let requests, let number):
      if isAway { return mirror.watchEnded(stream: number, now: now) }
      let stream = hub.openStream(now: now)
      streams[number] = stream
      for request in requests { create(request, stream, number) }
    case .closeWatch(let number):
      if let stream = streams.removeValue(forKey: number) { hub.closeStream(stream) }
    case .requestProgress(let number):
      guard let stream = streams[number], !hidesProgress else { return }
      hub.requestProgress(on: stream, into: &hub.output)
    case .stopped(let bytes): usedBytesWhenStopped = bytes
    }
  }

  private func reply(to range: RangeRequest, _ number: UInt64) {
    if isAway { return mirror.callFailed(.noLeader, number: number, now: now) }
    if let refusal { return mirror.callFailed(refusal, number: number, now: now) }
    do throws(RPCStatus) {
      var reply = try store.range(range)
      reply.header = header
      sentKeys += reply.kvs.count
      mirror.receive(reply, for: number, contactSince: contactSince, now: now)
    } catch { mirror.callFailed(error, number: number, now: now) }
  }

  private func create(_ request: WatchCreateRequest, _ stream: StreamID, _ number: UInt64) {
    let id = try? hub.create(
      on: stream, key: request.key, rangeEnd: request.rangeEnd, startRevision: request.startRevision)
    mirror.receive(WatchResponse(header: header, watchID: id ?? -1, created: true), from: number, now: now)
  }

  func deliver() {
    while hub.hasCatchingUp { hub.catchUp(from: store, into: &hub.output) }
    var output = WatchOutput()
    swap(&output, &hub.output)
    for delivery in output.deliveries {
      guard let number = streams.first(where: { $0.value == delivery.stream })?.key else { continue }
      let encoding = WatchEncoding(delivery, of: output, header: header)
      if encoding.fault == .tooLarge {
        mirror.receive(WatchResponse(watchID: delivery.watchID, canceled: true), from: number, now: now)
      }
      for message in encoding.messages(limit: .max) {
        let bytes = Bytes(encoding: message.size) { encoding.encode(message, to: &$0) }
        if let reply = try? WatchResponse(decoding: bytes) {
          mirror.receive(reply, from: number, now: now)
        }
      }
    }
  }

  // MARK: Comparing

  /// The bytes that the mirror and the member reply, or their errors.
  func replies(_ range: RangeRequest) -> (mirror: Bytes, member: Bytes) {
    (reply(mirror.store, mirror.header, range), reply(store, header, range))
  }

  private func reply(_ store: Store, _ header: ResponseHeader, _ range: RangeRequest) -> Bytes {
    var bytes = ByteWriter()
    do throws(RPCStatus) { try store.appendRangeResponse(range, header: header, to: &bytes) } catch {
      return error.description.bytes
    }
    return bytes.bytes
  }
}

/// Remembers what became of a read.
final class Reader: MirrorReader {
  private(set) var outcome: MirrorOutcome?
  func mirrorReplied(_ outcome: MirrorOutcome) { self.outcome = outcome }
}
