import EtcdBase
import EtcdConfig
import EtcdPlatform

/// Runs one command line of a program. Returns the exit code.
package enum CommandLineRun {
  package static func run(_ words: [Argument], root: Command) -> Int32 {
    Aging.isEnabled = ProcessEnvironment[Aging.variable] == "1"
    defer { Output.flush() }
    do throws(Failure) {
      switch words.first?.text {
      case "__complete": Completion.run(Array(words.dropFirst()), root: root)
      // For packages: the manual page.
      case "__manual": Output.write(ManualPage.text(of: root))
      default: try execute(words, root)
      }
      return 0
    } catch {
      if !error.text.isEmpty { Output.errorLine("Error: \(error.text)") }
      return error.code.rawValue
    }
  }

  private static func execute(_ words: [Argument], _ root: Command) throws(Failure) {
    switch CommandLineParser.parse(words, root: root) {
    case .help(let path):
      if let hint = CommandLineParser.hint(words, path) { Output.errorLine(hint) }
      Output.write(Help.page(for: path))
    case .unknown(let text):
      Output.errorLine("Error: \(text)\nRun '\(root.name) --help' for usage.")
      throw Failure(.error, text)
    case .misused(let path, let text, let suggestion):
      // As etcd 3.4, which prints the error twice: once in the parser and once in its caller.
      Output.errorLine("Error: \(text)")
      Output.write(Help.page(for: path))
      Output.errorLine("")
      throw Failure(.error, text + suggestion)
    case .run(let path, let flags, let arguments):
      try path.command.run?(Invocation(path, flags, arguments, words: words))
    }
  }
}
