import Base
import Glibc

/// A place in an object store. What is empty comes from the variables that AWS's own tools read.
package struct S3Location: Hashable, Sendable {
  var bucket: String
  var prefix: [String]
  var endpoint: String
  var region: String
  var credentialsFile: String

  var text: String { (["s3:/", bucket] + prefix).joined(separator: "/") }

  var resolvedRegion: String {
    first(of: [region, variable("AWS_REGION"), variable("AWS_DEFAULT_REGION")]) ?? "us-east-1"
  }

  /// Without a slash at its end.
  var resolvedEndpoint: String {
    var url =
      first(of: [endpoint, variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL")])
      ?? "https://s3.\(resolvedRegion).amazonaws.com"
    if !url.contains("://") { url = "https://" + url }
    while url.hasSuffix("/") { url.removeLast() }
    return url
  }
}

/// Keys for an object store: from the environment, or from a file as AWS's tools write it. Never from flags, which every user of the
/// machine can read.
struct S3Credentials: Equatable {
  var accessKey: String
  var secretKey: String
  /// Of temporary keys.
  var sessionToken = ""

  /// Read for each transfer, so that changed keys need no restart.
  static func find(_ file: String) throws(BackupError) -> S3Credentials {
    let keys = (variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"))
    if file.isEmpty, !keys.0.isEmpty, !keys.1.isEmpty {
      return S3Credentials(accessKey: keys.0, secretKey: keys.1, sessionToken: variable("AWS_SESSION_TOKEN"))
    }
    let home = variable("HOME")
    let path =
      first(of: [file, variable("AWS_SHARED_CREDENTIALS_FILE")])
      ?? (home.isEmpty ? "" : home + "/.aws/credentials")
    let profile = first(of: [variable("AWS_PROFILE")]) ?? "default"
    guard let text = read(path) else {
      throw BackupError(
        "no keys for the object store: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or write them to "
          + (path.isEmpty ? "the file that AWS_SHARED_CREDENTIALS_FILE names" : path))
    }
    guard let found = S3Credentials(parsing: text, profile: profile) else {
      throw BackupError("\(path) has no aws_access_key_id and aws_secret_access_key under [\(profile)]")
    }
    return found
  }
}

extension S3Credentials {
  /// Nil if the profile is missing or has no keys.
  init?(parsing text: String, profile: String) {
    var values: [Substring: String] = [:]
    var isOurs = false
    for line in text.split(whereSeparator: \.isNewline) {
      let line = line.filter { !$0.isWhitespace }
      if line.hasPrefix("[") {
        isOurs = line == "[\(profile)]"
      } else if isOurs, let mark = line.firstIndex(of: "=") {
        values[Substring(line[..<mark])] = String(line[line.index(after: mark)...])
      }
    }
    guard let key = values["aws_access_key_id"], let secret = values["aws_secret_access_key"] else {
      return nil
    }
    self.init(accessKey: key, secretKey: secret, sessionToken: values["aws_session_token"] ?? "")
  }

  private static func read(_ path: String) -> String? {
    guard !path.isEmpty, let file = fopen(path, "re") else { return nil }
    defer { fclose(file) }
    var bytes = Bytes(repeating: 0, count: Limits.Backup.credentialsBytes)
    let count = bytes.withUnsafeMutableBytes { fread($0.baseAddress, 1, $0.count, file) }
    return String(utf8: bytes[..<count])
  }
}

private func variable(_ name: String) -> String { getenv(name).map { String(cString: $0) } ?? "" }
private func first(of texts: [String]) -> String? { texts.first { !$0.isEmpty } }
