import EtcdBase
import EtcdPlatform

/// A place in an object store. What is empty comes from the variables that AWS's own tools read.
package struct S3Location: Sendable {
  /// Where a request names the bucket.
  enum Addressing: String {
    /// In the path, unless the store refuses that.
    case auto
    case path
    /// In the host name.
    case virtual
  }

  var bucket: String
  var prefix: [String]
  var endpoint: String
  var region: String
  var addressing: Addressing
  let keys: S3KeySource

  var text: String { (["s3:/", bucket] + prefix).joined(separator: "/") }

  var resolvedRegion: String {
    setting(region, or: "AWS_REGION", "AWS_DEFAULT_REGION") ?? keys.profileSetting("region") ?? "us-east-1"
  }

  /// A file with more CA certificates to trust.
  var caFile: String? { setting(or: "AWS_CA_BUNDLE") ?? keys.profileSetting("ca_bundle") }

  /// With a scheme, and without a slash at its end.
  var resolvedEndpoint: String {
    var url: String =
      setting(endpoint, or: "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL") ?? keys.profileEndpoint
      ?? "https://s3.\(resolvedRegion).amazonaws.com"
    if !url.contains("://") { url = "https://" + url }
    while url.hasSuffix("/") { url.removeLast() }
    return url
  }

  /// The URL of a file, or of the bucket if `path` is empty.
  func url(of path: String, isVirtual: Bool) throws(BackupError) -> String {
    let parts: [String] = path.isEmpty ? [] : prefix + path.split(separator: "/").map(String.init)
    let key: String = parts.map { "/" + PercentEncoding.component($0.utf8) }.joined()
    guard isVirtual else { return "\(resolvedEndpoint)/\(PercentEncoding.component(bucket.utf8))\(key)" }
    let authority: Substring = resolvedEndpoint.split(separator: "/").dropFirst().first ?? ""
    if authority.hasPrefix("[") || authority.contains("@") || isAddress(String(authority.prefix { $0 != ":" }))
    {
      throw BackupError(
        "\(text): a virtual host needs an endpoint with a host name, not \(resolvedEndpoint); "
          + "give the store's name, or address the bucket by path")
    }
    // Any other character could send the request to another host.
    guard bucket.utf8.allSatisfy({ $0.isAlphanumeric || ".-".utf8.contains($0) }) else {
      throw BackupError("\(text): this bucket's name cannot be part of a host name; address it by path")
    }
    return resolvedEndpoint.replacing("://", with: "://\(bucket).", maxReplacements: 1)
      + (key.isEmpty ? "/" : key)
  }
}

/// `given`, or the first of these environment variables that is not empty.
func setting(_ given: String = "", or variables: String...) -> String? {
  ([given] + variables.compactMap { ProcessEnvironment[$0] }).first { !$0.isEmpty }
}
