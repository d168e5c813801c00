import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// A program that prints keys, as AWS's tools define `credential_process`.
///
/// Errors name only the program: its arguments and all of its output may hold secrets.
struct CredentialProcess {
  private let arguments: [String]

  init(_ command: String) throws(BackupError) {
    guard let words: [String] = Self.words(command), !words.isEmpty else {
      throw BackupError("credential_process is empty, or has a quote that is not closed")
    }
    arguments = words
  }

  /// Splits at spaces, with the quotes and backslashes of a shell. Expands nothing. Nil if a quote is not closed. As botocore:
  /// compat.py, compat_shell_split.
  static func words(_ line: String) -> [String]? {
    var words: [String] = []
    var word: String?
    var quote: Character?
    var rest: Substring = line[...]
    while var character: Character = rest.popFirst() {
      if quote == nil, character.isWhitespace {
        if let whole: String = word.take() { words.append(whole) }
        continue
      }
      word = word ?? ""
      if character == quote || quote == nil && "'\"".contains(character) {
        quote = quote == nil ? character : nil
        continue
      }
      if character == "\\", quote == nil || quote == "\"" && (rest.first == "\"" || rest.first == "\\") {
        guard let escaped: Character = rest.popFirst() else { return nil }
        character = escaped
      }
      word?.append(character)
    }
    if let word { words.append(word) }
    return quote == nil ? words : nil
  }

  /// - Parameter stop: of the member, which discards the program's error output. Nil in a tool, which shows it.
  func run(stop: AtomicFlag?, time: TimeSpan = Limits.Backup.credentialsTime) throws(BackupError)
    -> S3Credentials
  {
    if stop?.isRaised == true { throw .stopped }
    // On a terminal, the program may ask for a password or a code.
    let hasTerminal: Bool = stop == nil && isatty(0) == 1
    let child: Supervisor
    do throws(SpawnError) {
      child = try Supervisor(
        arguments.map(\.bytes), [.ofServer, hasTerminal ? .diesWithParent : .task],
        streams: [
          hasTerminal ? .shared(STDIN_FILENO) : .null, .captured, stop == nil ? .shared(STDERR_FILENO) : .null,
        ],
        outputLimit: Limits.Backup.credentialsBytes + 1, on: nil)
    } catch { throw failure("cannot be started: \(systemText(error.code))") }
    do throws(BackupError) { try wait(for: child, stop, time) } catch {
      child.stop(by: System.now)
      throw error
    }
    if let end = child.end?.failure {
      throw failure("ended with \(end)" + (stop == nil ? "" : " (run it as the member's user to see why)"))
    }
    return try keys(in: child.output)
  }

  private func wait(for child: Supervisor, _ stop: AtomicFlag?, _ time: TimeSpan) throws(BackupError) {
    let deadline: Instant = System.now + time
    while true {
      let hasEnded: Bool = child.poll() != nil
      if child.output.count > Limits.Backup.credentialsBytes {
        throw failure("printed more than \(Limits.Backup.credentialsBytes) bytes")
      }
      if hasEnded { return }
      if System.now >= deadline { throw failure("did not end within \(Int(time.seconds)) s, and was killed") }
      try pause(Limits.Backup.stopCheckTime, stop: stop)
    }
  }

  func keys(in printed: Bytes) throws(BackupError) -> S3Credentials {
    guard let json: JSONValue = try? JSONValue(parsing: printed) else { throw failure("printed no JSON") }
    guard json["Version"]?.int64 == 1 else { throw failure("printed no \"Version\": 1") }
    func text(_ name: String, isNeeded: Bool) throws(BackupError) -> String {
      let value: JSONValue = json[name] ?? .null
      // They become headers, so they must be one line.
      guard let text: String = value.isNull ? "" : value.string, !(isNeeded && text.isEmpty),
        text.utf8.allSatisfy({ (0x20..<0x7F).contains($0) })
      else { throw failure("printed no valid \(name)") }
      return text
    }
    var keys: S3Credentials = try S3Credentials(
      accessKey: text("AccessKeyId", isNeeded: true), secretKey: text("SecretAccessKey", isNeeded: true),
      sessionToken: text("SessionToken", isNeeded: false))
    let time: String = try text("Expiration", isNeeded: false)
    if time.isEmpty { return keys }
    keys.expiration = Timestamp(time)?.nanoseconds
    if keys.expiration == nil {
      throw failure("printed an Expiration that is no time such as 2026-12-01T03:00:00Z")
    }
    return keys
  }

  private func failure(_ text: String) -> BackupError {
    BackupError("credential_process \(arguments[0]) \(text)")
  }
}
