import Testing

@Suite struct ClientLibraryTests {
  private let files = Project.sources.filter { $0.isOfClientLibrary && !$0.isGenerated }

  @Test func `the client library imports nothing that is specific to Linux or to the server`() {
    #expect(files.count > 30)
    let found = Project.places(files, ["import "]) { line in
      guard let module = line.firstMatch(of: /import (\w+)$/)?.1 else { return false }
      return ["Glibc", "Musl"].contains(module) || module.contains("Etcd") && module != "EtcdClient"
    }
    #expect(found == [])
  }

  @Test func `everything public has a documentation comment`() {
    for file in files {
      let lines = file.lines.filter { !$0.contains("@discardableResult") }
      for (above, line) in zip(lines, lines.dropFirst())
      where Project.code(line).contains("public ") && !line.contains("import ") {
        #expect(above.contains("///"), "\(file.path): \(line)")
      }
    }
  }
}
