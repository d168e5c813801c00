import CEtcdOpenSSL
import EtcdBase

/// The BIO of a session. OpenSSL reads records from the bytes that the socket has just delivered, and writes records to the socket's output
/// buffer. A pair of memory BIOs would clear and copy every byte once more, and would never shrink.
final class CiphertextPipe {
  let output: OutputBuffer = OutputBuffer()
  /// The caller's memory, from `offer` until `keepUnread`.
  private var offered: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0)
  /// Bytes that precede `offered`: those that arrived together with the end of the handshake.
  private var unread: ByteWriter = ByteWriter()

  var hasInput: Bool { !offered.isEmpty || !unread.isEmpty }

  /// The result must not be used after this object is gone.
  func makeBIO() -> OpaquePointer {
    guard let bio = BIO_new(Self.method) else { broken("no memory for a BIO") }
    BIO_set_data(bio, Unmanaged.passUnretained(self).toOpaque())
    BIO_set_init(bio, 1)
    return bio
  }

  /// Call `keepUnread` while the bytes are still valid.
  func offer(_ bytes: UnsafeRawBufferPointer) {
    unread.append(offered)
    offered = bytes
  }

  func keepUnread() { offer(UnsafeRawBufferPointer(start: nil, count: 0)) }

  private func read(into memory: UnsafeMutableRawBufferPointer) -> Int {
    let source = unread.isEmpty ? offered : unread.withUnsafeBytes { $0 }
    let count = min(source.count, memory.count)
    memory.copyMemory(from: UnsafeRawBufferPointer(rebasing: source[..<count]))
    if unread.isEmpty {
      offered = UnsafeRawBufferPointer(rebasing: offered[count...])
    } else if count < unread.count {
      unread.removeFirst(count)
    } else {
      unread.removeAll(keeping: 0)
    }
    return count
  }

  nonisolated(unsafe) private static let method: OpaquePointer = {
    guard let method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "etcd") else {
      broken("no memory for a BIO method")
    }
    BIO_meth_set_read_ex(method) { bio, memory, capacity, result in
      let count = Unmanaged<CiphertextPipe>.fromOpaque(BIO_get_data(bio))._withUnsafeGuaranteedRef {
        $0.read(into: UnsafeMutableRawBufferPointer(start: memory, count: capacity))
      }
      result?.pointee = count
      if count > 0 { return 1 }
      // These flags need no reset, because a lack of input is the only way in which this BIO fails.
      BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
      return -1
    }
    BIO_meth_set_write_ex(method) { bio, bytes, count, result in
      Unmanaged<CiphertextPipe>.fromOpaque(BIO_get_data(bio))._withUnsafeGuaranteedRef {
        $0.output.writer.append(UnsafeRawBufferPointer(start: bytes, count: count))
      }
      result?.pointee = count
      return 1
    }
    BIO_meth_set_ctrl(method) { _, command, _, _ in command == BIO_CTRL_FLUSH ? 1 : 0 }
    return method
  }()
}
