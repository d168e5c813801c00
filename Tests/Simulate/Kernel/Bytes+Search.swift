import EtcdBase

extension Bytes {
  /// Many times faster than the standard library's generic search.
  func offset(of pattern: Bytes) -> Int? {
    guard let first = pattern.first, count >= pattern.count else { return nil }
    return (0...count - pattern.count).first { self[$0] == first && self[$0...].starts(with: pattern) }
  }
}
