import Glibc

/// The name of this machine; empty if it has none.
package func hostName() -> String {
  var name = [CChar](repeating: 0, count: 256)
  guard gethostname(&name, name.count - 1) == 0 else { return "" }
  return String(utf8: name.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) })
}
