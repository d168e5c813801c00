/// Received bytes whose flow-control window has not been given back yet.
///
/// A proxy gives a sender's window back only when the other side has taken the bytes. So neither side sends faster than the
/// other reads, and what the proxy holds stays within the window.
struct OwedWindow {
  private(set) var byteCount = 0

  mutating func add(_ count: Int) { byteCount += count }

  /// The bytes to give back now. Nothing is owed afterwards.
  mutating func settle() -> Int { exchange(&byteCount, with: 0) }
}
