import EtcdBase
import EtcdPlatform
import EtcdTLS
import Synchronization

/// Keys for an object store.
struct S3Credentials: Equatable {
  var accessKey: String
  var secretKey: String
  /// Of temporary keys.
  var sessionToken: String = ""
  /// Wall time in nanoseconds; nil if they do not expire.
  var expiration: Int64?
}

/// Finds keys where AWS's tools look: in the environment, in their two files, or from the `credential_process` named there. Never in
/// flags, which every user of the machine can read. The files are read for each request, so changed keys need no restart.
final class S3KeySource: Sendable {
  private struct Cached {
    var command: String
    var keys: S3Credentials
    /// Wall time in nanoseconds.
    var renewal: Int64
  }

  /// If it is not empty, keys come from nowhere else.
  private let file: String
  /// Locked while the process runs, so two threads do not both start it.
  private let cached: Mutex<Cached?> = Mutex(nil)

  init(file: String) { self.file = file }

  private var profileName: String { setting(or: "AWS_PROFILE", "AWS_DEFAULT_PROFILE") ?? "default" }
  private var sharedFile: String? {
    setting(file, or: "AWS_SHARED_CREDENTIALS_FILE") ?? setting(or: "HOME").map { $0 + "/.aws/credentials" }
  }
  private var configFile: String? {
    setting(or: "AWS_CONFIG_FILE") ?? setting(or: "HOME").map { $0 + "/.aws/config" }
  }

  /// A setting of the profile, wherever the keys come from. As botocore: the credentials file overrides the config file.
  func profileSetting(_ name: String) -> String? { value(of: name) { AWSProfile(profileName, in: $0) } }

  /// The endpoint for S3 that the profile names, itself or in its `services` section.
  var profileEndpoint: String? {
    let ignored: String? =
      setting(or: "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS") ?? profileSetting("ignore_configured_endpoint_urls")
    guard ignored?.lowercased() != "true" else { return nil }
    let ofService: String? = profileSetting("services").flatMap { name in
      value(of: "s3.endpoint_url") { AWSProfile(name, kind: "services", in: $0) }
    }
    return ofService ?? profileSetting("s3.endpoint_url") ?? profileSetting("endpoint_url")
  }

  private func value(of name: String, in section: (String) -> AWSProfile) -> String? {
    for path in [sharedFile, configFile].compactMap({ $0 }) {
      let bytes: Bytes = BlockingIO.read(file: path, limit: Limits.Backup.credentialsBytes).bytes
      if let value: String = section(String(utf8: ByteOrderMark.decode(bytes)))[name], !value.isEmpty {
        return value
      }
    }
    return nil
  }

  /// - Parameter stop: of the member. Nil in a tool.
  func current(stop: AtomicFlag?) throws(BackupError) -> S3Credentials {
    if file.isEmpty, let key: String = setting(or: "AWS_ACCESS_KEY_ID"),
      let secret: String = setting(or: "AWS_SECRET_ACCESS_KEY")
    {
      return S3Credentials(
        accessKey: key, secretKey: secret, sessionToken: setting(or: "AWS_SESSION_TOKEN") ?? "")
    }
    let shared: String? = sharedFile
    let config: String? = file.isEmpty ? configFile : nil
    let name: String = profileName
    var reasons: [String] = []
    for path in [shared, config].compactMap({ $0 }) {
      let (bytes, failure): (Bytes, String?) = BlockingIO.read(
        file: path, limit: Limits.Backup.credentialsBytes)
      let profile: AWSProfile = AWSProfile(name, in: String(utf8: ByteOrderMark.decode(bytes)))
      // As botocore: keys in the credentials file come before a process, keys in the config file after it.
      if let keys: S3Credentials = profile.keys, path == shared || profile.command == nil { return keys }
      if let command: String = profile.command {
        return try keys(of: command, now: System.wallNanoseconds) { () throws(BackupError) in
          try CredentialProcess(command).run(stop: stop)
        }
      }
      reasons.append(
        failure
          ?? "\(path) has no aws_access_key_id and aws_secret_access_key, and no credential_process, under [\(name)]"
      )
    }
    throw BackupError(
      "no keys for the object store: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or write them to "
        + (reasons.isEmpty
          ? "the file that AWS_SHARED_CREDENTIALS_FILE names" : "a file (\(reasons.joined(separator: "; ")))"))
  }

  /// Runs the process only if its last keys expire soon. If it fails, they are used as long as they are valid.
  func keys(
    of command: String, now: Int64, run: () throws(BackupError) -> S3Credentials
  ) throws(BackupError) -> S3Credentials {
    try cached.withLock { cached throws(BackupError) in
      if cached?.command != command { cached = nil }
      if let cached, now < cached.renewal { return cached.keys }
      let keys: S3Credentials
      do throws(BackupError) { keys = try run() } catch {
        guard let old: S3Credentials = cached?.keys, now < old.expiration ?? .max else { throw error }
        keys = old
      }
      var renewal: Int64 = .max
      if let end: Int64 = keys.expiration {
        if end <= now {
          throw BackupError(
            "credential_process returned keys that have expired: check it, and this machine's clock")
        }
        // Near their end, wait half of the rest: a process may fail, or return the same keys again.
        renewal = max(end - Limits.Backup.renewalTime.nanoseconds, now + (end - now) / 2)
      }
      cached = Cached(command: command, keys: keys, renewal: renewal)
      return keys
    }
  }

  /// Drops the keys of the process, after waiting for one that runs. False if there are none.
  @discardableResult
  func forget() -> Bool { cached.withLock { $0.take() != nil } }
}

/// A section of `~/.aws/credentials` or `~/.aws/config`.
struct AWSProfile {
  private var values: [String: String] = [:]

  /// Reads `[NAME]` and `[KIND NAME]`. A setting that is indented below `s3 =` gets the prefix `s3.`.
  init(_ name: String, kind: String = "profile", in text: String) {
    var isOurs: Bool = false
    /// The last name without a value, and its indentation.
    var parent: (name: String, depth: Int)?
    for whole in text.split(whereSeparator: \.isNewline) {
      let line: String = trimmed(whole)
      let depth: Int = whole.prefix(while: \.isWhitespace).count
      if line.isEmpty || line.hasPrefix("#") || line.hasPrefix(";") { continue }
      if depth <= parent?.depth ?? 0 { parent = nil }
      if parent == nil, line.hasPrefix("[") {
        let words: [String]? = CredentialProcess.words(String(line.dropFirst().prefix { $0 != "]" }))
        isOurs = words == [name] && kind == "profile" || words == [kind, name]
      } else if let (left, right): (String, String) = line.cut(at: "=") {
        let key: String = trimmed(left).lowercased()
        let value: String = trimmed(right)
        if isOurs { values[parent.map { "\($0.name).\(key)" } ?? key] = value }
        if parent == nil, value.isEmpty { parent = (key, depth) }
      }
    }
  }

  subscript(name: String) -> String? { values[name] }

  var command: String? { values["credential_process"] }

  var keys: S3Credentials? {
    guard let key: String = values["aws_access_key_id"], let secret: String = values["aws_secret_access_key"]
    else { return nil }
    return S3Credentials(accessKey: key, secretKey: secret, sessionToken: values["aws_session_token"] ?? "")
  }
}
