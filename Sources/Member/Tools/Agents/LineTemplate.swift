import EtcdBase
import EtcdWire

/// The text of `follow --line`, in which `{key}` and `{value}` stand for the parts of an entry.
struct LineTemplate {
  private enum Part: Equatable {
    case byte(UInt8)
    case key, value
  }

  static let punctuation: String = "._:/@[]-"
  private var parts: [Part] = []

  init(_ text: Bytes) {
    let placeholders: [(name: Bytes, part: Part)] = [("{key}".bytes, .key), ("{value}".bytes, .value)]
    var rest: ArraySlice<UInt8> = text[...]
    while let byte = rest.first {
      let placeholder = placeholders.first { rest.starts(with: $0.name) }
      parts.append(placeholder?.part ?? .byte(byte))
      rest = rest.dropFirst(placeholder?.name.count ?? 1)
    }
  }

  var hasPlaceholder: Bool { parts.contains(.key) || parts.contains(.value) }

  /// Why the entry must be left out. Whoever can write a key must not be able to add a directive to the file.
  func objection(to entry: KeyValue) -> String? {
    let rule: String = "has characters other than letters, digits and \(Self.punctuation)"
    guard entry.key.allSatisfy(Self.isAllowed) else { return "its name \(rule)" }
    guard entry.value.allSatisfy(Self.isAllowed) else { return "its value \(rule)" }
    return entry.value.isEmpty && parts.contains(.value) ? "its value is empty" : nil
  }

  func lines(for entries: [KeyValue]) -> Bytes {
    var text: Bytes = []
    for entry in entries {
      for part in parts {
        switch part {
        case .byte(let byte): text.append(byte)
        case .key: text += entry.key
        case .value: text += entry.value
        }
      }
      text.append(UInt8(ascii: "\n"))
    }
    return text
  }

  private static func isAllowed(_ byte: UInt8) -> Bool {
    switch Unicode.Scalar(byte) {
    case "a"..."z", "A"..."Z", "0"..."9": true
    default: punctuation.utf8.contains(byte)
    }
  }
}
