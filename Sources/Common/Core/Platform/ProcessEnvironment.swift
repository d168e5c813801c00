import Glibc

/// The environment variables of this process.
package enum ProcessEnvironment {
  /// `NAME=value`, in the system's order.
  package static var entries: [String] {
    (0...).prefix { environ[$0] != nil }.compactMap { environ[$0].map { String(cString: $0) } }
  }

  /// Nil if the variable is not set.
  package static subscript(name: String) -> String? { getenv(name).map { String(cString: $0) } }
}
