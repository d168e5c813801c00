import Foundation
import Testing

// Rules for the source tree that the compiler does not check.

/// The package as files: read once, shared by all tests.
enum Project {
  struct File: Sendable {
    /// From the package's root.
    let path: String
    let text: String
    var lines: [Substring] { text.split(separator: "\n", omittingEmptySubsequences: false) }
    var name: String { String(path.split(separator: "/").last ?? "") }
    var isGenerated: Bool { path.contains("/Generated/") }

    var isOfClientLibrary: Bool { path.hasPrefix("Sources/Common/Etcd") }

    /// Searches bytes. In debug builds that is much faster than searching characters.
    func holds(_ part: String) -> Bool {
      text.withCString { text in part.withCString { strstr(text, $0) != nil } }
    }
  }

  static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent()

  /// Every text file of the package, without what is built or fetched, and the fuzzers' inputs.
  static let files: [File] = {
    let skipped: Set<String> = ["corpus", "bin", "dist", ".originals", "Package.resolved"]
    guard let walk = FileManager.default.enumerator(atPath: root.path) else { return [] }
    var files: [File] = []
    for case let path as String in walk {
      let name = (path as NSString).lastPathComponent
      if skipped.contains(name) || name.hasPrefix(".build") || name == ".git" || name.hasSuffix(".etcd") {
        walk.skipDescendants()
        continue
      }
      var isDirectory: ObjCBool = false
      let full = root.appendingPathComponent(path)
      guard FileManager.default.fileExists(atPath: full.path, isDirectory: &isDirectory),
        !isDirectory.boolValue,
        let text = try? String(contentsOf: full, encoding: .utf8)
      else { continue }
      files.append(File(path: path, text: text))
    }
    return files.sorted { $0.path < $1.path }
  }()

  static var swift: [File] { files.filter { $0.path.hasSuffix(".swift") } }
  static var sources: [File] { swift.filter { $0.path.hasPrefix("Sources/") } }
  /// The sources without the client library, which is public and uses Foundation and async/await.
  static var programSources: [File] { sources.filter { !$0.isOfClientLibrary } }

  /// The modules and programs of `Package.swift`, with their folders below `Sources`.
  static let modules: [(name: String, path: String, isProgram: Bool)] =
    (files.first { $0.path == "Package.swift" }?.text ?? "").matches(
      of: /(module|program)\(\s*"(\w+)",\s*"([\w\/]+)"/
    )
    .map { (String($0.2), String($0.3), $0.1 == "program") }
  /// Bytes and values in, values out.
  static let pure: Set<String> = [
    "Base", "Wire", "Diagnosis", "HTTP", "Console", "Raft", "V2Tree", "Watchers", "StateMachine", "Replica",
    "Mirror", "Join", "Times",
  ]

  /// A module's folder may be inside that of another.
  private static let filesByModule: [String?: [File]] = Dictionary(grouping: sources) { file in
    modules.filter { file.path.hasPrefix("Sources/\($0.path)/") }.max { $0.path.count < $1.path.count }?.name
  }

  static func files(of module: String) -> [File] { filesByModule[module] ?? [] }

  /// The modules that a file imports, named as in `Package.swift`.
  static func imports(_ file: File) -> [String] {
    file.lines.prefix(40).filter { $0.hasPrefix("import ") }.map {
      String($0.dropFirst(7).replacing(/Etcd(Internal)?/, with: ""))
    }
  }

  /// The line without its comment.
  static func code(_ line: Substring) -> Substring {
    guard let comment = line.range(of: "//") else { return line }
    return line[..<comment.lowerBound]
  }

  /// `path:line` of every line of code that `matches`, in files that contain one of `words`.
  static func places(_ files: [File], _ words: [String], _ matches: (Substring) -> Bool) -> [String] {
    files.filter { words.contains(where: $0.holds) }.flatMap { file in
      file.lines.enumerated().filter { matches(code($0.element)) }.map { "\(file.path):\($0.offset + 1)" }
    }
  }
}

@Suite struct ProjectTests {
  @Test func `the sources of every module are found`() {
    #expect(Project.sources.count > 200 && Project.modules.count > 30)
    for module in Project.modules {
      #expect(!Project.files(of: module.name).isEmpty, "no files of \(module.name)")
    }
  }

