import EtcdBase
import EtcdEvent

/// Connections that a turn had no time for. They wait in one lane for each `TrafficKind`, and the lanes get equal time.
///
/// The cost of a request is unknown before it runs, but a crowd consists of similar requests. So a renewal or a health check waits only
/// behind its own kind, not behind thousands of listings.
struct Backlog<Element> {
  private final class Lane {
    let kind: TrafficKind
    /// The next one is last.
    private var first: [Element] = []
    var later: [Element] = []

    init(_ kind: TrafficKind) { self.kind = kind }

    var isEmpty: Bool { first.isEmpty && later.isEmpty }

    func take() -> Element? {
      if first.isEmpty { first = exchange(&later, with: []).reversed() }
      return first.popLast()
    }
  }

  /// The first one is being served. None is empty.
  private var lanes: [Lane] = []
  private var laneEnd: Instant?

  var isEmpty: Bool { lanes.isEmpty }

  mutating func add(_ element: Element, _ kind: TrafficKind) {
    if let lane = lanes.first(where: { $0.kind == kind }) { return lane.later.append(element) }
    if lanes.count < Limits.Server.backlogLanes { lanes.append(Lane(kind)) }
    lanes.last?.later.append(element)
  }

  mutating func take(at time: Instant) -> Element? {
    if let end = laneEnd, time >= end {
      lanes.append(lanes.removeFirst())
      laneEnd = nil
    }
    guard let lane = lanes.first else { return nil }
    if laneEnd == nil { laneEnd = time + Limits.Server.backlogLaneTime }
    let element: Element? = lane.take()
    if lane.isEmpty {
      lanes.removeFirst()
      laneEnd = nil
    }
    return element
  }
}

/// What can be told about a connection's work without decoding its input.
enum TrafficKind: Equatable {
  /// The first bytes of an HTTP/1.1 request, such as `GET /kv/`.
  case request(UInt64)
  /// Frames or a body, by the bit length of their size.
  case bytes(Int)
  case end
  /// Output that replies to no recent input, such as events.
  case push

  init(_ input: ByteSpan, beginsRequest: Bool) {
    guard beginsRequest, input.count >= 8 else {
      self = .bytes(Int.bitWidth - input.count.leadingZeroBitCount)
      return
    }
    var start: UInt64 = 0
    for index in 0..<8 { start = start << 8 | UInt64(input[index]) }
    self = .request(start)
  }
}
