import EtcdBase
import EtcdPlatform
import EtcdSettings
import Glibc
import Testing

@testable import EtcdProcess

private func zapSettings(_ outputs: [String]) -> LogSettings {
  var settings = LogSettings()
  settings.logger = "zap"
  settings.outputs = outputs
  return settings
}

@Suite struct LogSinkTests {
  @Test func `a repeated line is paced for each cause, unless the log has debug lines`() throws {
    let directory = try TemporaryDirectory()
    let sink = try DescriptorLogSink(zapSettings([directory.path + "/a.log"]))
    func admitted(_ cause: String) -> Int {
      (0..<100).count { _ in Log(sink, package: "p").paced(by: cause) != nil }
    }
    #expect(["a", "b", "a"].map(admitted) == [10, 10, 0])
    sink.level = .debug
    #expect(admitted("a") == 100)
  }

  @Test func `a lasting cause gets reminders with counts, and invented causes are bounded`() {
    var lines = RepeatedLines()
    let start = Instant(nanoseconds: 0)
    let counts = (0...7_200).compactMap { lines.admit("a", at: start + .seconds($0)) }
    #expect(counts.count == 18 && counts.count + counts.reduce(0, +) == 7_201)
    let invented = (0..<1_000).compactMap { lines.admit("\($0)", at: start + .seconds(9_000)) }
    #expect(invented.count == Limits.RepeatedLines.causes + Limits.RepeatedLines.burst)
  }

  @Test func `a line goes to every file, and files are appended to`() throws {
    let directory = try TemporaryDirectory()
    let paths = ["a.log", "b.log"].map { directory.path + "/" + $0 }
    for round in 1...2 {
      let sink = try DescriptorLogSink(zapSettings(paths))
      sink.write(
        .info, package: "p", message: "m\(round)", fields: [], at: WallTime(nanoseconds: 0))
    }
    func line(_ round: Int) -> String {
      "{\"level\":\"info\",\"ts\":\"1970-01-01T00:00:00.000000Z\",\"caller\":\"p\",\"msg\":\"m\(round)\"}\n"
    }
    for name in ["a.log", "b.log"] { #expect(try directory.read(name) == line(1) + line(2)) }
  }

  @Test func `with --log-format=console, a line has columns and ends with its fields`() throws {
    let directory = try TemporaryDirectory()
    var settings = zapSettings([directory.path + "/a.log"])
    settings.lineFormat = "console"
    let sink = try DescriptorLogSink(settings)
    let time = WallTime(nanoseconds: 0)
    sink.write(.info, package: "p", message: "m", fields: [], at: time)
    sink.write(.warning, package: "p", message: "m", fields: [LogField("a", "b"), LogField("c", 1)], at: time)
    let begin = "1970-01-01T00:00:00.000000Z"
    #expect(
      try directory.read("a.log") == "\(begin)\tinfo\tp\tm\n\(begin)\twarn\tp\tm\t{\"a\": \"b\", \"c\": 1}\n")
  }

  @Test func `the level can be changed while the log runs`() throws {
    let directory = try TemporaryDirectory()
    let sink = try DescriptorLogSink(zapSettings([directory.path + "/a.log"]))
    #expect(!sink.accepts(.debug, package: "p"))
    sink.level = .debug
    #expect(sink.accepts(.debug, package: "p"))
    sink.level = .critical
    Log(sink, package: "p")(.error, "unseen")
    #expect(try directory.read("a.log").isEmpty)
  }

  @Test func `packages may have levels of their own`() throws {
    var settings = LogSettings()
    settings.packageLevelsText = "raft=ERROR"
    let sink = try DescriptorLogSink(settings)
    #expect(!sink.accepts(.info, package: "raft"))
    #expect(sink.accepts(.info, package: "etcdserver"))
  }

  @Test func `a file that cannot be opened is refused with its name`() throws {
    let name = "/nonexistent-directory/a.log"
    #expect(
      throws: LogSinkFailure(
        text: "couldn't open sink \"\(name)\": open \(name): no such file or directory")
    ) { try DescriptorLogSink(zapSettings([name])) }
  }

  @Test func `after a renaming, lines go to a new file of the old name`() throws {
    let directory = try TemporaryDirectory()
    let sink = try DescriptorLogSink(zapSettings([directory.path + "/a.log"]))
    Log(sink, package: "p")(.info, "before")
    rename(directory.path + "/a.log", directory.path + "/b.log")
    Log(sink, package: "p")(.info, "renamed")
    try sink.reopen()
    Log(sink, package: "p")(.info, "after")
    let old = try directory.read("b.log")
    #expect(old.contains("before") && old.contains("renamed"))
    let new = try directory.read("a.log")
    #expect(new.contains("after") && !new.contains("renamed"))
  }

  @Test func `lines of several threads do not mix`() throws {
    let directory = try TemporaryDirectory()
    let sink = try DescriptorLogSink(zapSettings([directory.path + "/a.log"]))
    let threads = (0..<4).map { number in
      Thread(name: "writer") {
        for _ in 0..<200 { sink.write(.info, package: "p", message: "\(number)", fields: []) }
      }
    }
    for thread in threads { thread.join() }
    let lines = try directory.read("a.log").split(separator: "\n")
    #expect(lines.count == 800)
    #expect(lines.allSatisfy { $0.hasPrefix("{\"level\":\"info\"") && $0.hasSuffix("}") })
  }
}
