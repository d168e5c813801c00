import EtcdBase
import EtcdPlatform
import EtcdTLS
import Glibc

/// What one read of a line brought. The three ways to get no line mean different things, so each caller decides on them.
package enum InputLine: Equatable {
  /// Without its end, which is a line feed or CRLF.
  case line(String)
  /// The input ended behind this text, without a line end. Nothing follows.
  case last(String)
  /// Nothing was left to read.
  case end
  /// Standard input cannot be read, for this reason.
  case failed(String)

  /// Nil: no line could be read.
  package var text: String? {
    switch self {
    case .line(let text), .last(let text): text
    case .end, .failed: nil
    }
  }

  /// The line as a password. Nil: no line could be read.
  package var secret: Secret? { text.map { Secret($0.bytes, ignoring: "") } }

  /// Why there is no line; nil if there is one.
  package var problem: String? {
    switch self {
    case .line, .last: nil
    case .end: "standard input has ended"
    case .failed(let reason): "cannot read standard input: \(reason)"
    }
  }
}

/// Reads from the terminal or from standard input.
package enum Terminal {
  /// Reads a password without showing it. Scripts may pass it as a line on standard input.
  package static func password(_ prompt: String) -> InputLine {
    Output.write(prompt)
    Output.flush()
    defer { Output.line("") }
    var old = termios()
    guard tcgetattr(0, &old) == 0 else { return pipedPassword() }
    var silent = old
    silent.c_lflag &= ~tcflag_t(ECHO)
    tcsetattr(0, TCSAFLUSH, &silent)
    defer { tcsetattr(0, TCSAFLUSH, &old) }
    return line()
  }

  /// Reads a password that may come from a file, and warns if that is in UTF-16, whose lines cannot be read one by one.
  package static func pipedPassword() -> InputLine {
    let line = line()
    let bytes = line.text?.bytes ?? []
    // Reading has replaced both bytes of a UTF-16 mark, which are not valid in UTF-8.
    if bytes.starts(with: "\u{FFFD}\u{FFFD}".utf8), bytes.contains(0) {
      Output.errorLine("warning: the password starts with a UTF-16 byte order mark. Save it as UTF-8")
    }
    return line
  }

  /// Reads the password of the user who runs the command. Without one, the requests go out without a user, as etcd's do: that is all
  /// right while authentication is off, and the server says so if it is on.
  package static func passwordToSignIn(_ prompt: String) -> Secret { password(prompt).secret ?? Secret([]) }

  /// True if a person has typed this command, and can see a question and reply.
  /// A terminal alone is no evidence: `expect`, `ssh -t` and `docker exec -t` provide one too.
  package static var isInteractive: Bool {
    isatty(0) == 1 && isatty(2) == 1 && tcgetpgrp(0) == getpgrp() && ShellJob.isTyped(getpid())
  }

  /// Asks on standard error. Anything but `y` or `yes` means no, and so does the end of the input.
  package static func confirms(_ question: String) -> Bool {
    Output.error(question + " [y/N] ")
    guard case .line(let reply) = line() else {
      Output.errorLine("")
      return false
    }
    return ["y", "yes"].contains(trimmed(reply).lowercased())
  }

  /// Reads standard input to its end.
  package static func readAll() -> Bytes { BlockingIO.read(from: 0).bytes }

  package static func line() -> InputLine {
    errno = 0
    guard let line = readLine(strippingNewline: false) else {
      return errno == 0 ? .end : .failed(systemText(errno))
    }
    return InputLine(read: line)
  }
}

extension InputLine {
  /// - Parameter text: a line as it was read, with its end if it has one.
  init(read text: String) {
    // By bytes: CRLF is one Character, which is not equal to a line feed.
    guard text.utf8.last == 0x0A else {
      self = .last(text)
      return
    }
    var bytes = text.utf8.dropLast()
    if bytes.last == 0x0D { bytes = bytes.dropLast() }
    self = .line(String(Substring(bytes)))
  }
}
