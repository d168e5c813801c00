import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct DurationTests {
  private let withFile: [String] = ["--config-file", "f"]

  @Test func `every time in a file may have a unit`() throws {
    let flags: [MemberFlag] = MemberFlag.all.filter { $0.flag.isTime && $0.file != .none }
    #expect(flags.count > 20)
    for flag in flags {
      var (file, expected): (ConfigFile, Settings) = (ConfigFile(), .defaults)
      try file.decode("\(flag.name): 1m30s".bytes)
      switch flag.flag.kind {
      case .time(let path, _), .duration(let path): expected[keyPath: path] = .seconds(90)
      default: break
      }
      #expect(flag.flag.text(of: file.settings) == flag.flag.text(of: expected), "\(flag.name)")
    }
  }

  @Test func `plain numbers keep the meaning that they have in Go etcd`() throws {
    let read: Settings = try settings(
      withFile,
      file:
        "election-timeout: 2000\ngrpc-keepalive-timeout: 5000\nbackup-dir: b\nbackup-retention: 604800000000000"
    )
    #expect(read.electionTimeout == .seconds(2) && read.clientPorts.keepAliveTimeout.nanoseconds == 5000)
    #expect(read.backup.retention == .seconds(604_800))
  }

  @Test(arguments: [
    ("backup-retention: 604800", "means nanoseconds. That is 604.8µs"),
    ("backup-interval: 2s\nbackup-retention: 2592000000", "means nanoseconds. That is 2.592s"),
    ("backup-retention: 168ms", "is 168ms, which is less than 1m0s"),
    ("backup-retention: 7d", "Use the units ns, us, ms, s, m and h"),
    ("backup-interval: 21600", "(set to 21.6µs). Write it with a unit"),
    ("auto-compaction-retention: 5ms", "is 5ms, which is less than 1s"),
    ("auth-token-ttl: 1500ms", "must be a multiple of 1s"),
  ])
  func `a refused time is explained`(line: String, text: String) throws {
    let ended: Ended = try ending(withFile, file: "backup-dir: b\n" + line)
    #expect(ended.code == 1 && ended.errors.contains(text), "\(ended.errors)")
  }

  @Test func `flags and variables have the same limits`() throws {
    #expect(try ending(["--backup-dir=b", "--backup-retention=7s"]).errors.contains("such as 168h"))
    #expect(try ending(["--backup-dir=b"], environment: ["ETCD_BACKUP_RETENTION=1ms"]).code == 1)
    #expect(try ending([], environment: ["ETCD_AUTO_COMPACTION_RETENTION=1ns"]).code == 1)
  }

  @Test func `a retention of seconds needs an interval of seconds`() throws {
    let flags: [String] = ["--backup-dir=b", "--backup-interval=2s"]
    #expect(try settings(flags + ["--backup-retention=5s"]).backup.retention == .seconds(5))
    #expect(try ending(flags + ["--backup-retention=5ms"]).code == 1)
    #expect(try settings(flags + ["--backup-retention=0"]).backup.retention == .zero)
  }
}
