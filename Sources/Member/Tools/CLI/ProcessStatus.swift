import EtcdBase
import EtcdPlatform
import Glibc

/// Fields 1, 2, 4, 5, 6 and 8 of `/proc/PID/stat`; see proc(5).
struct ProcessStatus {
  let id: Int32
  let name: String
  let parent: Int32
  let group: Int32
  let session: Int32
  /// Of the process's controlling terminal; -1 without one.
  let foregroundGroup: Int32

  init?(of id: Int32) {
    let text: Bytes = contentsOfSystemFile("/proc/\(id)/stat")
    // The name may contain spaces and parentheses.
    guard let open = text.firstIndex(of: UInt8(ascii: "(")),
      let close = text.lastIndex(of: UInt8(ascii: ")")), open < close
    else { return nil }
    let numbers: [Int32] = String(utf8: text[close...]).split(separator: " ").dropFirst(2).prefix(5)
      .compactMap { Int32($0) }
    guard numbers.count == 5 else { return nil }
    self.id = id
    name = String(utf8: text[(open + 1)..<close])
    parent = numbers[0]
    group = numbers[1]
    session = numbers[2]
    foregroundGroup = numbers[4]
  }

  /// All processes. Empty without `/proc`, or if it belongs to another PID namespace, whose IDs mean other processes here.
  static func all() -> [ProcessStatus] {
    guard contentsOfSystemFile("/proc/self/stat").starts(with: "\(getpid()) ".utf8) else { return [] }
    return fileNames(inDirectory: "/proc").compactMap { Int32($0) }.compactMap { ProcessStatus(of: $0) }
  }
}
