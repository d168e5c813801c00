import EtcdBase
import EtcdHTTP
import EtcdInternalClient
import EtcdWire

/// Follows the frames of gRPC in passing bytes and checks the length of each message.
struct FrameGauge {
  private let limit: Int
  /// Bytes of the current message that are still to come.
  private var rest = 0
  private var length: UInt32 = 0
  private var headCount = 0
  /// The length of the first message, once its frame header has passed.
  private(set) var firstLength: Int?

  init(limit: Int) { self.limit = limit }

  mutating func check(_ bytes: ByteSpan) -> GRPC.Fault? {
    var position = 0
    while position < bytes.count {
      if rest > 0 {
        let passed = min(rest, bytes.count - position)
        rest -= passed
        position += passed
        continue
      }
      // The first byte is the compression flag, which concerns only the reader.
      if headCount > 0 { length = length << 8 | UInt32(bytes[position]) }
      headCount += 1
      position += 1
      if headCount == 5 {
        rest = Int(length)
        if firstLength == nil { firstLength = rest }
        (length, headCount) = (0, 0)
        if rest > limit {
          return GRPC.Fault(code: 8, message: "grpc: received message larger than max (\(rest) vs. \(limit))")
        }
      }
    }
    return nil
  }
}

extension GRPCDeframer {
  /// Calls `each` with every complete message, until it throws. Returns the status that must end the call; nil if it goes on.
  package mutating func read(
    _ bytes: ByteSpan, _ each: (ByteSpan) throws(RPCStatus) -> Void
  ) -> RPCStatus? {
    var refusal: RPCStatus?
    do throws(GRPC.Fault) {
      try receive(bytes) { message in
        guard refusal == nil else { return }
        do throws(RPCStatus) { try each(message) } catch { refusal = error }
      }
    } catch { return RPCStatus(error) }
    return refusal
  }
}

extension [UInt8] {
  /// A message in its frame: no compression, the length, the bytes.
  init(framing message: ByteSpan) {
    self.init()
    reserveCapacity(5 + message.count)
    append(0)
    append(bigEndian: UInt32(message.count))
    append(contentsOf: message)
  }
}

extension Exchange {
  package func fail(_ status: RPCStatus, isUnsent: Bool = false) {
    replyError(Int(status.code.rawValue), status.message, isUnsent: isUnsent)
  }
}
