import EtcdBase
import EtcdSettings
import Foundation
import Testing

@testable import EtcdProcess

@Suite struct RotationTests {
  /// Removed with all files at the end of the test.
  private final class Folder {
    let path = NSTemporaryDirectory() + "etcd-rotation-\(UInt64.random(in: 0 ... .max))"
    init() throws { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) }
    deinit { try? FileManager.default.removeItem(atPath: path) }
    var names: [String] { ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).sorted() }
    func text(_ name: String) throws -> String {
      String(decoding: try Data(contentsOf: URL(filePath: "\(path)/\(name)")), as: UTF8.self)
    }
  }

  private func rotation(_ change: (inout LogRotation) -> Void) -> LogRotation {
    var rotation = LogRotation()
    change(&rotation)
    return rotation
  }

  @Test func `a line that would overfill the file begins a new one, and the old one keeps its lines`() throws {
    let folder = try Folder()
    try "before\n".write(toFile: folder.path + "/a.log", atomically: false, encoding: .utf8)
    let file = try RotatingLogFile("\(folder.path)/a.log", rotation { $0.maxBytes = 12 })
    file.write("1234\n".bytes)
    #expect(folder.names == ["a.log"])
    file.write("5\n".bytes)
    file.write("this line is longer than a file\n".bytes)
    #expect(try folder.text("a.log") == "this line is longer than a file\n")
    let old = folder.names.filter { $0 != "a.log" }
    #expect(!old.isEmpty)
    // Two files that are full in the same millisecond have one name; lumberjack does the same.
    #expect(try folder.text(old[0]).contains(old.count == 1 ? "5\n" : "before\n1234\n"))
  }

  @Test func `old files beyond the count or the age are removed, the others compressed; other files stay`()
    throws
  {
    let folder = try Folder()
    let name = "\(folder.path)/etcd.log"
    let old = OldLogFiles(
      of: name,
      rotation {
        $0.maxBackups = 3
        $0.maxAge = .seconds(3 * 86_400)
        $0.compresses = true
      })
    let day = Int64(86_400_000_000_000)
    for age in 0..<5 {
      try "day \(age)\n".write(toFile: name, atomically: false, encoding: .utf8)
      old.keep(at: WallTime(nanoseconds: (100 - Int64(age) * 2) * day))
    }
    for other in ["etcd-x.log", "etcd-1970-04-11T00-00-00.000.txt"] {
      try "".write(toFile: "\(folder.path)/\(other)", atomically: false, encoding: .utf8)
    }
    old.tidy(at: WallTime(nanoseconds: 100 * day))
    #expect(
      folder.names == [
        "etcd-1970-04-09T00-00-00.000.log.gz", "etcd-1970-04-11T00-00-00.000.log.gz",
        "etcd-1970-04-11T00-00-00.000.txt", "etcd-x.log",
      ])
    let unpack = Process()
    let output = Pipe()
    unpack.executableURL = URL(filePath: "/bin/gzip")
    unpack.arguments = ["-dc", "\(folder.path)/etcd-1970-04-11T00-00-00.000.log.gz"]
    unpack.standardOutput = output
    try unpack.run()
    #expect(String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self) == "day 0\n")
    unpack.waitUntilExit()
  }

  @Test func `the names of old files may hold the local time`() throws {
    let folder = try Folder()
    let name = "\(folder.path)/log"
    try "".write(toFile: name, atomically: false, encoding: .utf8)
    OldLogFiles(of: name, rotation { $0.usesLocalTime = true })
      .keep(at: WallTime(nanoseconds: 1_234_567_890, offsetSeconds: 3_600))
    #expect(folder.names == ["log-1970-01-01T01-00-01.234"])
  }
}