  @Test func `no file is longer than seven hundred lines`() {
    for file in Project.sources where !file.isGenerated {
      #expect(file.lines.count <= 700, "\(file.path) has \(file.lines.count) lines")
    }
  }

  @Test func `Foundation is imported by the tools only`() {
    let others = Project.programSources.filter { !$0.path.hasPrefix("Sources/Member/Tools/") }
    #expect(Project.places(others, ["Foundation"]) { $0.contains("import Foundation") } == [])
  }

  @Test func `no comment marks unfinished work`() {
    // Split, so that this file passes the test.
    let words = ["TO" + "DO", "FIX" + "ME", "X" + "XX", "HA" + "CK"]
    let pattern = "\\b(" + words.joined(separator: "|") + ")\\b"
    for file in Project.files where words.contains(where: file.holds) {
      for (number, line) in file.lines.enumerated() {
        let isMarked = line.range(of: pattern, options: .regularExpression) != nil
        #expect(!isMarked, "\(file.path):\(number + 1)")
      }
    }
  }

  @Test func `names and comments use the field's own words`() {
    let replacements = [
      "roster": "membership", "contender": "waiter", "tether": "unowned reference",
      " dice": "random number generator",
      "desk": "dispatcher, scheduler or pool", "errand": "task", "who asks": "the caller",
      "struct Question": "request", "struct Answer": "reply", "engine.front": "first part or downstream",
    ]
    for (word, better) in replacements {
      let spellings = [word, word.capitalized]
      for file in Project.sources where spellings.contains(where: file.holds) {
        for (number, line) in file.lines.enumerated() where spellings.contains(where: line.contains) {
          Issue.record("\(file.path):\(number + 1) says \"\(word)\": use \(better)")
        }
      }
    }
  }

  @Test func `tests are named by a sentence, in one style`() {
    for file in Project.swift where file.holds("@Test") {
      let count = file.lines.count { $0.drop { $0 == " " }.hasPrefix("@Test") }
      #expect(file.lines.count { $0.contains("func `") } >= count, "\(file.path)")
    }
  }

  @Test func `nothing is public: modules are for this package only`() {
    let words = try? Regex(
      "^\\s*(public|open)\\s+(var|let|func|struct|class|enum|protocol|init|final|static|extension)")
    #expect(words != nil)
    #expect(
      Project.places(Project.programSources, ["public ", "open "]) { line in
        words.map { line.contains($0) } ?? false
      }
        == [])
  }

  @Test func `no forced try and no forced cast`() {
    let found = Project.places(Project.sources, ["try" + "!", " as" + "! "]) {
      $0.contains("try" + "!") || $0.contains(" as" + "! ")
    }
    #expect(found == [])
  }

  @Test func `no async code in the member: it has one loop`() {
    let others = Project.programSources.filter { !$0.path.hasPrefix("Sources/Member/Tools/") }
    #expect(
      Project.places(others, [" async ", "await "]) { $0.contains(" async ") || $0.contains("await ") } == [])
  }

  @Test func `unchecked sendability has a comment with its reason`() {
    for file in Project.sources where !file.isGenerated {
      let lines = file.lines
      for (number, line) in lines.enumerated()
      where line.contains("@unchecked Sendable") && !line.contains("//") {
        let near = lines[max(0, number - 6)..<min(lines.count, number + 8)].filter { $0.contains("//") }
        #expect(!near.isEmpty, "\(file.path):\(number + 1) has no comment beside it")
      }
    }
  }
}
