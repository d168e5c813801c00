import EtcdBase

extension UnsafeRawBufferPointer {
  /// Removes the first `count` bytes, which must be there, and returns them.
  @inline(__always)
  @discardableResult
  mutating func take(_ count: Int) -> UnsafeRawBufferPointer {
    defer { self = UnsafeRawBufferPointer(rebasing: self[count...]) }
    return UnsafeRawBufferPointer(rebasing: self[..<count])
  }
}

extension Bytes {
  /// Moves bytes here from the start of `input`, until there are `count`. True if there are.
  mutating func fill(to count: Int, from input: inout UnsafeRawBufferPointer) -> Bool {
    if self.count < count { append(contentsOf: input.take(Swift.min(count - self.count, input.count))) }
    return self.count >= count
  }
}
