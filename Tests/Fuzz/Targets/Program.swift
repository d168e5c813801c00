import EtcdBase

/// Reads the input as a program. Each call reads the next bytes. Behind the end it returns zero.
struct Program {
  private let bytes: UnsafeRawBufferPointer
  private var offset = 0

  init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

  var isAtEnd: Bool { offset >= bytes.count }

  mutating func byte() -> UInt8 {
    guard offset < bytes.count else { return 0 }
    defer { offset += 1 }
    return bytes[offset]
  }
  mutating func below(_ bound: Int) -> Int { Int(byte()) % bound }
  mutating func bytes(_ count: Int) -> Bytes {
    let end = min(bytes.count, offset + count)
    defer { offset = end }
    return Bytes(bytes[offset..<end])
  }
  mutating func rest() -> Bytes { bytes(bytes.count - offset) }
}

/// Splits `input` into parts whose lengths follow from `seed`. With 0 there is one part.
func inPieces(_ input: Bytes, seed: UInt8, _ receive: (UnsafeRawBufferPointer) -> Bool) {
  var random = SeededRandom(seed: UInt64(seed))
  input.withUnsafeBytes { whole in
    var offset = 0
    while offset < whole.count {
      let longest = seed == 0 ? whole.count : [1, 3, 20, 300][random.below(4)]
      let count = min(whole.count - offset, seed == 0 ? whole.count : 1 + random.below(longest))
      // A separate copy, so that the address sanitizer detects reads beyond the part.
      let piece = Bytes(whole[offset..<offset + count])
      offset += count
      if !piece.withUnsafeBytes(receive) { return }
    }
  }
}
