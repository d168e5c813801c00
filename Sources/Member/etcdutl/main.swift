import CLI
import Config
import Glibc
import OfflineCommands

exit(CommandLineRun.run(Argument.ofThisProcess(), root: UtilityTable.root))
