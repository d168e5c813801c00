import EtcdCLI
import EtcdConfig
import EtcdPlatform
import EtcdV2Commands
import EtcdV3Commands
import Glibc

switch ProcessEnvironment["ETCDCTL_API"] ?? "" {
case "", "3": exit(CommandLineRun.run(Argument.ofThisProcess(), root: CommandTable.root))
case "2": exit(V2Etcdctl.run(Argument.ofThisProcess()))
case let version:
  Output.errorLine("unsupported API version \(version)")
  exit(1)
}
