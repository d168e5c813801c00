import EtcdBase
import EtcdCLI
import EtcdDisk
import EtcdPlatform
import EtcdTLS

/// The directory that `etcdctl cert` writes.
struct CertificateOutput {
  private static let suffix: String = ".part"
  private let path: String
  private let files: CertificateDirectory
  private let disk: any Disk = localDisk.value

  /// Throws unless the directory is missing, is empty, or has an earlier certificate of this user.
  init(_ path: String, for user: String) throws(Failure) {
    self.path = path
    files = CertificateDirectory(path)
    guard try Failure.describing({ try holdsFiles() }) else { return }
    let present = TLSSettings(files)
    guard present.issuedCertificate == nil || present.commonName != user else { return }
    throw Failure(
      .error,
      "\(path) is not empty, and has no certificate that this command has issued to \(user). Name another directory with --dir"
    )
  }

  private func holdsFiles() throws -> Bool {
    guard try disk.exists(path) else { return false }
    let leftovers: [String] = [files.caFile, files.certFile, files.keyFile].map {
      lastPart(of: $0) + Self.suffix
    }
    return try !disk.names(in: path).allSatisfy(leftovers.contains)
  }

  /// Writes the files under temporary names, and gives them their own names once `activate` has succeeded. So a directory that cannot be
  /// written leaves the cluster unchanged, and a failure in the cluster leaves the directory unchanged.
  func write(_ material: TLSSettings.Material, activate: () throws(Failure) -> Void) throws(Failure) {
    let contents: [(file: String, bytes: Bytes)] = [
      (files.caFile, material.trustedPEM), (files.keyFile, material.keyPEM),
      (files.certFile, material.certificatePEM),
    ]
    try Failure.describing {
      let isNew: Bool = try disk.makeDirectories(path)
      do {
        for (file, bytes) in contents {
          // A file that exists already would keep its mode.
          try? disk.remove(file + Self.suffix)
          try disk.write(bytes, to: file + Self.suffix)
        }
        try activate()
        for (file, _) in contents { try disk.rename(file + Self.suffix, to: file) }
        try disk.syncDirectoryIfPossible(path)
      } catch {
        for (file, _) in contents { try? disk.remove(file + Self.suffix) }
        if isNew { try? disk.removeTree(path) }
        throw error
      }
    }
  }
}
