import Base

/// What a server remembers of streams that are no longer open, to judge frames that still come for them (RFC 9113, 5.1).
struct ClosedStreams {
  /// Streams that we have reset lately. The client may have sent more before it knew.
  private var resets: [Int32] = []
  /// Any stream up to this one may have been reset.
  private var forgottenThrough: Int32 = 0
  /// The last numbers that the client left out.
  var skipped: Range<Int32> = 0..<0

  mutating func noteReset(_ id: Int32) {
    if resets.count == Limits.HTTP2.rememberedResets {
      forgottenThrough = resets.reduce(forgottenThrough, max)
      resets.removeAll(keepingCapacity: true)
    }
    resets.append(id)
  }

  func mayBeReset(_ id: Int32) -> Bool { id <= forgottenThrough || resets.contains(id) }
}
