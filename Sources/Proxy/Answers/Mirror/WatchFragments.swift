import EtcdBase
import EtcdWire

/// Splits an encoded `WatchResponse` into fragments without decoding its events, so that each can be decoded and applied in one step.
package enum WatchFragments {
  private static var eventTag: UInt32 { 11 << 3 | 2 }
  /// Field 7, `fragment`, set to true. It overrides an earlier value.
  private static var fragmentField: Bytes { [7 << 3, 1] }

  /// Each fragment has all other fields, and whole events of about `limit` bytes. A malformed message stays whole.
  package static func split(_ message: ByteSpan, limit: Int = Limits.Mirror.fragmentBytes) -> [Bytes] {
    var head: Bytes = []
    var runs: [Range<Int>] = []
    var reader = WireReader(message)
    do throws(DecodeError) {
      while reader.remaining > 0 {
        let start: Int = message.count - reader.remaining
        let tag: UInt32 = try reader.tag()
        try reader.skip(tag)
        let end: Int = message.count - reader.remaining
        if tag != eventTag {
          head += message.extracting(start..<end)
        } else if let last = runs.last, last.upperBound == start, last.count < limit {
          runs[runs.count - 1] = last.lowerBound..<end
        } else {
          runs.append(start..<end)
        }
      }
    } catch { runs = [] }
    // Members send a small head before the events. Anything else could multiply the bytes.
    guard runs.first?.lowerBound == head.count, head.count < limit else { return [Bytes(message)] }
    var fragments: [Bytes] = []
    for run in runs {
      var fragment: Bytes = head
      fragment += message.extracting(run)
      if run.upperBound < message.count { fragment += fragmentField }
      fragments.append(fragment)
    }
    return fragments
  }
}
