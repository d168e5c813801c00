import EtcdBase
import EtcdMemoryStore
import EtcdPlatform
import Glibc
import Testing

@testable import EtcdUpstream

@Suite struct MemberListTests {
  private let body = """
    [{"id":2,"peerURLs":["http://10.0.0.2:2380"],"name":"b","clientURLs":["http://10.0.0.2:2379","http://10.0.0.1:2379"]},
     {"id":1,"peerURLs":["http://10.0.0.1:2380"],"name":"a","clientURLs":["http://10.0.0.1:2379"]},
     {"id":3,"peerURLs":["http://10.0.0.3:2380"]}]
    """

  @Test func `the list has the URLs of all members, started or not, sorted and without duplicates`() throws {
    let list = try MemberList(body: body.bytes, clusterHeader: "cdf818194e3a8c32")
    #expect(list.clientURLs.map(\.text) == ["http://10.0.0.1:2379", "http://10.0.0.2:2379"])
    #expect(
      list.peerURLs.map(\.text) == ["http://10.0.0.1:2380", "http://10.0.0.2:2380", "http://10.0.0.3:2380"])
    #expect(list.clusterID == 0xcdf8_1819_4e3a_8c32)
    #expect(list.unpublishedCount == 1)
  }

  @Test func `the proxy's own address is left out in any form, unless there is no other`() throws {
    func others(_ advertised: [String], _ own: String) throws -> [String] {
      let list = advertised.map { "\"\($0)\"" }.joined(separator: ",")
      let body = "[{\"id\":1,\"peerURLs\":[],\"clientURLs\":[\(list)]}]"
      return try MemberList(body: body.bytes, clusterHeader: "1").clientURLs(besides: [
        EndpointURL(parsing: own)
      ])
      .map(\.text)
    }
    let member = "http://10.0.0.1:2379"
    for name in ["127.0.0.1", "localhost", "0.0.0.0"] {
      #expect(try others(["http://\(name):2379", member], "http://127.0.0.1:2379") == [member])
      #expect(try others(["http://\(name):2379", member], "http://0.0.0.0:2379") == [member])
      #expect(try others(["http://\(name):2380", member], "http://0.0.0.0:2379").count == 2)
    }
    #expect(try others(["http://[::1]:2379", member], "http://127.0.0.1:2379").count == 2)
    #expect(try others([member, "http://10.0.0.2:2379"], "http://10.0.0.1:2379") == ["http://10.0.0.2:2379"])
    #expect(try others(["http://localhost:2379"], "http://127.0.0.1:2379") == ["http://localhost:2379"])
  }

  @Test(
    arguments: [
      ("[]", "1", "empty"), ("{}", "1", "no list"), ("<html>", "1", "no list"),
      ("[{}]", nil, "X-Etcd-Cluster-ID"),
      ("[{}]", "xyz", "X-Etcd-Cluster-ID"),
    ] as [(String, String?, String)])
  func `answers that are no list are refused, with the reason`(body: String, header: String?, word: String) {
    #expect(
      performing: { try MemberList(body: body.bytes, clusterHeader: header) },
      throws: { "\($0)".contains(word) })
  }
}

@Suite struct ClusterFileTests {
  private func scratch() -> String {
    var name = "/tmp/proxy-test-XXXXXX".utf8CString.map { $0 }
    mkdtemp(&name)
    return String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  private func put(_ text: String, in file: ClusterFile) {
    guard let stream = fopen(file.path, "w") else { return }
    fputs(text, stream)
    fclose(stream)
  }

  @Test func `the file is written in the original's form and mode, and can be read again`() throws {
    let file = ClusterFile(directory: scratch() + "/deep/data/proxy", name: "cluster")
    try file.prepare()
    #expect(try file.read() == nil)
    let urls = [
      try EndpointURL(parsing: "http://10.0.0.1:2380"), try EndpointURL(parsing: "https://b.test:2380"),
    ]
    try file.replace(with: ClusterFile.content(urls))
    #expect(try file.read() == urls)
    var facts = stat()
    #expect(stat(file.path, &facts) == 0)
    #expect(facts.st_mode & 0o777 == 0o600)
    let text = "{\"PeerURLs\":[\"http://10.0.0.1:2380\",\"https://b.test:2380\"]}"
    #expect(facts.st_size == text.utf8.count)
    #expect(stat(file.directory, &facts) == 0)
    #expect(facts.st_mode & 0o777 == 0o700)
  }

  @Test(arguments: 1...20 as ClosedRange<UInt64>)
  func `a replaced file and its new directories survive a power failure`(seed: UInt64) throws {
    let disk = MemoryDisk()
    let file = ClusterFile(directory: "/data/proxy/sources", name: "record")
    for content in ["old", "new"] { try file.replace(with: content.bytes, on: disk) }
    var random = SeededRandom(seed: seed)
    #expect(disk.afterPowerCut(&random).bytes(of: file.path) == "new".bytes)
  }

  @Test func `two writers of one file do not disturb each other`() throws {
    let directory = TemporaryDirectory()
    let (file, failures) = (ClusterFile(directory: directory.path + "/proxy", name: "cluster"), AtomicCount())
    let content = ClusterFile.content([try EndpointURL(parsing: "http://10.0.0.1:2380")])
    let writers = (0..<2).map { _ in
      Thread(name: "writer") {
        for _ in 0..<20 where (try? file.replace(with: content)) == nil { failures.add(1) }
      }
    }
    for writer in writers { writer.join() }
    #expect(failures.value == 0)
    #expect(unlink(file.path) == 0 && rmdir(directory.path + "/proxy") == 0)
  }

  @Test(arguments: ["", "{", "[]", "{\"PeerURLs\":[]}", "{\"PeerURLs\":[\"x\"]}"])
  func `a damaged file stops the start, and says how to go on`(text: String) throws {
    let file = ClusterFile(directory: scratch() + "/proxy", name: "cluster")
    try file.prepare()
    put(text, in: file)
    #expect(performing: { try file.read() }, throws: { "\($0)".contains("remove it to find the cluster") })
  }
}
