import EtcdBase
import EtcdPipeline
import EtcdSettings
import EtcdTLS
import Glibc
import Testing

@testable import EtcdProxyServer
@testable import EtcdUpstream

@Suite struct ProxyCertificateTests {
  private let directory: TemporaryDirectory = TemporaryDirectory()

  private func issue(_ holder: ClusterSecrets.Holder) throws {
    let material = try ClusterSecrets(secret: Bytes(repeating: 7, count: 32)).material(for: holder)
    let files = CertificateDirectory(directory.path)
    for (path, bytes) in [
      (files.caFile, material.trustedPEM), (files.certFile, material.certificatePEM),
      (files.keyFile, material.keyPEM),
    ] {
      let file = try #require(fopen(path, "w"))
      #expect(fwrite(bytes, 1, bytes.count, file) == bytes.count && fclose(file) == 0)
    }
  }

  private func issuedProxy(_ flags: String) throws -> ProxyConfiguration {
    try issue(.proxy(name: "edge", id: "a1", hosts: ["proxy.test"], validity: 0..<4_000_000_000))
    return try configuration("proxy --certs-dir=\(directory.path) \(flags)")
  }

  @Test(arguments: [
    "--join=peers", "--discovery-srv=d", "--discovery-srv=d --discovery-srv-records=server",
    "--discovery=http://d/t",
    "--initial-cluster=a=https://a:2380",
  ])
  func `a proxy that discovers its members accepts no other name than theirs`(source: String) throws {
    let made = try issuedProxy(source)
    #expect(made.upstream.endpointTLS.serverName == ClusterSecrets.memberName)
    #expect(!made.upstream.endpointTLS.insecureSkipVerify && made.upstream.peerTLS.insecureSkipVerify)
    #expect(
      made.source.endpoint("http://a:2379")?.url.text == "https://a:2379" && !made.source.ignoresPlainRecords)
  }

  @Test func `an endpoint that the operator names may have a certificate for its host`() throws {
    let made = try issuedProxy("--endpoints=http://a:2379,b:2379")
    #expect(made.upstream.endpointTLS.serverName.isEmpty)
    #expect(try made.source.listedEndpoints()?.map(\.url.text) == ["https://a:2379", "https://b:2379"])
  }

  @Test func `a CA for the peer ports still verifies them`() throws {
    #expect(try !issuedProxy("--join=peers --peer-trusted-ca-file=ca").upstream.peerTLS.insecureSkipVerify)
  }

  @Test(arguments: [
    ("", true, true), ("--forward-identity=false", false, true), ("--client-cert-auth", true, false),
    ("--client-cert-allowed-hostname=a", true, false),
  ])
  func `identities are forwarded and certificates optional unless a flag says otherwise`(
    flags: String, forwards: Bool, isOptional: Bool
  ) throws {
    let made = try issuedProxy("--endpoints=a:1 " + flags)
    #expect(made.pipeline.features.forwardsIdentity == forwards)
    #expect(try made.serverTLS(.silent)?.settings.isClientCertificateOptional == isOptional)
  }

  @Test func `a client's files start only a TCP proxy`() throws {
    try issue(.client(name: "shop", id: "a1", validity: 0..<4_000_000_000))
    let line = "proxy --endpoints=a:1 --certs-dir=\(directory.path)"
    #expect(throws: ProxyFailure.self) { try configuration(line) }
    #expect(try configuration(line + " --tcp").listenURLs.map(\.scheme) == [.http])
  }

  @Test(arguments: [
    "--cacert=a", "--cert=a --key=b", "--trusted-ca-file=a", "--auto-tls", "--insecure-skip-tls-verify",
  ])
  func `the directory excludes the flags that it replaces`(flags: String) {
    let error = #expect(throws: ProxyFailure.self) {
      try configuration("proxy --endpoints=a:1 --certs-dir=d " + flags)
    }
    #expect(error?.description.hasPrefix("--certs-dir cannot be used with") == true)
  }

  @Test func `a list says whether the members require TLS, whatever the proxy dials`() throws {
    for (scheme, requiresTLS) in [("http", false), ("https", true)] {
      let body = #"[{"name":"a","peerURLs":["http://a:2380"],"clientURLs":["\#(scheme)://a:2379"]}]"#
      let list = try MemberList(body: body.bytes, clusterHeader: "1", dialed: \.withTLS)
      #expect(list.requiresTLS == requiresTLS && list.clientURLs.map { list.names[$0] } == ["a"])
      #expect(list.clientURLs.map(\.text) == ["https://a:2379"])
    }
  }
}
