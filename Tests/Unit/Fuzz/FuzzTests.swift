import EtcdBase
import EtcdFuzzTargets
import Foundation
import Testing

/// A trap ends the test process. The stack of the crashed thread names the target, and `fuzz run` with seed 1 finds the input again
/// and keeps it.
@Suite struct FuzzTests {
  private static let corpus = URL(filePath: #filePath).appending(path: "../../../Fuzz/corpus").standardized

  @Test(arguments: FuzzTarget.all.map(\.name))
  func `every input of the corpus goes through its target`(name: String) throws {
    let target = try #require(FuzzTarget.named(name))
    let directory = Self.corpus.appendingPathComponent(name)
    let files = try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted()
    #expect(!files.isEmpty)
    for file in files {
      let bytes = try Data(contentsOf: directory.appendingPathComponent(file))
      #expect(bytes.count <= target.longest, "\(file) is longer than the target takes")
      bytes.withUnsafeBytes(target.run)
    }
  }

  @Test(arguments: FuzzTarget.all.map(\.name))
  func `a few hundred seeded changes of the seeds go through each target`(name: String) throws {
    let target = try #require(FuzzTarget.named(name))
    var mutator = Mutator(seed: 1, longest: target.longest)
    let seeds = target.seeds().map(\.bytes)
    for _ in 0..<300 { mutator.next(from: seeds).withUnsafeBytes(target.run) }
  }

  @Test func `the corpus holds a directory for each target, and stays small`() throws {
    let names = try FileManager.default.contentsOfDirectory(atPath: Self.corpus.path).filter {
      !$0.hasPrefix(".")
    }
    #expect(Set(names) == Set(FuzzTarget.all.map(\.name)))
    var total = 0
    for name in names {
      let directory = Self.corpus.appendingPathComponent(name)
      let files = try FileManager.default.contentsOfDirectory(atPath: directory.path)
      #expect(files.count <= 220, "\(name) has \(files.count) inputs: merge them")
      for file in files { total += try Data(contentsOf: directory.appendingPathComponent(file)).count }
    }
    #expect(total < 1 << 20)
  }
}
