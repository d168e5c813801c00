import EtcdBase

/// The first nine bytes of a frame (RFC 9113, section 4.1).
struct H2FrameHead {
  enum Kind {
    static let data: UInt8 = 0
    static let headers: UInt8 = 1
    static let priority: UInt8 = 2
    static let reset: UInt8 = 3
    static let settings: UInt8 = 4
    static let pushPromise: UInt8 = 5
    static let ping: UInt8 = 6
    static let goAway: UInt8 = 7
    static let windowUpdate: UInt8 = 8
    static let continuation: UInt8 = 9
  }

  enum Flag {
    static let endStream: UInt8 = 0x1
    static let ack: UInt8 = 0x1
    static let endHeaders: UInt8 = 0x4
    static let padded: UInt8 = 0x8
    static let priority: UInt8 = 0x20
  }

  static let byteCount = 9

  var length: Int
  var kind: UInt8
  var flags: UInt8
  /// 0 for the whole connection.
  var stream: Int32

  /// - Parameter bytes: at least nine.
  @inline(__always)
  init(_ bytes: ByteSpan) {
    let start = bytes.bigEndian(UInt64.self, at: 0)
    length = Int(start >> 40)
    kind = UInt8(truncatingIfNeeded: start >> 32)
    flags = UInt8(truncatingIfNeeded: start >> 24)
    stream = Int32(bitPattern: UInt32(truncatingIfNeeded: start) << 8 | UInt32(bytes[8])) & Int32.max
  }

  func has(_ flag: UInt8) -> Bool { flags & flag != 0 }
}

/// Settings of the peer that matter to us.
struct H2PeerSettings {
  /// Its first SETTINGS frame arrived.
  var isKnown = false
  /// It has confirmed our settings, and with them the larger windows of streams.
  var didConfirm: Bool = false
  var streamWindow = 65_535
  var frameBytes = 16_384
  /// Before the settings arrive, a client opens at most this many streams. As nghttp2.
  var streamCount = 100

  /// Applies one setting. Returns the code of the error if its value is not allowed (section 6.5.2).
  mutating func apply(_ id: UInt16, _ value: UInt32) -> H2Error? {
    switch id {
    case 2: return value > 1 ? .protocolError : nil
    case 3: streamCount = Int(value)
    case 4:
      if value > UInt32(Int32.max) { return .flowControlError }
      streamWindow = Int(value)
    case 5:
      guard (16_384...16_777_215).contains(value) else { return .protocolError }
      frameBytes = Int(value)
    default: break
    }
    return nil
  }
}

/// How many bytes the peer may send, on a stream or on the connection.
struct H2ReceiveWindow {
  /// Bytes that arrived since their part of the window was opened.
  private var used = 0
  /// The part of them that was processed, and is not announced yet.
  private var processed = 0
  /// Bytes by which the window is wider than the settings say.
  private var extra: Int = 0

  var unprocessedBytes: Int { used - processed }

  /// Counts received bytes. False if the window was closed for them.
  mutating func take(_ count: Int, of size: Int) -> Bool {
    used += count
    return used <= size + extra
  }

  /// Widens the window at once, or narrows it by keeping processed bytes back. `open` announces the result.
  mutating func setExtra(_ bytes: Int) {
    used += bytes - extra
    processed += bytes - extra
    extra = bytes
  }

  /// Counts processed bytes. Returns the increment to announce; 0 while it is small.
  mutating func open(_ count: Int, of size: Int) -> Int {
    processed += count
    assert(unprocessedBytes >= 0, "reopened a window for bytes that never arrived")
    guard processed >= (size + extra) / 2 else { return 0 }
    defer { processed = 0 }
    used -= processed
    return processed
  }
}
