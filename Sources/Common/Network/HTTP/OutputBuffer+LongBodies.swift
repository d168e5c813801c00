import EtcdBase
import EtcdCompression

extension OutputBuffer {
  /// Call it before appending `more` bytes of a body. A long one arrives frame by frame, and a buffer that doubled for it step by step
  /// would copy it once more. So a full buffer that gets another large piece grows to `limit` at once.
  func expectLongBody(adding more: Int, upTo limit: @autoclosure () -> Int) {
    guard writer.spareCapacity < more, min(count, more) >= Limits.HTTP2.frameBytes / 4 else { return }
    writer.reserve(max(more, limit() - count))
  }
}
