import EtcdBase
import EtcdDisk
import EtcdEvent
import EtcdPlatform
import EtcdTLS
import EtcdV3Support
import EtcdWire
import Testing

@testable import EtcdCLI
@testable import EtcdV3Commands

@Suite struct CertificateRequestTests {
  private func request(_ line: String) throws -> CertificateRequest {
    let words: [String] = line.split(separator: " ", omittingEmptySubsequences: false).map(String.init)
    return try CertificateRequest(user: words[0], Invocation(["cert"] + words, on: EventLoop()).flags)
  }

  @Test(arguments: [
    ("", "1 to 64 bytes"), (String(repeating: "é", count: 33), "1 to 64 bytes"), ("a\nb", "control characters"),
    ("a/b", "--dir"), ("..", "--dir"), ("a --dir=", "empty string"), ("a --days=0", "--days"),
    ("a --days=9223372036854775807", "--days"), ("a --read=", "not empty"), ("a --host=b", "needs --proxy"),
    ("a --proxy", "needs --host"), ("root", "--role root"),
    ("a --proxy --host=b --role=root", "cannot be combined"),
    ("a --proxy --host=b:2379", "without a scheme or port"),
    ("a --proxy --host=member.etcd.invalid", "reserved"),
  ])
  func `bad arguments are refused`(line: String, reason: String) {
    #expect(#expect(throws: Failure.self) { try request(line) }?.text.contains(reason) == true)
  }

  @Test func `a user keeps its ID and its kind`() throws {
    let client = try request("a")
    let proxy = try request("a --proxy --host=b")
    let clientRole = try client.role(among: nil)
    let proxyRole = try proxy.role(among: nil)
    #expect(try client.role(among: ["cert-manager", clientRole.name]) == clientRole)
    #expect(try proxy.role(among: [proxyRole.name]) == proxyRole)
    #expect(try client.role(among: ["cert-manager"]).id.count == 32)
    #expect(throws: Failure.self) { try client.role(among: [proxyRole.name]) }
    for roles in [[], [clientRole.name], [proxyRole.name, "root"]] {
      #expect(throws: Failure.self) { try proxy.role(among: roles) }
    }
  }

  @Test func `permissions are only added`() throws {
    func prefix(_ kind: Permission.Kind, _ key: String) -> Permission {
      Permission(permType: kind, key: key.bytes, rangeEnd: RangeEnd.ofPrefix(key.bytes))
    }
    let result: [Permission] = try request("u --read=a --read=b --read=c --write=c --read=d")
      .permissions(adding: [prefix(.readwrite, "a"), prefix(.write, "b"), prefix(.read, "z")])
    #expect(
      result == [
        prefix(.readwrite, "a"), prefix(.readwrite, "b"), prefix(.read, "z"), prefix(.readwrite, "c"),
        prefix(.read, "d"),
      ])
  }

  @Test func `a failure in the cluster leaves the directory as it was`() throws {
    let disk = localDisk.value
    let path = "/tmp/etcd-cert-" + secureRandomLetters(12)
    defer { try? disk.removeTree(path) }
    let secrets = ClusterSecrets(secret: Bytes(repeating: 1, count: 32))
    func write(fails: Bool) throws {
      let material = try secrets.material(for: .client(name: "a", id: "1", validity: 0..<1))
      try CertificateOutput(path, for: "a").write(material) { () throws(Failure) in if fails { throw .reported }
      }
    }
    #expect(throws: Failure.reported) { try write(fails: true) }
    #expect(try !disk.exists(path))
    try write(fails: false)
    let key: Bytes = try disk.contents(of: path + "/tls.key")
    #expect(throws: Failure.reported) { try write(fails: true) }
    #expect(try disk.names(in: path) == ["ca.crt", "tls.crt", "tls.key"])
    #expect(try disk.contents(of: path + "/tls.key") == key)
  }
}
