import EtcdBase

/// A setting of `etcd proxy` that was given to one of Go etcd's commands. It stops the start, because an ignored restriction would expose
/// data.
struct ForeignSetting {
  /// As the operator wrote it.
  let name: String
  let flag: ProxyFlag.Row
  /// The operator wants a TCP proxy.
  var isTCP: Bool = false

  var refusal: String {
    let mode: String = isTCP && flag.traits.contains(.tcp) && flag.name != "tcp" ? "--tcp " : ""
    return "\(name) is not a setting of this command. Use `etcd proxy \(mode)--\(flag.name)`"
  }

  var warning: String { "\(name) is ignored, because only `etcd proxy` has that setting" }

  /// Whether the value asks for nothing, as in a file that lists every key with its default.
  func isDefault(_ text: String) -> Bool {
    // In the file of `etcd`, a duration without a unit counts nanoseconds.
    let spellings: [String] = flag.isTime ? [text, text + "ns"] : [text]
    return text.isEmpty
      || spellings.contains { spelling in
        var line = ProxyCommandLine(command: .proxy)
        return (try? flag.set(spelling, on: &line)) != nil && flag.text(of: line) == flag.defaultText
      }
  }
}

extension ForeignSetting {
  /// For `etcd`. Nil unless the key is `proxy-` and the name of one of `ProxyFlag.extras`.
  init?(_ name: String, key: String) {
    guard let flag = ProxyFlag.extras.first(where: { "proxy-" + $0.name == key }) else { return nil }
    self.init(name: name, flag: flag)
  }

  init?(variable name: String) {
    guard let flag = ProxyFlag.extras.first(where: { $0.variable == name }) else { return nil }
    self.init(name: name, flag: flag)
  }
}
