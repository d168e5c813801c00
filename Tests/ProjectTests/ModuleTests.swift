import Foundation
import Testing

@Suite struct ModuleTests {
  @Test(
    "a C library is imported by one module",
    arguments: [
      ("CLibevent", ["Sources/Common/Event/"]),
      ("COpenSSL", ["Sources/Common/TLS/", "Sources/Member/Storage/"]), ("CLibcurl", ["Sources/Common/Fetch/"]),
      ("CLMDB", ["Sources/Member/Storage/Backend/"]), ("CLibyaml", ["Sources/Common/Config/"]),
      ("CCrypt", ["Sources/Member/Server/"]), ("CZlib", ["Sources/Common/Compression/"]),
    ])
  func libraries(library: String, folders: [String]) {
    for file in Project.sources
    where file.lines.contains(where: { Project.code($0).hasSuffix("import \(library)") }) {
      #expect(folders.contains { file.path.hasPrefix($0) }, "\(file.path) imports \(library)")
    }
  }

  @Test("pure modules use no clock, no random numbers and no I/O", arguments: Project.pure.sorted())
  func purity(module: String) {
    let words = [
      "clock_gettime", "gettimeofday", "cshim_monotonic_now", "cshim_realtime_now", "ContinuousClock",
      "SystemRandomNumberGenerator", ".random(in:", ".randomElement()", ".shuffled()", "getenv(", "fopen(",
      "cshim_open", "socket(", "usleep(",
    ]
    let files = Project.files(of: module)
    for word in words { #expect(Project.places(files, [word]) { $0.contains(word) } == [], "\(word)") }
    // Only Base's `Thread` may create a thread.
    let others = files.filter { $0.name != "Thread.swift" }
    #expect(
      Project.places(others, [" Thread(", "pthread_create"]) {
        $0.contains(" Thread(") || $0.contains("pthread_create")
      } == [])
  }

  @Test(
    "the first file of every module says what it is for, what it may import and never does",
    arguments: Project.modules.map(\.name))
  func page(module: String) throws {
    let files = Project.files(of: module)
    let page = try #require(files.first { $0.name == "\(module).swift" }, "no \(module).swift")
    let start = page.lines.firstIndex { $0.hasPrefix("// \(module): ") }
    let first = try #require(start, "\(page.path) does not begin with `// \(module): `")
    let comment = page.lines[first...].prefix { $0.hasPrefix("//") }
    #expect(comment.count >= 3, "the comment of \(module) is \(comment.count) lines long")
  }

  @Test("every limit is used")
  func limits() throws {
    let files = Project.files(of: "Base").filter { $0.name.hasPrefix("Limits+") }
    #expect(!files.isEmpty)
    let pattern = try Regex<(Substring, Substring)>(
      "static let ([a-zA-Z0-9]+)", as: (Substring, Substring).self)
    let all = Project.File(path: "", text: Project.sources.map(\.text).joined())
    for file in files {
      let group = file.name.dropFirst("Limits+".count).dropLast(".swift".count)
      for line in file.lines {
        guard let name = line.firstMatch(of: pattern)?.output.1 else { continue }
        #expect(all.holds("Limits.\(group).\(name)"), "\(file.path): \(name) is not used")
      }
    }
  }

  @Test("every limit has a comment with its reason")
  func reasons() {
    for file in Project.files(of: "Base") where file.name.hasPrefix("Limits") {
      let lines = file.lines
      for (number, line) in lines.enumerated() where number > 0 && line.contains("static let ") {
        // Two limits may share the comment above them.
        let above = lines[number - 1]
        #expect(above.contains("///") || above.contains("static let "), "\(file.path):\(number + 1)")
      }
    }
  }
}
