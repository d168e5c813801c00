import EtcdBase
import Glibc
import Testing

@testable import EtcdTLS

/// A fresh directory in the system's temporary one with an authority and what it signed; removed afterwards.
final class Workshop {
  let path: String
  let authority: GeneratedPair
  private var files: [String] = []

  init(commonName: String? = nil) throws {
    var template = "/tmp/tls-test-XXXXXX".utf8CString.map { $0 }
    path = String(cString: mkdtemp(&template))
    var maker = CertificateMaker()
    maker.commonName = commonName ?? "authority of \(path)"
    maker.isAuthority = true
    authority = try maker.make()
    write("ca.pem", authority.certificatePEM)
  }

  deinit {
    for file in files { unlink(file) }
    rmdir(path)
  }

  @discardableResult
  func write(_ name: String, _ bytes: Bytes) -> String {
    let file = "\(path)/\(name)"
    files.append(file)
    let descriptor = open(file, O_WRONLY | O_CREAT | O_TRUNC, 0o600)
    _ = Glibc.write(descriptor, bytes, bytes.count)
    close(descriptor)
    return file
  }

  var ca: String { "\(path)/ca.pem" }

  /// Writes a pair signed by the authority and gives its settings.
  func pair(
    _ name: String, hosts: [String] = ["localhost", "127.0.0.1", "::1"], commonName: String = "",
    serial: UInt64? = nil,
    issuer: GeneratedPair? = nil, validSeconds: Int = 3600
  ) throws -> TLSSettings {
    var maker = CertificateMaker()
    maker.commonName = commonName
    maker.hosts = hosts
    maker.isClient = true
    maker.serial = serial
    maker.validSeconds = validSeconds
    let made = try maker.make(issuer: issuer ?? authority)
    return TLSSettings(
      certFile: write("\(name).pem", made.certificatePEM), keyFile: write("\(name)-key.pem", made.keyPEM),
      trustedCAFile: ca)
  }

  /// A server that asks nobody for a certificate.
  func openServer(_ name: String = "server") throws -> TLSSettings {
    var settings = try pair(name)
    settings.trustedCAFile = ""
    return settings
  }

  /// A client that trusts the authority and has no certificate.
  var plainClient: TLSSettings {
    var settings = TLSSettings()
    settings.trustedCAFile = ca
    return settings
  }
}

/// A client and a server session joined in memory.
final class Wire {
  let client: TLSSession
  let server: TLSSession
  var clientGot = Bytes()
  var serverGot = Bytes()
  var piece = Int.max

  init(_ serverContext: TLSContext, _ clientContext: TLSContext, host: String = "localhost") {
    client = clientContext.session(host: host)
    server = serverContext.session()
  }

  convenience init(_ server: TLSSettings, _ client: TLSSettings, host: String = "localhost") throws {
    self.init(try TLSContext(.server, server), try TLSContext(.client, client), host: host)
  }

  /// Moves bytes until both are quiet; the first error of each side ends its part.
  @discardableResult
  func run() -> (client: TLSError?, server: TLSError?) {
    var errors: (client: TLSError?, server: TLSError?)
    do throws(TLSError) { try client.start() } catch { errors.client = error }
    while !client.output.isEmpty || !server.output.isEmpty {
      if let error = move(client.output, server, { self.serverGot.append(contentsOf: $0) }) {
        errors.server = errors.server ?? error
      }
      if let error = move(server.output, client, { self.clientGot.append(contentsOf: $0) }) {
        errors.client = errors.client ?? error
      }
    }
    return errors
  }

  private func move(_ from: OutputBuffer, _ to: TLSSession, _ plain: (ByteSpan) -> Void)
    -> TLSError?
  {
    let bytes = from.writer.bytes
    from.removeAll()
    var rest = bytes[...]
    while !rest.isEmpty {
      let part = Bytes(rest.prefix(piece))
      rest = rest.dropFirst(part.count)
      do {
        try part.withSpan { try to.receive($0, plain) }
      } catch { return error as? TLSError }
    }
    return nil
  }

  func send(_ text: String, from session: TLSSession) throws {
    let plain = OutputBuffer()
    plain.append(text)
    try session.send(plain)
    #expect(plain.isEmpty)
  }
}

