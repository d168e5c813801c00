import EtcdBase
import EtcdPlatform

/// A directory, or `s3://BUCKET/PREFIX`.
package enum BackupLocation: Sendable {
  case directory(String)
  case bucket(S3Location)

  /// - Parameters:
  ///   - endpoint: URL of the object store. Empty: that of `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL` or the AWS profile, or Amazon's.
  ///   - region: empty: that of `AWS_REGION` or `AWS_DEFAULT_REGION`, that of the AWS profile, or `us-east-1`.
  ///   - credentialsFile: empty: that of `AWS_SHARED_CREDENTIALS_FILE`, or `~/.aws/credentials` and `~/.aws/config`.
  ///   - addressing: `auto`, `path` or `virtual`. Empty: `auto`.
  package init(
    _ text: String, endpoint: String = "", region: String = "", credentialsFile: String = "",
    addressing: String = ""
  ) throws(BackupError) {
    guard let style: S3Location.Addressing = addressing.isEmpty ? .auto : .init(rawValue: addressing) else {
      throw BackupError("--s3-addressing must be auto, path or virtual (set to \(goQuoted(addressing)))")
    }
    guard let scheme = text.firstRange(of: "://") else {
      if text.isEmpty { throw BackupError("a directory or s3://BUCKET/PREFIX is expected") }
      self = .directory(text)
      return
    }
    guard text[..<scheme.lowerBound] == "s3" else {
      throw BackupError("\(text): a directory or s3://BUCKET/PREFIX is expected")
    }
    let parts = text[scheme.upperBound...].split(separator: "/")
    guard let bucket = parts.first else { throw BackupError("\(text) names no bucket: s3://BUCKET/PREFIX") }
    self = .bucket(
      S3Location(
        bucket: String(bucket), prefix: parts.dropFirst().map(String.init), endpoint: endpoint, region: region,
        addressing: style, keys: S3KeySource(file: credentialsFile)))
  }

  /// - Parameters:
  ///   - keys: nil: files are not encrypted.
  ///   - allowsUnencrypted: read unencrypted files even though there are keys.
  ///   - stop: ends a transfer that is under way. Nil in a tool.
  package func open(keys: BackupKeyFile?, allowsUnencrypted: Bool = false, stop: AtomicFlag? = nil)
    throws(BackupError) -> any BackupTarget
  {
    let stored: any BackupTarget =
      switch self {
      case .directory(let path): DirectoryTarget(path)
      case .bucket(let location): try S3Target(location, stop: stop)
      }
    return EncryptingTarget(stored, keys: keys, allowsUnencrypted: allowsUnencrypted)
  }

  var isDirectory: Bool { if case .directory = self { true } else { false } }

  /// Call it after `stop` was raised: waits until a `credential_process` is gone, so that it does not outlive the member.
  package func close() {
    if case .bucket(let location) = self { location.keys.forget() }
  }
}
