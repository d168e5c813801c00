import NIOCore
import NIOSSL

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// The current certificates and the expected server name, for one handshake.
struct TLSSetup: Sendable {
  /// BoringSSL's defaults, and Ed25519 and P-521, which it supports but does not offer.
  private static let signatureAlgorithms: [SignatureAlgorithm] = [
    .ecdsaSecp256R1Sha256, .ed25519, .rsaPssRsaeSha256, .rsaPkcs1Sha256, .ecdsaSecp384R1Sha384,
    .rsaPssRsaeSha384,
    .rsaPkcs1Sha384, .ecdsaSecp521R1Sha512, .rsaPssRsaeSha512, .rsaPkcs1Sha512, .rsaPkcs1Sha1,
  ]

  private let context: NIOSSLContext
  private let serverName: String?

  init(_ settings: Etcd.TLS, for endpoint: Endpoint) async throws {
    let tls = try await settings.current()
    let configuration = try Self.load(tls)
    do { context = try NIOSSLContext(configuration: configuration) } catch {
      throw EtcdError(
        .tls, "the certificates cannot be used; check that the key belongs to the certificate: \(error)")
    }
    // SNI has no port and no IP addresses. Without a name, SwiftNIO verifies the address to which it has connected.
    serverName =
      switch tls.serverName.map({ Endpoint.address($0[...], defaultPort: 443) }) ?? endpoint.address {
      case .name(let host, _): host
      case .socket: "localhost"
      default: tls.serverName
      }
  }

  func makeHandler() throws -> NIOSSLClientHandler {
    try NIOSSLClientHandler(context: context, serverHostname: serverName)
  }

  static func hash(_ tls: Etcd.TLS, into hasher: inout Hasher) {
    hasher.combine([tls.serverName, tls.pem.ca, tls.pem.certificate, tls.pem.key])
    for case let file? in [tls.caFile, tls.certificateFile, tls.keyFile] {
      hasher.combine(try? String(contentsOfFile: file, encoding: .utf8))
    }
  }

  /// Reads the files, and parses the certificates and the key.
  @discardableResult
  static func load(_ tls: Etcd.TLS) throws(EtcdError) -> TLSConfiguration {
    guard ((tls.certificateFile ?? tls.pem.certificate) == nil) == ((tls.keyFile ?? tls.pem.key) == nil) else {
      throw EtcdError(
        .invalidArgument,
        "a client certificate needs both "
          + (tls.certificateFile ?? tls.keyFile == nil ? "certificate and key" : "certificateFile and keyFile"))
    }
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.minimumTLSVersion = .tlsv12
    configuration.applicationProtocols = ["h2"]
    configuration.verifySignatureAlgorithms = signatureAlgorithms
    configuration.trustRoots =
      try certificates("ca", file: tls.caFile, text: tls.pem.ca).map { .certificates($0) } ?? .default
    configuration.certificateChain =
      try certificates("certificate", file: tls.certificateFile, text: tls.pem.certificate)?.map {
        .certificate($0)
      } ?? []
    do {
      let key =
        try tls.keyFile.map { try NIOSSLPrivateKey(file: $0, format: .pem) }
        ?? tls.pem.key.map { try NIOSSLPrivateKey(bytes: bytes(of: $0), format: .pem) }
      configuration.privateKey = key.map { .privateKey($0) }
    } catch { throw unusable("key", file: tls.keyFile, lacks: "unencrypted PEM private key") }
    return configuration
  }

  private static func certificates(_ label: String, file: String?, text: String?) throws(EtcdError)
    -> [NIOSSLCertificate]?
  {
    guard file != nil || text != nil else { return nil }
    let found =
      try? file.map(NIOSSLCertificate.fromPEMFile)
      ?? text.map { try NIOSSLCertificate.fromPEMBytes(bytes(of: $0)) }
    guard let found, !found.isEmpty else { throw unusable(label, file: file, lacks: "PEM certificate") }
    return found
  }

  /// Text from an environment variable has often lost its last line break.
  private static func bytes(of text: String) -> [UInt8] { Array((text + "\n").utf8) }

  private static func unusable(_ label: String, file: String?, lacks content: String) -> EtcdError {
    EtcdError(
      .tls,
      (file.map { "\($0) cannot be read, or" } ?? "the text passed as `\(label)`") + " contains no " + content)
  }
}