private let revocationOf1234 = """
  -----BEGIN X509 CRL-----
  MIG6MGICAQEwCgYIKoZIzj0EAwIwHDENMAsGA1UECgwEZXRjZDELMAkGA1UEAwwC
  Y2EXDTI2MTIyNzA1NTMwOVoXDTM2MTIyNDA1NTMwOVowFTATAgISNBcNMjYxMjI3
  MDU1MzA5WjAKBggqhkjOPQQDAgNIADBFAiABruMfBZyqt8cArQDMoEchvle7xYg6
  N6lDlsAxPMW2DQIhALL5s4pXuH1n7I83vc+FabudRfIkc1BlgtfHsgMzW+53
  -----END X509 CRL-----

  """

@Suite struct TLSTests {
  @Test(arguments: [1, 100, 100_000])
  func `text goes both ways, whatever the pieces`(piece: Int) throws {
    let shop = try Workshop()
    let wire = try Wire(shop.openServer(), shop.plainClient)
    wire.piece = piece
    #expect(wire.run() == (nil, nil))
    #expect(wire.client.isEstablished && wire.server.isEstablished)
    #expect(wire.client.alpn == "h2" && wire.server.alpn == "h2")
    #expect(wire.server.serverName == "localhost" && wire.server.peer == nil)
    let long = String(repeating: "0123456789", count: 10_000)
    try wire.send(long, from: wire.client)
    try wire.send("hello", from: wire.server)
    wire.run()
    #expect(wire.serverGot == long.bytes && wire.clientGot == "hello".bytes)
    wire.client.close()
    wire.run()
    #expect(wire.server.isPeerClosed && !wire.client.isPeerClosed)
  }

  @Test func `records that arrive with the end of the handshake are kept for the first read`() throws {
    let shop = try Workshop()
    let wire = try Wire(shop.openServer(), shop.plainClient)
    func shake(_ session: TLSSession, with peer: TLSSession) throws {
      try session.shakeHands(peer.output.writer.bytes.span)
      peer.output.removeAll()
    }
    try wire.client.start()
    for _ in 0..<2 where !wire.client.isEstablished {
      try shake(wire.server, with: wire.client)
      try shake(wire.client, with: wire.server)
    }
    try wire.send("early", from: wire.client)
    try shake(wire.server, with: wire.client)
    try wire.send(" and late", from: wire.client)
    #expect(wire.run() == (nil, nil) && wire.serverGot == "early and late".bytes)
  }

  @Test func `protocols are chosen by the server's preference, and may be missing`() throws {
    let shop = try Workshop()
    let server = try shop.openServer()
    for (offer, chosen) in [(["http/1.1"], "http/1.1"), (["http/1.1", "h2"], "h2"), (["spdy"], ""), ([], "")] {
      var client = shop.plainClient
      client.protocols = offer
      let wire = try Wire(server, client)
      #expect(wire.run() == (nil, nil))
      #expect(wire.server.alpn == chosen && wire.client.alpn == chosen)
    }
  }

  @Test(arguments: [
    ("localhost", true), ("127.0.0.1", true), ("[::1]", true), ("other", false), ("127.0.0.2", false),
  ])
  func `a server must be good for the host that was dialled`(host: String, isGood: Bool) throws {
    let shop = try Workshop()
    let wire = try Wire(shop.openServer(), shop.plainClient, host: host)
    let errors = wire.run()
    #expect((errors.client == nil) == isGood)
    #expect(wire.client.isEstablished == isGood)
    var trusting = shop.plainClient
    trusting.insecureSkipVerify = true
    #expect(try Wire(shop.openServer(), trusting, host: host).run() == (nil, nil))
  }

