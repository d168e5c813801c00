import EtcdBase

extension Bytes {
  /// Moves bytes here from the start of `input`, until there are `count`. True if there are.
  mutating func fill(to count: Int, from input: inout ByteSpan) -> Bool {
    if self.count < count { append(contentsOf: input.take(Swift.min(count - self.count, input.count))) }
    return self.count >= count
  }
}
