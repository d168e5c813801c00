import EtcdBase

/// The content of a file of `/proc` or `/sys`, whose size is not known in advance. Empty if it cannot be read.
package func contentsOfSystemFile(_ path: String, limit: Int = .max) -> Bytes {
  System.current.read(file: path, limit: limit).bytes
}