  @Test func `a server nobody vouches for is refused, and hears it`() throws {
    let shop = try Workshop()
    let other = try Workshop()
    let errors = try Wire(other.openServer(), shop.plainClient).run()
    #expect(errors.client?.reason == "x509: certificate signed by unknown authority")
    #expect(errors.client?.cause == .unknownAuthority)
    #expect(errors.server?.reason == "remote error: tls: bad certificate")
    #expect(errors.server?.cause == .certificateRefused)
    var late = try shop.pair("late", validSeconds: -10)
    late.trustedCAFile = ""
    let refusal = try Wire(late, shop.plainClient).run().client
    #expect(
      refusal?.reason.hasPrefix("x509: certificate has expired or is not yet valid: current time 2") == true)
    #expect(refusal?.cause == .expired)
  }

  @Test func `a client certificate is required, verified and read`() throws {
    let shop = try Workshop()
    let server = try shop.pair("server")
    let client = try shop.pair(
      "client", hosts: ["node1", "*.example.com", "10.0.0.1"], commonName: "alice", serial: 0x0102)
    let wire = try Wire(server, client)
    #expect(wire.run() == (nil, nil))
    let peer = try #require(wire.server.peer)
    #expect(peer.commonName == "alice" && peer.serial == [1, 2])
    #expect(peer.dnsNames == ["node1", "*.example.com"] && peer.ipAddresses == [[10, 0, 0, 1]])
    #expect(
      try Wire(server, shop.plainClient).run().server?.reason == "tls: client didn't provide a certificate")
    let foreign = try Workshop()
    var foreignClient = try foreign.pair("client")
    foreignClient.trustedCAFile = shop.ca
    #expect(
      try Wire(server, foreignClient).run().server?.reason
        == "tls: failed to verify client certificate: x509: certificate signed by unknown authority")
  }

  @Test(arguments: [TLSSettings.Version.tls12, nil])
  func `a client learns why a server hangs up on it`(
    newest: TLSSettings.Version?
  ) throws {
    let shop = try Workshop()
    var server = try shop.pair("server")
    server.maxVersion = newest
    #expect(try Wire(server, shop.plainClient).run().client?.cause == .certificateRequired)
    // It takes its files with it.
    let other = try Workshop()
    var foreign = try other.pair("client")
    foreign.trustedCAFile = shop.ca
    let refused = try withExtendedLifetime(other) { try Wire(server, foreign).run().client }
    #expect(refused?.cause == .certificateRefused && refused?.reason == "remote error: tls: bad certificate")
    #expect(try Wire(server, shop.pair("client"), host: "elsewhere").run().client?.cause == .wrongHost)
    let plain = try TLSContext(.client, shop.plainClient).session(host: "localhost")
    try plain.start()
    let answer = #expect(throws: TLSError.self) {
      try "HTTP/1.1 400 Bad Request\r\n\r\n".bytes.withSpan { try plain.receive($0) { _ in } }
    }
    #expect(answer?.cause == .notTLS)
  }

  @Test func `a file of trusted certificates may hold any link of the chain`() throws {
    let shop = try Workshop()
    var maker = CertificateMaker()
    maker.commonName = "between"
    maker.isAuthority = true
    let between = try maker.make(issuer: shop.authority)
    var server = try shop.pair("server", issuer: between)
    server.trustedCAFile = ""
    var client = shop.plainClient
    // The authority between was not sent.
    #expect(try Wire(server, client).run().client?.cause == .unknownAuthority)
    client.trustedCAFile = shop.write("between.pem", between.certificatePEM)
    #expect(try Wire(server, client).run() == (nil, nil))
    client.trustedCAFile = server.certFile
    #expect(try Wire(server, client).run() == (nil, nil))
    shop.write("server.pem", try readFile(server.certFile) + between.certificatePEM)
    #expect(try Wire(server, shop.plainClient).run() == (nil, nil))
  }

  @Test func `a chain is found behind an authority that leads nowhere`() throws {
    let (shop, retired) = (try Workshop(), try Workshop())
    let between = try CertificateMaker(commonName: "between", isAuthority: true).make(issuer: retired.authority)
    let deadEnd = between.certificatePEM
    try between.sign(by: shop.authority)
    var server = try shop.pair("server", issuer: between)
    server.trustedCAFile = ""
    let leaf = try readFile(server.certFile)
    shop.write("server.pem", leaf + deadEnd)
    #expect(try Wire(server, shop.plainClient).run().client?.cause == .unknownAuthority)
    shop.write("server.pem", leaf + deadEnd + between.certificatePEM)
    #expect(try Wire(server, shop.plainClient).run() == (nil, nil))
  }

  @Test func `a common name or host may be demanded`() throws {
    let shop = try Workshop()
    let client = try shop.pair("client", hosts: ["node1"], commonName: "alice")
    func refusal(_ change: (inout TLSSettings) -> Void) throws -> String? {
      var server = try shop.pair("server")
      change(&server)
      return try Wire(server, client).run().server?.reason
    }
    #expect(try refusal { $0.allowedCNs = ["alice"] } == nil)
    #expect(try refusal { $0.allowedCNs = ["bob", "alice"] } == nil)
    #expect(try refusal { $0.allowedCNs = ["bob"] } == "client certificate authentication failed")
    #expect(try refusal { $0.allowedHostnames = ["node1"] } == nil)
    #expect(try refusal { $0.allowedHostnames = ["node2", "node1"] } == nil)
    #expect(try refusal { $0.allowedHostnames = ["node2"] } == "client certificate authentication failed")
    #expect(throws: TLSError.self) {
      try refusal {
        $0.allowedCNs = ["a"]
        $0.allowedHostnames = ["b"]
      }
    }
  }

  @Test func `a revoked serial is refused, from the moment the list says so`() throws {
    let shop = try Workshop(commonName: "ca")
    var settings = try shop.pair("server")
    settings.crlFile = shop.write("crl.pem", [])
    let server = try TLSContext(.server, settings)
    let revoked = try TLSContext(.client, shop.pair("revoked", serial: 0x1234))
    let good = try TLSContext(.client, shop.pair("good", serial: 0x1235))
    // A list that cannot be read lets nobody in.
    #expect(Wire(server, good).run().server != nil)
    shop.write("crl.pem", revocationOf1234.bytes)
    #expect(Wire(server, good).run() == (nil, nil))
    let errors = Wire(server, revoked).run()
    #expect(errors.server?.reason == "transport: certificate serial 1234 revoked")
    #expect(errors.client != nil)
  }

  @Test func `a replaced pair serves the next connection; a broken one does not`() throws {
    let shop = try Workshop()
    let server = try TLSContext(.server, shop.openServer())
    var failures: [TLSError] = []
    server.onReloadFailure = { failures.append($0) }
    let client = try TLSContext(.client, shop.plainClient)
    func serial() -> Bytes? {
      let wire = Wire(server, client)
      #expect(wire.run() == (nil, nil))
      return wire.client.peer?.serial
    }
    let first = serial()
    #expect(serial() == first && first != nil)
    _ = try shop.pair("server", serial: 0x77)
    #expect(serial() == [0x77])
    // The certificate of one pair and the key of another: the last good pair stays.
    var maker = CertificateMaker()
    maker.serial = 0x78
    shop.write("server.pem", try maker.make(issuer: shop.authority).certificatePEM)
    #expect(serial() == [0x77])
    #expect(
      failures.first?.reason.contains("mismatch") == true || failures.first?.reason.contains("match") == true)
    unlink("\(shop.path)/server.pem")
    #expect(serial() == [0x77])
    #expect(failures.last?.description == "open \(shop.path)/server.pem: no such file or directory")
    _ = try shop.pair("server", serial: 0x79)
    #expect(serial() == [0x79])
  }

  @Test func `settings that cannot work are refused at start, with file and reason`() throws {
    let shop = try Workshop()
    func failure(_ settings: TLSSettings) -> String? {
      do throws(TLSError) {
        _ = try TLSContext(.server, settings)
        return nil
      } catch { return error.description }
    }
    #expect(
      failure(TLSSettings(certFile: "c", keyFile: ""))
        == "KeyFile and CertFile must both be present[key: , cert: c]")
    #expect(
      failure(TLSSettings(certFile: "/no/c", keyFile: "/no/k")) == "open /no/c: no such file or directory")
    let junk = shop.write("junk.pem", "junk".bytes)
    #expect(failure(TLSSettings(certFile: junk, keyFile: junk))?.hasPrefix("\(junk): ") == true)
    var settings = try shop.openServer()
    settings.trustedCAFile = junk
    #expect(failure(settings)?.hasPrefix("\(junk): ") == true)
    settings.trustedCAFile = ""
    settings.cipherSuites = ["foo"]
    #expect(failure(settings) == "unexpected TLS cipher suite \"foo\"")
  }

  @Test func `cipher suites are chosen by Go's names`() throws {
    let shop = try Workshop()
    var server = try shop.openServer()
    for suite in ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"] {
      server.cipherSuites = [suite, "TLS_AES_128_GCM_SHA256"]
      #expect(try Wire(server, shop.plainClient).run() == (nil, nil))
    }
  }

  @Test func `plain HTTP on a TLS port is recognised`() throws {
    let shop = try Workshop()
    let session = try TLSContext(.server, shop.openServer()).session()
    let error = #expect(throws: TLSError.self) {
      try "GET / HTTP/1.1\r\nHost: h\r\n\r\n".bytes.withSpan { try session.receive($0) { _ in } }
    }
    #expect(error?.reason == "tls: first record does not look like a TLS handshake" && error?.cause == .notTLS)
  }

  /// The verdicts are those of Go's VerifyHostname.
  @Test(arguments: [
    ("a.local", "*.local", true), ("a.b.local", "*.local", false), ("local", "*.local", false),
    ("a", "*", true),
    ("a.b", "*", false), ("a.example.com", "a*.example.com", false),
    ("a.b.example.com", "a.*.example.com", false),
    ("Node1", "node1", true), ("node1.", "node1", true), ("node1", "node1.", false),
    ("node1.", "node1.", true),
    ("node_1", "node_1", true), ("_a", "*", true), ("-a", "*", false), ("", "*", false),
    ("10.0.0.1", "10.0.0.1", false), ("a b", "a b", true),
  ])
  func `names of certificates match as in Go`(host: String, name: String, isGood: Bool) {
    var certificate = PeerCertificate()
    certificate.dnsNames = [name]
    #expect(certificate.isGood(for: host) == isGood)
  }

  @Test func `addresses are compared as addresses`() {
    var certificate = PeerCertificate()
    certificate.ipAddresses = [[127, 0, 0, 1], Bytes(repeating: 0, count: 15) + [1]]
    for host in ["127.0.0.1", "[::1]", "::1", "0:0::1", "::ffff:127.0.0.1"] {
      #expect(certificate.isGood(for: host), "\(host)")
    }
    #expect(!certificate.isGood(for: "127.0.0.2") && !certificate.isGood(for: "localhost"))
    #expect(
      certificate.mismatch(with: "10.0.0.1").reason
        == "x509: certificate is valid for 127.0.0.1, ::1, not 10.0.0.1")
  }

  @Test func `PEM is read as Go reads it`() {
    let file = """
      some text
      -----BEGIN EC PARAMETERS-----
      Bggq
      -----END EC PARAMETERS-----
      -----BEGIN CERTIFICATE-----
      torn
      -----BEGIN RSA PRIVATE KEY-----\r
      Proc-Type: 4,ENCRYPTED\r
      DEK-Info: AES-256-CBC,00\r
      \r
      AAAA\r
      AA ==  \r
      -----END RSA PRIVATE KEY-----
      """
    let blocks = PEMBlock.all(in: file.bytes)
    #expect(blocks.map(\.label) == ["EC PARAMETERS", "RSA PRIVATE KEY"])
    #expect(blocks.map(\.isEncrypted) == [false, true] && blocks.last?.bytes == [0, 0, 0, 0])
  }

  @Test func `a key that is encrypted, or another's, is named as that`() throws {
    let shop = try Workshop()
    func failure(_ settings: TLSSettings) -> TLSError? {
      do throws(TLSError) {
        _ = try TLSContext(.server, settings)
        return nil
      } catch { return error }
    }
    var settings = try shop.openServer()
    let own = settings.keyFile
    settings.keyFile = try shop.pair("other").keyFile
    #expect(failure(settings)?.description == "\(settings.keyFile): tls: private key does not match public key")
    settings.keyFile = shop.write(
      "sealed.pem",
      "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n".bytes)
    #expect(failure(settings)?.explained.contains("failed to parse private key: it is encrypted") == true)
    (settings.certFile, settings.keyFile) = (own, settings.certFile)
    #expect(failure(settings)?.reason.hasSuffix("PEM inputs may have been switched") == true)
  }

  @Test func `a self-signed pair is made once and used again`() throws {
    let shop = try Workshop()
    let directory = "\(shop.path)/fixtures/peer"
    defer {
      for file in ["cert.pem", "key.pem"] { unlink("\(directory)/\(file)") }
      rmdir(directory)
      rmdir("\(shop.path)/fixtures")
    }
    let settings = try SelfSigned.settings(in: directory, hosts: ["127.0.0.1", "node1"], forClientsToo: true)
    var mode = stat()
    #expect(stat(settings.keyFile, &mode) == 0 && mode.st_mode & 0o777 == 0o600)
    let bytes = try readFile(settings.certFile)
    #expect(try SelfSigned.settings(in: directory, hosts: ["other"], forClientsToo: true) == settings)
    #expect(try readFile(settings.certFile) == bytes)
    #expect(String(utf8: try readFile(settings.keyFile)).hasPrefix("-----BEGIN EC PRIVATE KEY-----"))
    let wire = try Wire(settings, settings, host: "127.0.0.1")
    #expect(wire.run() == (nil, nil))
    #expect(wire.client.peer?.ipAddresses == [[127, 0, 0, 1]] && wire.client.peer?.dnsNames == ["node1"])
  }

  @Test func `a self-signed pair is valid for the given years`() throws {
    let shop = try Workshop()
    let directory = "\(shop.path)/long"
    defer {
      for file in ["cert.pem", "key.pem"] { unlink("\(directory)/\(file)") }
      rmdir(directory)
    }
    let settings = try SelfSigned.settings(in: directory, hosts: ["a"], forClientsToo: false, years: 50)
    let end = try #require(try TLSContext(.server, settings).ownValidity()).end
    #expect(abs(end - Int64(time(nil)) - 50 * 365 * 86_400) < 60)
  }

  @Test func `the origin of a peer is compared with its certificate as etcd does`() {
    var peer = PeerCertificate()
    #expect(peer.check(address: [1, 2, 3, 4], text: "1.2.3.4") == .accepted)
    peer.ipAddresses = [[10, 0, 0, 1]]
    #expect(peer.check(address: [10, 0, 0, 1], text: "10.0.0.1") == .accepted)
    #expect(
      peer.check(address: [1, 2, 3, 4], text: "1.2.3.4")
        == .refused("x509: certificate is valid for 10.0.0.1, not 1.2.3.4"))
    peer.dnsNames = ["node1", "*.example.com"]
    peer.commonName = "member"
    peer.serial = [1, 0xaf]
    #expect(peer.check(address: [1, 2, 3, 4], text: "1.2.3.4") == .lookUp(names: ["node1"]))
    #expect(peer.accepts(reverseNames: ["node1."]) && peer.accepts(reverseNames: ["a.example.com."]))
    #expect(!peer.accepts(reverseNames: ["example.com.", "node2"]))
    #expect(
      peer.refusal(of: "1.2.3.4")
        == "tls: \"1.2.3.4\" does not match any of DNSNames [\"node1\" \"*.example.com\"] "
        + "(certificate \"member\", serial number 01af)")
  }

  @Test func `a certificate with a common name may be unwanted, also one that comes later`() throws {
    let shop = try Workshop()
    var settings = try shop.pair("client", commonName: "alice")
    settings.requiresEmptyCN = true
    #expect {
      try TLSContext(.client, settings)
    } throws: {
      "\($0)".hasPrefix("cert has non empty Common Name (alice): \(settings.certFile); ")
    }
    let bare = try shop.pair("bare", commonName: "")
    settings.certFile = bare.certFile
    settings.keyFile = bare.keyFile
    let context = try TLSContext(.client, settings)
    #expect(!context.hasShownName)
    var complaints: [String] = []
    context.onReloadFailure = { complaints.append("\($0)") }
    let named = try shop.pair("bare", commonName: "mallory")
    #expect(named.certFile == bare.certFile)
    _ = context.session()
    #expect(complaints.count == 1 && complaints[0].contains("(mallory)") && !context.hasShownName)
  }
}
