import Foundation
import Testing

/// Rules for the types of all modules.
@Suite struct TypeTests {
  private struct TypeDeclaration {
    let kind: Substring
    let name: Substring
    let isPackage: Bool

    /// Nil if the line declares no type at the top level of its file.
    init?(_ line: Substring) {
      guard let first = line.utf8.first, first > 0x60 else { return nil }  // a lower-case letter
      let words = line.split(whereSeparator: { " :<{(".contains($0) })
      guard let place = words.firstIndex(where: { ["class", "struct", "enum", "protocol"].contains($0) }),
        place + 1 < words.count,
        words[..<place].allSatisfy({ ["package", "private", "final", "indirect"].contains($0) })
      else { return nil }
      kind = words[place]
      name = words[place + 1]
      isPackage = words.first == "package"
    }
  }

  /// Most classes have fewer than fifteen.
  @Test func `a class with more than twenty stored properties gives its reason`() {
    for file in Project.sources where !file.isGenerated && file.holds("class ") {
      var name: Substring?
      var count = 0
      var hasReason = false
      for line in file.lines {
        if let type = TypeDeclaration(line) {
          (name, count) = (type.kind == "class" && !hasReason ? type.name : nil, 0)
        }
        hasReason = line.hasPrefix("///") && (hasReason || line.contains("Many properties:"))
        guard let name, line.hasPrefix("  "), !line.hasPrefix("   "), Self.isStoredProperty(line) else {
          continue
        }
        count += 1
        #expect(count <= 20, "\(file.path): \(name) is several things")
      }
    }
  }

  @Test func `no property of a member or a proxy is filled in later and unwrapped by force`() {
    let files = Project.sources.filter {
      ["Sources/Member/", "Sources/Proxy/"].contains(where: $0.path.hasPrefix)
    }
    #expect(
      Project.places(files, ["!\n"]) { $0.hasSuffix("!") && $0.contains("var ") && !$0.contains("=") } == [])
  }

  private static func isStoredProperty(_ line: Substring) -> Bool {
    let words = line.split(separator: " ")
    guard let place = words.firstIndex(where: { $0 == "let" || $0 == "var" }),
      !words[..<place].contains("static"),
      words[..<place].allSatisfy({ !["func", "init", "//", "///", "case", "if", "guard"].contains($0) })
    else { return false }
    // A computed property has a body and no value.
    guard let body = words.firstIndex(where: { $0.hasPrefix("{") }) else { return true }
    return words[..<body].contains("=") || words[body...].contains { $0 == "didSet" || $0 == "willSet" }
  }

  /// The module's own type would hide the other one without a word from the compiler.
  @Test func `no module names a type like one of a module that it imports`() {
    var visible: [Substring: Set<Substring>] = [:]
    var declared: [String: [(name: Substring, path: String)]] = [:]
    var imports: [String: Set<Substring>] = [:]
    for (module, file) in Project.modules.flatMap({ module in
      Project.files(of: module.name).map { (module.name, $0) }
    })
    where !file.isGenerated {
      imports[module, default: []].formUnion(Project.imports(file).map { $0[...] })
      for line in file.lines {
        guard let type = TypeDeclaration(line) else { continue }
        declared[module, default: []].append((type.name, file.path))
        if type.isPackage { visible[Substring(module), default: []].insert(type.name) }
      }
    }
    #expect(visible.count > 15)
    for (module, types) in declared {
      for type in types {
        for other in imports[module] ?? [] where visible[other]?.contains(type.name) == true {
          Issue.record("\(type.path): \(other) has a type \(type.name) too")
        }
      }
    }
  }
}
