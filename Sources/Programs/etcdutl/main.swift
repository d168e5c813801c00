import EtcdCLI
import EtcdConfig
import EtcdOfflineCommands
import Glibc

exit(CommandLineRun.run(Argument.ofThisProcess(), root: UtilityTable.root))
