import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdStateMachine
import EtcdTransport

/// `member/releases`: what each peer told last, so that a restarted member knows it of peers that are down.
///
/// Each line has an ID, a version, a protocol level and a role. The file has no version and is not synced: a line that is lost or cannot be read
/// counts as a peer that has not told its release yet.
package struct ReleasesFile: Sendable {
  private let path: String

  package init(_ directory: DataDirectory) { path = directory.member + "/releases" }

  package func read() -> [MemberID: MemberRelease] {
    var releases: [MemberID: MemberRelease] = [:]
    for line in String(utf8: contentsOfSystemFile(path, limit: Limits.Peer.pageBytes)).split(separator: "\n") {
      let words: [String] = line.split(separator: " ").map { String($0) }
      guard words.count >= 3, let id = UInt64(words[0], radix: 16) else { continue }
      releases[MemberID(id)] = MemberRelease(version: words[1], level: words[2], role: words.dropFirst(3).first)
    }
    return releases
  }

  func write(_ releases: [MemberID: MemberRelease]) throws(DiskError) {
    let lines: [String] = releases.map {
      "\($0.key.hex) \($0.value.version.text) \($0.value.level.number) \($0.value.role)\n"
    }
    let file: any DiskFile = try localDisk.value.open(path, .create)
    defer { file.close() }
    // Emptied first: no knowledge is safer than old knowledge.
    try file.truncate(to: 0)
    try file.write(lines.sorted().joined().bytes, at: 0)
  }
}
