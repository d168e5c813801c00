import EtcdBase
import EtcdPlatform
import Glibc

/// Fields 1 to 6, 8, 20 and 33 of `/proc/PID/stat`; see proc(5).
package struct ProcessStatus {
  package let id: Int32
  package private(set) var name: String = ""
  package private(set) var parent: Int32 = 0
  package let group: Int32
  package private(set) var session: Int32 = 0
  /// Of the process's controlling terminal; -1 without one.
  package private(set) var foregroundGroup: Int32 = -1
  /// All of its threads have exited.
  private(set) var isZombie: Bool = false
  private var ignoredSignals: UInt64 = 0

  /// For a process that `/proc` does not show. A negative ID stands for a whole group.
  init(unknown id: Int32, group: Int32) {
    self.id = id
    self.group = group
  }

  package init?(of id: Int32) {
    let text: Bytes = contentsOfSystemFile("/proc/\(id)/stat")
    // The name may contain spaces and parentheses.
    guard let open = text.firstIndex(of: UInt8(ascii: "(")),
      let close = text.lastIndex(of: UInt8(ascii: ")")), open < close
    else { return nil }
    // The first is what remains of field 2.
    let fields: [Substring] = String(utf8: text[close...]).split(separator: " ")
    let numbers: [Int32] = fields.dropFirst(2).prefix(5).compactMap { Int32($0) }
    guard numbers.count == 5, fields.count > 31 else { return nil }
    self.id = id
    name = String(utf8: text[(open + 1)..<close])
    parent = numbers[0]
    group = numbers[1]
    session = numbers[2]
    foregroundGroup = numbers[4]
    isZombie = fields[1] == "Z" && fields[18] == "1"
    ignoredSignals = UInt64(fields[31]) ?? 0
  }

  func ignores(_ signal: Int32) -> Bool { ignoredSignals >> UInt64(signal - 1) & 1 != 0 }

  /// All processes. Empty without `/proc`, or if it belongs to another PID namespace, whose IDs mean other processes here.
  static func all() -> [ProcessStatus] {
    guard contentsOfSystemFile("/proc/self/stat").starts(with: "\(getpid()) ".utf8) else { return [] }
    return fileNames(inDirectory: "/proc").compactMap { Int32($0) }.compactMap { ProcessStatus(of: $0) }
  }
}
