import Base
import Glibc

/// The content of a file of `/proc` or `/sys`, whose size is not known in advance. Empty if it cannot be read.
package func contentsOfSystemFile(_ path: String, limit: Int = .max) -> Bytes {
  let descriptor = open(path, O_RDONLY | O_CLOEXEC)
  guard descriptor >= 0 else { return [] }
  defer { close(descriptor) }
  var all = Bytes()
  var chunk = Bytes(repeating: 0, count: 4096)
  while all.count < limit {
    let count = chunk.withUnsafeMutableBytes { read(descriptor, $0.baseAddress, $0.count) }
    if count < 0, errno == EINTR { continue }
    if count <= 0 { break }
    all += chunk[..<count]
  }
  return all
}
