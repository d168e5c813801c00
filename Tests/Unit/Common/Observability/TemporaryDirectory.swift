import EtcdBase
import Glibc
import Testing

/// A fresh directory that is gone when the test is.
final class TemporaryDirectory {
  let path: String
  init() throws {
    var template = Array("/tmp/etcd-log-XXXXXX".utf8CString)
    try #require(mkdtemp(&template) != nil)
    path = String(utf8: template.dropLast().map { UInt8(bitPattern: $0) })
  }
  deinit {
    for name in ["a.log", "b.log", "pipe"] { unlink(path + "/" + name) }
    rmdir(path)
  }
  func read(_ name: String) throws -> String {
    let descriptor = open(path + "/" + name, O_RDONLY)
    try #require(descriptor >= 0)
    defer { close(descriptor) }
    var bytes = Bytes(repeating: 0, count: 1 << 20)
    let count = Glibc.read(descriptor, &bytes, bytes.count)
    return String(utf8: bytes[..<max(0, count)])
  }
}
