import EtcdBase

/// Values of a command's flags, by name. `etcdctl` has too many commands for a settings type each.
package struct FlagValues: Sendable {
  private var values: [String: any Sendable] = [:]
  /// Flags set by the command line or by a variable.
  private var changed: Set<String> = []

  /// All flags at their defaults.
  package init(_ flags: [Flag<FlagValues>]) {
    for flag in flags { flag.applyDefault(to: &self) }
    changed = []
  }

  package func isChanged(_ name: String) -> Bool { changed.contains(name) }
  package func text(_ name: String) -> String { self[name, or: ""] }
  package func bool(_ name: String) -> Bool { self[name, or: false] }
  package func integer(_ name: String) -> Int64 { self[name, or: 0] }
  package func duration(_ name: String) -> TimeSpan { self[name, or: .zero] }
  package func list(_ name: String) -> [String] { self[name, or: []] }

  subscript<Value: Hashable & Sendable>(name: String, or missing: Value) -> Value {
    get { values[name] as? Value ?? missing }
    set {
      values[name] = newValue
      changed.insert(name)
    }
  }
}

/// Constructors of flags for the tables of commands.
extension Flag<FlagValues> {
  package static func text(
    _ name: String, _ help: String, default value: String = "", shorthand: String? = nil
  ) -> Flag {
    Flag(name, .text(\.[name, or: ""]), value, help, shorthand: shorthand)
  }

  package static func bool(
    _ name: String, _ help: String, default value: Bool = false, shorthand: String? = nil
  ) -> Flag {
    Flag(name, .bool(\.[name, or: false]), String(value), help, shorthand: shorthand)
  }

  package static func integer(_ name: String, _ help: String, default value: Int64 = 0) -> Flag {
    Flag(name, .int64(\.[name, or: Int64(0)]), String(value), help)
  }

  /// - Parameter value: in the form that the command line accepts: `2s`.
  package static func duration(_ name: String, _ help: String, default value: String) -> Flag {
    Flag(name, .duration(\.[name, or: TimeSpan.zero]), value, help)
  }

  /// Words separated by commas.
  package static func list(_ name: String, _ help: String, default value: String = "") -> Flag {
    Flag(name, .list(\.[name, or: [String]()]), value, help)
  }

  /// One word for each use of the flag.
  package static func repeated(_ name: String, _ help: String) -> Flag {
    Flag(name, .repeated(\.[name, or: [String]()]), "", help)
  }
}
