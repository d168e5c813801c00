import EtcdBase

extension Limits.Join {
  /// A shorter secret could be guessed from one observed request.
  static var secretBytes: ClosedRange<Int> { 16...4_096 }
}
