import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiscovery
import EtcdEvent
import EtcdJoinHost
import EtcdLaunch
import EtcdLifecycle
import EtcdOfflineCommands
import EtcdPlatform
import EtcdProxyServer
import EtcdTLS
import EtcdTelemetry
import Glibc

// The program `etcd`: prepares its process, launches what the command line asks for, and ends the process.

/// Ends the process with an exit code, or by the signal that stopped the program, so that the parent process sees that
/// signal. For an upgrade or the next stage, the process executes a program instead.
func end(_ end: ProgramEnd) -> Never {
  LogRelay.shared.flush()
  if end == .upgrade {
    let error = InstalledProgram.execute()
    LinuxProcess().complain("cannot start the program again: \(InstalledProgram.name): \(systemText(error))")
  }
  if end == .nextStage {
    RunningProgram.executeNextStage()
    LinuxProcess().complain("cannot start the program again: \(systemText(errno))")
  }
  if case .signal(let number) = end { ProgramSignals.exit(by: number) }
  guard case .code(let code) = end else { exit(1) }
  // Not `exit`: its handlers make OpenSSL free memory that other threads may still use.
  _exit(code)
}

Aging.isEnabled = ProcessEnvironment[Aging.variable] == "1"
RecordBuffers.useBlockCache()
prepareDescriptors()
if Restorer.enterChild() {
  PipedFiles.adopt()
  exit(CommandLineRun.run(Argument.ofThisProcess(), root: UtilityTable.root))
}
if ProcessArguments.texts.dropFirst().first == "reload" {
  exit(ReloadCommand.run(Array(ProcessArguments.texts.dropFirst(2))))
}
if ProcessArguments.texts.dropFirst().first == "can-stop" {
  exit(StopInquiryCommand.run(Array(ProcessArguments.texts.dropFirst(2))))
}
ProgramSignals.prepareProcess()
let result: ProgramEnd = LinuxProcess().launch()
if result == .code(0), let refusal = UpgradeComparison.refusal() {
  LinuxProcess().complain(refusal)
  end(.code(1))
}
end(result)
