import EtcdBase
import EtcdConfig
import EtcdWire
import Testing

@testable import EtcdCLI
@testable import EtcdV3Commands

@Suite struct CommandLineTests {
  private func parse(_ words: Argument...) -> CommandLineParser.Outcome {
    CommandLineParser.parse(words, root: CommandTable.root)
  }

  @Test func `flags stand anywhere, with = or without, until --`() {
    guard
      case .run(let path, let flags, let rest) = parse(
        "--endpoints", "a:1,b:2", "get", "k", "--prefix", "-w", "json", "--limit=0x10", "--", "--end")
    else { return #expect(Bool(false), "not a command") }
    #expect(path.name == "etcdctl get")
    #expect(rest == ["k", "--end"])
    #expect(flags.list("endpoints") == ["a:1", "b:2"])
    #expect(flags.bool("prefix") && flags.text("write-out") == "json" && flags.integer("limit") == 16)
    #expect(flags.isChanged("limit") && !flags.isChanged("rev"))
    #expect(flags.duration("command-timeout") == .seconds(5))
  }

  @Test func `commands may be shortened while one name is meant`() {
    guard case .run(let path, _, _) = parse("mem", "li") else { return #expect(Bool(false)) }
    #expect(path.name == "etcdctl member list")
    guard case .run(let compact, _, _) = parse("compact", "4") else { return #expect(Bool(false)) }
    #expect(compact.command.name == "compaction")
    guard case .run(let save, _, _) = parse("s", "sa", "file") else { return #expect(Bool(false)) }
    #expect(save.name == "etcdctl snapshot save")
    guard case .run(let space, _, _) = parse("sp", "r") else { return #expect(Bool(false)) }
    #expect(space.name == "etcdctl space recover")
    guard case .unknown(let text) = parse("putt") else { return #expect(Bool(false)) }
    #expect(text.hasPrefix("unknown command \"putt\" for \"etcdctl\"\n\nDid you mean this?\n\tput\n"))
    guard case .unknown(let plain) = parse("nonsense") else { return #expect(Bool(false)) }
    #expect(plain == "unknown command \"nonsense\" for \"etcdctl\"")
  }

  @Test(arguments: [
    (["get", "--nonsense"], "unknown flag: --nonsense"),
    (["get", "-z"], "unknown shorthand flag: 'z' in -z"),
    (["get", "--limit"], "flag needs an argument: --limit"),
    (
      ["get", "--rev=x", "a"],
      "invalid argument \"x\" for \"--rev\" flag: strconv.ParseInt: parsing \"x\": invalid syntax"
    ),
    (
      ["get", "--help=x"],
      "invalid argument \"x\" for \"-h, --help\" flag: strconv.ParseBool: parsing \"x\": invalid syntax"
    ),
    (
      ["--dial-timeout=zz", "get", "a"],
      "invalid argument \"zz\" for \"--dial-timeout\" flag: time: invalid duration \"zz\""
    ),
  ])
  func `wrong flags are named as the original names them`(_ words: [String], _ expected: String) {
    let outcome = CommandLineParser.parse(words.map { Argument($0) }, root: CommandTable.root)
    guard case .misused(_, let text, _) = outcome else { return #expect(Bool(false), "\(outcome)") }
    #expect(text == expected)
  }

  @Test func `a lease is compared by its number as commands print it`() throws {
    let compare = try TxnLines.compare("lease(\"k\") = \"694d5765fc71500b\"")
    #expect(compare.target == .lease && compare.result == .equal && compare.key == "k".bytes)
    #expect(compare.targetUnion == .lease(0x694d_5765_fc71_500b))
    #expect(try TxnLines.compare("lease(\"k\") != \"0\"").targetUnion == .lease(0))
    #expect(throws: Failure.self) { try TxnLines.compare("lease(\"k\") = \"none\"") }
  }

  @Test func `a command that is not there refuses, whatever its flags, and says what to do instead`() throws {
    guard case .run(let path, let flags, let rest) = parse("migrate", "--transformer=3", "x") else {
      return #expect(Bool(false), "not found")
    }
    let invocation = Invocation(path, flags, rest, words: [])
    let failure = try #require(throws: Failure.self) { try path.command.run?(invocation) }
    #expect(
      failure.code == .error
        && failure.text.hasPrefix("migrate is not available in this version: stop the member"))
  }

  @Test func `a variable stands in for a flag; both together are refused, wrong values passed over`() throws {
    var values = FlagValues(CommandTable.globalFlags)
    let variables = [("ETCDCTL_WRITE_OUT", "json"), ("ETCDCTL_DIAL_TIMEOUT", "zz"), ("HOME", "/")]
    let printed = try Printed {
      try Environment.apply(variables, to: &values, CommandTable.globalFlags, known: [])
    }
    let warning = #/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{6} W \| pkg/flags: ignored invalid value "zz" .*\n/#
    #expect(printed.errors.wholeMatch(of: warning) != nil, "\(printed.errors)")
    #expect(values.text("write-out") == "json" && values.duration("dial-timeout") == .seconds(2))
    #expect(Environment.variable("insecure-skip-tls-verify") == "ETCDCTL_INSECURE_SKIP_TLS_VERIFY")
    #expect(throws: Failure.reported) {
      try Printed { try Environment.apply(variables, to: &values, CommandTable.globalFlags, known: []) }
    }
  }

  @Test func `help of a group lists its commands in columns`() {
    guard case .help(let path) = parse("lease", "nonsense") else { return #expect(Bool(false)) }
    let page = Help.page(for: path)
    #expect(
      page.hasPrefix(
        """
        NAME:
        \tlease - Lease related commands

        USAGE:
        \tetcdctl lease <subcommand> [flags]

        API VERSION:
        \t3.7


        COMMANDS:
        \tgrant\t\tCreates leases
        \tkeep-alive\tKeeps leases alive (renew)
        \tlist\t\tList all active leases
        \trevoke\t\tRevokes leases
        \ttimetolive\tGet lease information

        OPTIONS:
          -h, --help[=false]\thelp for lease

        GLOBAL OPTIONS:
              --auth-jwt-token=""\t\t\tJWT token used for authentication (if this option is used, --user and --password should not be set)
              --cacert=""\t\t\t\tverify certificates of TLS-enabled secure servers using this CA bundle

        """))
    #expect(page.hasSuffix("(fields, json, protobuf, simple, table)\n\n"))
  }
}
