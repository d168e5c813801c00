import Config
import Glibc

// Tools: the command line tools for operators and scripts. `etcdctl` asks members, `etcdutl` works on files. Each program is a
// table of commands: `CommandTable` and `UtilityTable`.
//
// To add a command: write it as a `static let` in an extension of `Command`, in a file of `Commands/` or `Utility/`, and add it to the
// table. Help and completion follow from the table. A command gets an `Invocation`, which holds its arguments and flags and sends its
// requests. It prints a reply through a method of `Printer`, which has one implementation for each output format in `Printers/`.
//
// `CommandLine/` finds the command and parses its flags. `V2/` is the tool for the v2 API, with a table of its own
// (`V2CommandTable`). A command is synchronous: it runs the event loop until the reply is there.

package enum Etcdctl {
  /// Runs this process's command line. Returns the exit code.
  package static func run() -> Int32 {
    switch getenv("ETCDCTL_API").map({ String(cString: $0) }) {
    case nil, "", "3": return CommandLineRun.run(Argument.ofThisProcess(), root: CommandTable.root)
    case "2": return V2Etcdctl.run(Argument.ofThisProcess())
    case let version?:
      Output.errorLine("unsupported API version \(version)")
      return 1
    }
  }
}

package enum Etcdutl {
  /// Runs this process's command line. Returns the exit code.
  package static func run() -> Int32 { CommandLineRun.run(Argument.ofThisProcess(), root: UtilityTable.root) }
}
