import EtcdBase
import EtcdPlatform
import Glibc

/// Where the system keeps its CA certificates. The paths that are compiled into OpenSSL and libcurl are right only on the distribution
/// that built them.
package struct SystemCertificates: Sendable {
  /// The bundle, followed by the files in `SSL_CERT_DIR`. As in Go, those need no hashed names.
  package let files: [String]
  /// Directories with hashed names, separated by colons.
  package let directories: String

  package init() {
    func variable(_ name: String) -> String? { ProcessEnvironment[name].flatMap { $0.isEmpty ? nil : $0 } }
    let bundles = variable("SSL_CERT_FILE").map { [$0] } ?? Self.bundles
    let chosen = variable("SSL_CERT_DIR")
    files =
      bundles.filter { access($0, R_OK) == 0 }.prefix(1)
      + (chosen ?? "").split(separator: ":").flatMap(Self.files)
    directories = chosen ?? "/etc/ssl/certs:/etc/pki/tls/certs"
  }

  /// Of Debian and Arch, Red Hat and Amazon Linux (two), SUSE, and Alpine.
  private static let bundles: [String] = [
    "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
  ]

  /// The certificates of all files in PEM, each once. Damaged ones are left out, because libcurl would reject them all.
  package func bundle() -> Bytes {
    let blocks = files.flatMap { PEMFile((try? readFile($0)) ?? []).blocks }.filter {
      $0.label == "CERTIFICATE"
    }
    return Set(blocks.map(\.bytes)).filter { (try? ParsedCertificate(der: $0)) != nil }.flatMap { der in
      let lines = stride(from: 0, to: der.count, by: 48).map {
        Base64.encode(Bytes(der[$0...].prefix(48))) + "\n"
      }
      return "-----BEGIN CERTIFICATE-----\n\(lines.joined())-----END CERTIFICATE-----\n".bytes
    }
  }

  /// The regular files, because reading a pipe could block.
  private static func files(in directory: Substring) -> [String] {
    fileNames(inDirectory: String(directory)).sorted().map { "\(directory)/\($0)" }.filter {
      var status = stat()
      return stat($0, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }
  }
}
