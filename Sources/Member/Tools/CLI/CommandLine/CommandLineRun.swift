import Config

/// Runs one command line of a program. Returns the exit code.
package enum CommandLineRun {
  package static func run(_ words: [Argument], root: Command) -> Int32 {
    defer { Output.flush() }
    switch words.first?.text {
    case "__complete": Completion.run(Array(words.dropFirst()), root: root)
    // For packages: the manual page.
    case "__manual": Output.write(ManualPage.text(of: root))
    default: return execute(words, root)
    }
    return 0
  }

  private static func execute(_ words: [Argument], _ root: Command) -> Int32 {
    switch CommandLineParser.parse(words, root: root) {
    case .help(let path):
      if let hint = CommandLineParser.hint(words, path) { Output.errorLine(hint) }
      Output.write(Help.page(for: path))
      return 0
    case .unknown(let text):
      Output.errorLine("Error: \(text)\nRun '\(root.name) --help' for usage.")
      Output.errorLine("Error: \(text)")
      return ExitCode.error.rawValue
    case .misused(let path, let text):
      // As etcd 3.4, which prints the error twice: once in the parser and once in its caller.
      Output.errorLine("Error: \(text)")
      Output.write(Help.page(for: path))
      Output.errorLine("\nError: \(text)")
      return ExitCode.error.rawValue
    case .run(let path, let flags, let arguments):
      return run(Invocation(path, flags, arguments, words: words))
    }
  }

  private static func run(_ invocation: Invocation) -> Int32 {
    do throws(Failure) {
      try invocation.path.command.run?(invocation)
      return 0
    } catch {
      if !error.text.isEmpty { Output.errorLine("Error: \(error.text)") }
      return error.code.rawValue
    }
  }
}
