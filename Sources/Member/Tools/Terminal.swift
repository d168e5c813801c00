import Base
import Glibc

/// What one read of a line brought. The three ways to get no line mean different things, so each caller decides on them.
enum InputLine: Equatable {
  /// Without its end, which is a line feed or CRLF.
  case line(String)
  /// The input ended behind this text, without a line end. Nothing follows.
  case last(String)
  /// Nothing was left to read.
  case end
  /// Standard input cannot be read, for this reason.
  case failed(String)

  /// Nil: no line could be read.
  var text: String? {
    switch self {
    case .line(let text), .last(let text): text
    case .end, .failed: nil
    }
  }

  /// Why there is no line; nil if there is one.
  var problem: String? {
    switch self {
    case .line, .last: nil
    case .end: "standard input has ended"
    case .failed(let reason): "cannot read standard input: \(reason)"
    }
  }
}

/// Reads from the terminal or from standard input.
enum Terminal {
  /// Reads a password without showing it. Scripts may pass it as a line on standard input.
  static func password(_ prompt: String) -> InputLine {
    Output.write(prompt)
    Output.flush()
    defer { Output.line("") }
    var old = termios()
    guard tcgetattr(0, &old) == 0 else { return line() }
    var silent = old
    silent.c_lflag &= ~tcflag_t(ECHO)
    tcsetattr(0, TCSAFLUSH, &silent)
    defer { tcsetattr(0, TCSAFLUSH, &old) }
    return line()
  }

  /// Reads the password of the user who runs the command. Without one, the requests go out without a user, as etcd's do: that is all
  /// right while authentication is off, and the server says so if it is on.
  static func passwordToSignIn(_ prompt: String) -> String { password(prompt).text ?? "" }

  /// Reads standard input to its end.
  static func readAll() -> Bytes {
    var content = Bytes()
    var chunk = Bytes(repeating: 0, count: 64 * 1024)
    while true {
      let count = read(0, &chunk, chunk.count)
      if count < 0, errno == EINTR { continue }
      if count <= 0 { return content }
      content += chunk[..<count]
    }
  }

  static func line() -> InputLine {
    errno = 0
    guard let line = readLine(strippingNewline: false) else {
      return errno == 0 ? .end : .failed(String(cString: strerror(errno)).lowercased())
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
