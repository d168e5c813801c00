import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdPlatform
import Glibc

/// The `--check` flags of `register`. A flag that would have no effect is refused.
struct CheckOptions: Equatable {
  enum Target: Equatable {
    case http(url: String, isSecure: Bool)
    case tcp(host: String, port: UInt16)
    case command(Argument)
  }

  let target: Target
  /// Consecutive failures after which a service counts as unhealthy.
  let failures: Int
  let caFile: String?

  /// Nil without a check.
  init?(_ invocation: Invocation) throws(Failure) {
    let check: Argument? = try invocation.onlyValue(of: "check")
    for name in ["check-failures", "check-cacert"] {
      if try invocation.onlyValue(of: name) != nil, check == nil {
        throw .badArguments("--\(name) needs --check")
      }
    }
    guard let check else { return nil }
    target = try Target(check)
    failures = Int(invocation.flags.integer("check-failures"))
    guard failures >= 1 else { throw .badArguments("--check-failures must be at least 1") }
    caFile = invocation.givenText("check-cacert")
    guard let caFile else { return }
    guard case .http(_, isSecure: true) = target else {
      throw .badArguments("--check-cacert applies only to a check with an https:// URL")
    }
    _ = try Self.certificates(in: caFile)
  }

  static func certificates(in caFile: String) throws(Failure) -> Bytes {
    let (bytes, failure) = PipedFiles.read(caFile, limit: Limits.Agent.caFileBytes)
    if let failure { throw .badArguments("--check-cacert: \(failure)") }
    guard String(utf8: bytes).contains("CERTIFICATE-----") else {
      throw .badArguments("--check-cacert: \(goQuoted(caFile)) contains no certificate in PEM format")
    }
    return bytes
  }
}

extension CheckOptions.Target {
  /// No error repeats the value, which may contain a password.
  init(_ value: Argument) throws(Failure) {
    let text: String = trimmed(value.text)
    guard !text.isEmpty else { throw .badArguments("--check is empty") }
    if let (scheme, rest) = text.firstRange(of: "://").map({ (text[..<$0.lowerBound], text[$0.upperBound...]) }
    ),
      scheme.utf8.allSatisfy({ $0.isAlphanumeric || "+-.".utf8.contains($0) })
    {
      try self.init(scheme: scheme.lowercased(), rest)
    } else if Self.isMeantAsAddress(text) {
      throw .badArguments(
        "--check needs a URL such as http://localhost:8080/health or tcp://localhost:5432, or a command that is in $PATH"
      )
    } else {
      self = .command(value)
    }
  }

  private init(scheme: String, _ rest: Substring) throws(Failure) {
    guard ["http", "https", "tcp"].contains(scheme) else {
      throw .badArguments("--check supports http://, https:// and tcp://, but not \(scheme)://")
    }
    guard rest.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
      throw .badArguments("the URL of --check contains a space or a control character; write a space as %20")
    }
    let authority: Substring = rest.prefix { !"/?#".contains($0) }
    let path: Substring = rest[authority.endIndex...]
    let user: Substring = authority.lastIndex(of: "@").map { authority[...$0] } ?? ""
    // As in Go, `:8080` is a port of this machine.
    let written = String(authority.dropFirst(user.count))
    let address: String = written.hasPrefix(":") ? "127.0.0.1" + written : written
    let hasPort: Bool = address.contains(":") && !address.hasSuffix("]")
    guard let (host, portText) = splitHostPort(hasPort ? address : address + ":"), !host.isEmpty,
      portText.isEmpty || UInt16(portText) ?? 0 > 0
    else { throw .badArguments("the URL of --check has an invalid host or port") }
    guard scheme == "tcp" else {
      self = .http(url: "\(scheme)://\(user)\(address)\(path)", isSecure: scheme == "https")
      return
    }
    guard let port = UInt16(portText), user.isEmpty, path.isEmpty || path == "/" else {
      throw .badArguments("a TCP check takes a host and a port and nothing else, as in tcp://localhost:5432")
    }
    self = .tcp(host: decodingZone(host), port: port)
  }

  /// True for `localhost`, `:8080` or `db:5432/health`: one word that the shell would not find. A path is left to the shell, because the
  /// service may still create the file.
  private static func isMeantAsAddress(_ text: String) -> Bool {
    guard !text.contains(where: { $0.isWhitespace || "$`;|<>()~'\"".contains($0) }) else { return false }
    let first: Substring = text.prefix { $0 != "/" }
    guard first.count == text.count else {
      let isHost: Bool = first.contains(":") || first == "localhost" || first.last?.isNumber == true
      return isHost && access(text, F_OK) != 0
    }
    let directories: [Substring] = (ProcessEnvironment["PATH"] ?? "/usr/local/bin:/usr/bin:/bin").split(
      separator: ":")
    return !["true", "false"].contains(text) && !directories.contains { access("\($0)/\(text)", X_OK) == 0 }
  }
}

extension Invocation {
  /// The bytes of a flag's value. Throws if the flag is repeated, because the parser would keep only the last value.
  func onlyValue(of flag: String) throws(Failure) -> Argument? {
    guard flags.isChanged(flag) else { return nil }
    let own: [Argument] = Array(words.prefix { $0 != "--" })
    let name: Bytes = "--\(flag)".bytes
    let values: [Argument] = own.indices.compactMap { index in
      if own[index].bytes == name { return own.dropFirst(index + 1).first }
      guard own[index].bytes.starts(with: name + "=".bytes) else { return nil }
      return Argument(Bytes(own[index].bytes.dropFirst(name.count + 1)))
    }
    guard values.count <= 1 else { throw .badArguments("--\(flag) can be given only once") }
    return values.first ?? givenText(flag).map { Argument($0) }
  }
}
