import EtcdBase
import Glibc

/// Reads and writes descriptors that block. A call that a signal interrupts is repeated.
package enum BlockingIO {
  /// Reads to the end, or until there are at least `limit` bytes. After an error, returns its number with the bytes before it.
  package static func read(from descriptor: Int32, limit: Int = .max) -> (bytes: Bytes, errno: Int32?) {
    var all: Bytes = []
    var chunk: Bytes = Bytes(repeating: 0, count: 4096)
    while all.count < limit {
      let count: Int = Glibc.read(descriptor, &chunk, chunk.count)
      if count < 0, errno == EINTR { continue }
      if count <= 0 { return (all, count < 0 ? errno : nil) }
      all += chunk[..<count]
    }
    return (all, nil)
  }

  /// Opens a file and reads it as `read(from:limit:)` does. `failure` is Go's text for the call that failed.
  package static func read(file path: String, limit: Int) -> (bytes: Bytes, failure: String?) {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return ([], "open \(path): \(systemText(errno))") }
    defer { close(descriptor) }
    let (bytes, code) = read(from: descriptor, limit: limit)
    return (bytes, code.map { "read \(path): \(systemText($0))" })
  }

  /// Writes all bytes. Returns the number of the error if that fails.
  package static func write(_ bytes: Bytes, to descriptor: Int32) -> Int32? {
    var sent: Int = 0
    while sent < bytes.count {
      let count: Int = bytes[sent...].withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
      if count < 0, errno == EINTR { continue }
      if count <= 0 { return errno }
      sent += count
    }
    return nil
  }
}
