import Base
import Glibc

/// The content of a file of `/proc` or `/sys`, whose size is not known in advance. Empty if it cannot be read.
package func contentsOfSystemFile(_ path: String, limit: Int = .max) -> Bytes {
  let descriptor = open(path, O_RDONLY | O_CLOEXEC)
  guard descriptor >= 0 else { return [] }
  defer { close(descriptor) }
  return BlockingIO.read(from: descriptor, limit: limit).bytes
}
