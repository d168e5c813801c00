import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdTLS

/// A file that contains a user's password. A client reads it at each login, so that the password can be rotated.
package struct PasswordFile {
  package struct Fault: Error, CustomStringConvertible {
    package let description: String
  }

  package let path: String

  package init(path: String) { self.path = path }

  package func read() throws(Fault) -> Secret {
    let (content, failure) = PipedFiles.read(path, limit: Limits.Client.passwordFileBytes)
    Supervisor.withholdDescriptor(named: path)
    if let failure { throw Fault(description: "cannot read the password file: \(failure)") }
    let password = Secret(content)
    guard !password.bytes.isEmpty else { throw Fault(description: "the password file \(path) is empty") }
    guard String(validating: password.bytes, as: UTF8.self) != nil,
      !password.bytes.contains(where: "\0\r\n".utf8.contains)
    else { throw Fault(description: "the password in \(path) must be one line of UTF-8 text") }
    return password
  }
}

extension ClientSettings {
  /// Reads the file at once, so that errors show at the start.
  package mutating func usePassword(in file: PasswordFile) throws(PasswordFile.Fault) {
    let secret: Secret = try file.read()
    password = secret.text
    markedPassword = secret.markedText
    passwordFile = file
  }
}
