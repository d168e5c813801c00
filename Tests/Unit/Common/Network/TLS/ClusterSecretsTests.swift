import EtcdBase
import Testing

@testable import EtcdTLS

@Suite struct ClusterSecretsTests {
  private static let first: Bytes = String(repeating: "0123456789abcdef", count: 4).bytes
  private static let second: Bytes = "another secret of the tests".bytes
  private static let validity: Range<Int64> = 1_000..<9_000_000_000
  private let own: ClusterSecrets = ClusterSecrets(secret: first)
  private let other: ClusterSecrets = ClusterSecrets(secret: second)

  private func proxy(hosts: [String]) -> ClusterSecrets.Holder {
    .proxy(name: "edge", id: "p1", hosts: hosts, validity: Self.validity)
  }

  @Test func `the derivation is the stored format`() throws {
    let authorities = SecretAuthorities(secret: Self.first)
    #expect(
      hex(authorities.scalar(of: .peer)) == "a017099b21b791b351c1ce7bb695a221621b9d8d4b25ceb20787700d85c3afa6")
    #expect(
      hex(authorities.scalar(of: .client)) == "f70b59ce463bc64a9526c32ac996fe4e30f4056b638a42e16c0c1f176a780092"
    )
    #expect(try hex(authorities.keyID(of: .peer)) == "d9e326480985e0d0a05b2a02f9f40b90750fdfee")
    #expect(try hex(authorities.keyID(of: .client)) == "0f891f104b56f28e2ee7444816e61ccb24b17b09")
    let authority = try ParsedCertificate(der: PEMBlock.all(in: own.material(for: .root).trustedPEM)[0].bytes)
    let organization: String = "310d300b060355040a0c04" + hex("etcd".bytes)
    let commonName: String = "3128302606035504030c1f" + hex("etcd client CA 0f891f104b56f28e".bytes)
    #expect(hex(authority.subject) == "3039" + organization + commonName)
    #expect(authority.notBefore == 0 && authority.notAfter == 253_402_300_799)
  }

  @Test(arguments: [TLSSettings.Version.tls12, .tls13])
  func `a peer port verifies only the peers of its secret, and lets the others in`(version: TLSSettings.Version)
    throws
  {
    var server: TLSSettings = try own.settings(for: .peer(hosts: []))
    server.maxVersion = version
    let holders: [(ClusterSecrets, ClusterSecrets.Holder, isPeer: Bool)] = [
      (ClusterSecrets(secret: Self.first), .peer(hosts: []), true), (other, .peer(hosts: []), false),
      (own, .root, false), (own, .standby, false), (own, proxy(hosts: ["a"]), false),
    ]
    for (secrets, holder, isPeer) in holders {
      var client: TLSSettings = try secrets.settings(for: holder)
      client.insecureSkipVerify = !isPeer
      let wire = try Wire(server, client, host: "10.1.2.3")
      #expect(wire.run() == (nil, nil))
      #expect(wire.server.isEstablished && wire.server.isPeerVerified == isPeer, "\(holder)")
      #expect(wire.server.issuedCertificate == nil && wire.server.verifiedPeer == nil)
    }
  }

  @Test func `a client port reads the kind and the ID of a certificate`() throws {
    let name = String(repeating: "é", count: 80)
    let cases: [(ClusterSecrets.Holder, String, IssuedCertificate)] = [
      (.root, "root", IssuedCertificate(kind: .client, id: nil)),
      (.standby, "", IssuedCertificate(kind: .standby, id: nil)),
      (
        .client(name: name, id: "c1", validity: Self.validity), name, IssuedCertificate(kind: .client, id: "c1")
      ),
      (proxy(hosts: []), "edge", IssuedCertificate(kind: .proxy, id: "p1")),
    ]
    for (holder, name, issued) in cases {
      let client: TLSSettings = try own.settings(for: holder)
      let wire = try Wire(own.settings(for: .clientPort(hosts: [])), client, host: "10.1.2.3")
      #expect(wire.run() == (nil, nil))
      #expect(wire.server.peer?.commonName == name && wire.server.issuedCertificate == issued)
      #expect(client.issuedCertificate == issued)
    }
  }

  @Test func `a client port accepts a missing certificate, but not an invalid one`() throws {
    let server: TLSSettings = try own.settings(for: .clientPort(hosts: []))
    var anonymous: TLSSettings = try own.settings(for: .root)
    anonymous.material = anonymous.material?.withoutKeyPair
    let wire = try Wire(server, anonymous)
    #expect(wire.run() == (nil, nil))
    #expect(wire.server.isEstablished && !wire.server.isPeerVerified && wire.server.issuedCertificate == nil)
    let expired: ClusterSecrets.Holder = .client(name: "a", id: "1", validity: 1..<2)
    for (secrets, holder) in [
      (other, .root), (own, .peer(hosts: [])), (own, .clientPort(hosts: [])), (own, expired),
    ] {
      var client: TLSSettings = try secrets.settings(for: holder)
      client.insecureSkipVerify = true
      #expect(try Wire(server, client).run().server != nil, "\(holder)")
    }
  }

  @Test func `the fields of an external CA's certificate mean nothing`() throws {
    let workshop = try Workshop()
    let client: TLSSettings = try workshop.pair("client", commonName: "root")
    let wire = try Wire(workshop.pair("server"), client)
    #expect(wire.run() == (nil, nil))
    #expect(
      wire.server.isPeerVerified && wire.server.issuedCertificate == nil && client.issuedCertificate == nil)
  }

  @Test func `a rejection tells which kind of CA the server uses`() throws {
    let workshop = try Workshop()
    let servers: [(TLSSettings, SecretAuthorities.Kind?)] = [
      (try other.settings(for: .clientPort(hosts: [])), .client),
      (try own.settings(for: .peer(hosts: [])), .peer),
      (try workshop.openServer(), nil),
    ]
    for (server, kind) in servers {
      let error: TLSError = try #require(Wire(server, own.settings(for: .root)).run().client)
      #expect(error.secretAuthority == kind)
    }
  }

  @Test func `with only the member name, a proxy is not taken for a member`() throws {
    let server: TLSSettings = try own.settings(for: proxy(hosts: ["Edge.Example."]))
    var client: TLSSettings = try own.settings(for: .root)
    #expect(try Wire(server, client, host: "edge.example").run().client == nil)
    #expect(try Wire(server, client, host: "localhost").run().client?.cause == .wrongHost)
    client.sharedName = "edge.example"
    client.alternativeName = "edge.example"
    client.acceptMemberName(only: true)
    #expect(try Wire(server, client, host: "edge.example").run().client?.cause == .wrongHost)
    #expect(
      try Wire(own.settings(for: .clientPort(hosts: [])), client, host: "edge.example").run().client == nil)
  }

  @Test func `a client's certificate cannot serve`() throws {
    for holder in [ClusterSecrets.Holder.root, .standby, .client(name: "a", id: "1", validity: Self.validity)] {
      #expect(try TLSContext(.server, own.settings(for: holder)).lacksUsage(for: .server))
    }
  }

  @Test(arguments: [
    "member.etcd.invalid", "MEMBER.etcd.Invalid.", "*.etcd.invalid", "invalid", "*", "*.*.*", "member.etcd.*",
    " member.etcd.invalid", "a,DNS:member.etcd.invalid", "member.etcd.invalid\0.example", "", "0.0.0.0",
    "a:2379",
  ])
  func `a proxy gets no reserved or malformed name`(host: String) {
    #expect(throws: TLSError.self) { try own.material(for: proxy(hosts: ["good.example", host])) }
  }

  @Test func `a member's certificate leaves out what it cannot list`() throws {
    let hosts: [String] = [
      "0.0.0.0", "::", "fe80::1%eth0", "Höst", "A.example", "a.example", "10.0.0.1", "localhost",
    ]
    let names: PeerCertificate? = try TLSContext(.server, own.settings(for: .clientPort(hosts: hosts))).own?
      .names
    #expect(names?.dnsNames == ["member.etcd.invalid", "localhost", "a.example"])
    #expect(names?.addressTexts == ["127.0.0.1", "::1", "fe80::1", "10.0.0.1"])
  }

  @Test func `members trust each other at each step of a replacement`() throws {
    let steps: [ClusterSecrets] = [
      own, ClusterSecrets(secret: Self.first, trusted: Self.second),
      ClusterSecrets(secret: Self.second, trusted: Self.first), other,
    ]
    for (earlier, later) in zip(steps, steps.dropFirst()) {
      let peers = try Wire(earlier.settings(for: .peer(hosts: [])), later.settings(for: .peer(hosts: [])))
      #expect(peers.run() == (nil, nil) && peers.server.isPeerVerified)
      let clients = try Wire(later.settings(for: .clientPort(hosts: [])), earlier.settings(for: .root))
      #expect(clients.run() == (nil, nil) && clients.server.isPeerVerified)
    }
  }
}
