import Glibc

/// The environment variables of this process.
package enum ProcessEnvironment {
  /// Takes the place of the real environment in a simulated process.
  package static let replacement: PerProcess<[String: String]?> = PerProcess { nil }

  /// `NAME=value`, in the system's order.
  package static var entries: [String] {
    if let variables = replacement.value { return variables.map { "\($0)=\($1)" }.sorted() }
    return (0...).prefix { environ[$0] != nil }.compactMap { environ[$0].map { String(cString: $0) } }
  }

  /// Nil if the variable is not set. A change reaches the next program of this process, and its children.
  package static subscript(name: String) -> String? {
    get {
      if let variables = replacement.value { return variables[name] }
      return getenv(name).map { String(cString: $0) }
    }
    set {
      if replacement.value != nil {
        replacement.value?[name] = newValue
      } else if let newValue {
        setenv(name, newValue, 1)
      } else {
        unsetenv(name)
      }
    }
  }
}
