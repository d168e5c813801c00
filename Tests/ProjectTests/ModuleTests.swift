import Foundation
import Testing

@Suite struct ModuleTests {
  private static let libraries = Project.modules.filter { !$0.isProgram }

  @Test func `imports point one way: Common, Discovery, Member, Proxy`() {
    let order: [Substring] = ["Common", "Discovery", "Member", "Proxy"]
    var places: [String: Int] = [:]
    for module in Self.libraries {
      let place: Int? = order.firstIndex(of: module.path.prefix { $0 != "/" })
      #expect(place != nil, "\(module.path)")
      places[module.name] = place
    }
    for module in Self.libraries {
      for file in Project.files(of: module.name) {
        for other in Project.imports(file) where places[other, default: 0] > places[module.name, default: 0] {
          Issue.record("\(file.path) imports \(other)")
        }
      }
    }
  }

  @Test func `imports are recognized under their prefix`() {
    #expect(Set(Project.files(of: "Forwarding").flatMap(Project.imports)).isSuperset(of: ["Base", "Client"]))
  }

  @Test(arguments: [
    ("Base", ["Platform"]), ("Services", ["Raft", "Replica"]), ("API", ["Raft", "Peers", "Bootstrap"]),
    ("Peers", ["API"]),
  ])
  func `a module does not import what it must not know`(module: String, others: [String]) {
    #expect(Set(Project.files(of: module).flatMap(Project.imports)).intersection(others) == [])
  }

  @Test func `only its own folder names the library of the store`() {
    let naming = Project.files.filter { $0.path.hasPrefix("Sources/") && $0.holds("LMDB") }.map(\.path)
    #expect(!naming.isEmpty && naming.filter { !$0.hasPrefix("Sources/Member/Storage/LMDB/") } == [])
  }

  @Test func `the diagram of the request pipeline names functions that exist`() throws {
    let page = try #require(Project.files.first { $0.path == "docs/internals/request-pipeline.md" })
    let diagram = page.lines.drop { !$0.hasPrefix("  identify[") }.prefix { $0 != "```" }.joined(
      separator: "\n")
    let names = diagram.matches(of: /([A-Z]\w+)\.(\w+)/)
    #expect(names.count > 10)
    for name in names {
      let file = Project.sources.first { $0.path.hasSuffix("/\(name.1).swift") }
      #expect(file?.holds("func \(name.2)(") == true || file?.holds(" \(name.2): ") == true, "\(name.0)")
    }
  }

  @Test func `the list of modules names the folder of every module`() throws {
    let page = try #require(Project.files.first { $0.path == "docs/internals/modules.md" })
    for module in Self.libraries {
      #expect(page.holds("[\(module.name)](../../Sources/\(module.path))"), "\(module.name)")
    }
  }

  @Test(arguments: [
    ("CEtcdLibevent", ["Sources/Common/Event/"]),
    ("CEtcdOpenSSL", ["Sources/Common/TLS/", "Sources/Member/Storage/"]),
    ("CEtcdLibcurl", ["Sources/Common/Fetch/"]), ("CEtcdExpat", ["Sources/Member/Backup/S3/"]),
    ("CEtcdLMDB", ["Sources/Member/Storage/LMDB/"]), ("CEtcdLibyaml", ["Sources/Common/Config/"]),
    ("CEtcdCrypt", ["Sources/Member/API/Auth/"]), ("CEtcdZlib", ["Sources/Common/Compression/"]),
  ])
  func `a C library is imported by one module`(library: String, folders: [String]) {
    for file in Project.sources
    where file.holds("import \(library)")
      && file.lines.contains(where: { Project.code($0).hasSuffix("import \(library)") })
    {
      #expect(folders.contains { file.path.hasPrefix($0) }, "\(file.path) imports \(library)")
    }
  }

  @Test(arguments: Project.pure.sorted())
  func `pure modules use no clock, no random numbers and no I/O`(module: String) {
    let words = [
      "clock_gettime", "gettimeofday", "cshim_monotonic_now", "cshim_realtime_now", "ContinuousClock",
      "SystemRandomNumberGenerator", ".random(in:", ".randomElement()", ".shuffled()", "getenv(", "fopen(",
      "cshim_open", "socket(", "usleep(",
    ]
    let files = Project.files(of: module)
    for word in words { #expect(Project.places(files, [word]) { $0.contains(word) } == [], "\(word)") }
    // It has the threads.
    #expect(!files.flatMap(Project.imports).contains("Platform"))
  }

  @Test(arguments: libraries.map(\.name))
  func `the first file of every module says what it is for, what it may import and never does`(module: String)
    throws
  {
    let files = Project.files(of: module)
    let page = try #require(files.first { $0.name == "\(module).swift" }, "no \(module).swift")
    let start = page.lines.firstIndex { $0.hasPrefix("// \(module): ") }
    let first = try #require(start, "\(page.path) does not begin with `// \(module): `")
    let comment = page.lines[first...].prefix { $0.hasPrefix("//") }
    #expect(comment.count >= 3, "the comment of \(module) is \(comment.count) lines long")
  }

  @Test func `every limit is used`() throws {
    let files = Project.files(of: "Base").filter { $0.name.hasPrefix("Limits+") }
    #expect(!files.isEmpty)
    let pattern = try Regex<(Substring, Substring)>(
      "static var ([a-zA-Z0-9]+)", as: (Substring, Substring).self)
    let all = Project.File(path: "", text: Project.sources.map(\.text).joined())
    for file in files {
      let group = file.name.dropFirst("Limits+".count).dropLast(".swift".count)
      for line in file.lines {
        guard let name = line.firstMatch(of: pattern)?.output.1 else { continue }
        #expect(all.holds("Limits.\(group).\(name)"), "\(file.path): \(name) is not used")
      }
    }
  }

  @Test func `no limit is a stored constant, whose change would rebuild every module`() {
    for file in Project.files(of: "Base") where file.name.hasPrefix("Limits+") {
      #expect(!file.holds("static let "), "\(file.path)")
    }
  }

  @Test func `every limit has a comment with its reason`() {
    for file in Project.files(of: "Base") where file.name.hasPrefix("Limits") {
      let lines = file.lines
      for (number, line) in lines.enumerated() where number > 0 && line.contains("static var ") {
        // Two limits may share the comment above them.
        let above = lines[number - 1]
        #expect(above.contains("///") || above.contains("static var "), "\(file.path):\(number + 1)")
      }
    }
  }
}
