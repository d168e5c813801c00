import Foundation
import Testing

@Suite struct PageTests {
  @Test func `every relative link in a page leads to a file, and to a heading that is there`() throws {
    let pattern = try Regex<(Substring, Substring, Substring?)>(
      "\\]\\(([^)#\\s]*)(?:#([^)]*))?\\)", as: (Substring, Substring, Substring?).self)
    let pages = Project.files.filter { $0.path.hasSuffix(".md") }
    #expect(!pages.isEmpty)
    for page in pages {
      let directory = Project.root.appendingPathComponent(page.path).deletingLastPathComponent()
      for match in page.text.matches(of: pattern) {
        let (target, heading) = (String(match.output.1), match.output.2)
        if target.contains("://") || target.hasPrefix("mailto:") { continue }
        let file =
          target.isEmpty
          ? Project.root.appendingPathComponent(page.path)
          : directory.appendingPathComponent(target).standardizedFileURL
        #expect(FileManager.default.fileExists(atPath: file.path), "\(page.path) links to \(target)")
        guard let heading, file.pathExtension == "md" else { continue }
        let found = try Self.headings(String(contentsOf: file, encoding: .utf8))
        #expect(found.contains(String(heading)), "\(page.path) links to \(target)#\(heading)")
      }
    }
  }

  @Test func `the architecture overview lists every page about internals`() throws {
    let overview = try #require(Project.files.first { $0.path == "ARCHITECTURE.md" })
    let pages = Project.files.filter { $0.path.hasPrefix("docs/internals/") && $0.path.hasSuffix(".md") }
    #expect(!pages.isEmpty)
    for page in pages {
      #expect(overview.holds("](\(page.path)) |"), "the table of subsystems lacks \(page.path)")
    }
  }

  @Test func `every alert names its section in docs/alerts.md`() throws {
    let text = try #require(Project.files.first { $0.path == "configs/prometheus/alerts.yml" }).text
    let page = try #require(Project.files.first { $0.path == "docs/alerts.md" }).text
    let headings = Self.headings(page)
    let rules = text.components(separatedBy: "- alert: ").dropFirst()
    #expect(!rules.isEmpty)
    for rule in rules {
      let name = String(rule.prefix { $0 != "\n" })
      #expect(rule.contains("runbook_url: docs/alerts.md#\(name.lowercased())\n"), "\(name)")
      #expect(headings.contains(name.lowercased()), "docs/alerts.md has no section \(name)")
    }
  }

  /// As GitHub names them in links.
  private static func headings(_ page: String) -> Set<String> {
    Set(
      page.split(separator: "\n").filter { $0.hasPrefix("#") }.map { line in
        line.drop { $0 == "#" }.dropFirst().lowercased()
          .filter { $0.isLetter || $0.isNumber || " -_".contains($0) }.replacing(" ", with: "-")
      })
  }

  @Test func `pages name the versions that the programs tell`() throws {
    let source = try #require(Project.files.first { $0.path == "Sources/Common/Base/Base.swift" }).text
    func version(_ name: String) throws -> String {
      let line = try #require(source.split(separator: "\n").first { $0.contains("let \(name) = ") })
      return try String(#require(line.split(separator: "\"").last))
    }
    let places = [
      ("CHANGELOG.md", "# Changelog\n\n## \(try version("projectVersion"))"),
      ("docs/kubernetes.md", "imageTag: \(try version("etcdVersion"))\n"),
      ("docs/containers.md", " etcd:\(try version("etcdVersion")) "),
    ]
    for (path, text) in places {
      let page = try #require(Project.files.first { $0.path == path })
      #expect(page.holds(text), "\(path) does not have: \(text)")
    }
    #expect(try version("etcdVersion").hasPrefix(version("etcdAPIVersion") + "."))
  }

  @Test func `no file names a path of the computer it was written on`() {
    // Split, so that this file passes the test.
    let patterns = ["/wo" + "rk/", "/tmp/" + "w/", "/ho" + "me/[a-z]", "/ro" + "ot/", "/Us" + "ers/"]
    for file in Project.files {
      for pattern in patterns where file.holds(String(pattern.prefix { $0 != "[" })) {
        let found = file.text.range(of: "(^|[\\s\"'`(=:])" + pattern, options: .regularExpression) != nil
        #expect(!found, "\(file.path) names a path below \(pattern)")
      }
    }
  }

  @Test func `files end with one line feed, sources contain no tabs`() {
    for file in Project.swift {
      #expect(file.text.hasSuffix("\n") && !file.text.hasSuffix("\n\n"), "\(file.path)")
      let hasTab = file.path.hasPrefix("Sources/") && file.holds("\t")
      #expect(!hasTab, "\(file.path) holds a tab")
    }
  }
}
