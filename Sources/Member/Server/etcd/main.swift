import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiscovery
import EtcdEvent
import EtcdJoinHost
import EtcdLifecycle
import EtcdOfflineCommands
import EtcdPlatform
import EtcdProxyServer
import EtcdTLS
import EtcdTelemetry
import Glibc

// The program `etcd`: reads the settings, then runs a member, a proxy or a small command. Only this file gets random
// numbers from the system, and only this file ends the process.

func write(_ text: String, to descriptor: Int32) { _ = BlockingIO.write(text.bytes, to: descriptor) }

func complain(_ text: String) { write(text + "\n", to: 2) }

/// Ends the process with an exit code, or by the signal that stopped the program, so that the parent process sees that
/// signal. For an upgrade, the process goes on as the program's present version.
func end(_ end: ProgramEnd) -> Never {
  LogRelay.shared.flush()
  if end == .upgrade {
    let error = InstalledProgram.execute()
    complain("cannot start the program again: \(InstalledProgram.name): \(systemText(error))")
  }
  if case .signal(let number) = end { ProgramSignals.exit(by: number) }
  guard case .code(let code) = end else { exit(1) }
  // Not `exit`: its handlers make OpenSSL free memory that other threads may still use.
  _exit(code)
}

/// Opens the log and runs a server until the process ends. Unless `run` escapes, the optimizer of Swift 6.2 fails on the callers.
func serve(
  _ settings: any ProgramSettings, as name: String, notes: [ConfigNote] = [],
  _ run: @escaping (LiveConfiguration, Log) -> ProgramEnd
) -> Never {
  Allocator.reuseBlocks(upTo: Limits.Server.reusedBlockBytes)
  let log: Log
  do { log = try openLog(settings.logging, notes: notes).named(name) } catch {
    complain(error.text)
    exit(1)
  }
  for warning in settings.warnings { log(.warning, warning) }
  let checks = ConfigurationChecks(obstacles: { Obstacles(to: $0).found }, conflict: Role.conflict)
  end(run(LiveConfiguration(settings, checks, log: log), log))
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
ProgramSignals.prepareProcess()
var randomNumbers = SystemRandomNumberGenerator()
switch configure(.ofThisProcess()) {
case .exit(let code, let output, let errors):
  write(output, to: 1)
  write(errors, to: 2)
  exit(code)
case .check(let settings, let output, let errors):
  write(output, to: 1)
  write(errors, to: 2)
  let obstacles = Obstacles(to: settings)
  for line in obstacles.remarks + obstacles.found.map({ "a start would be refused: \($0)" }) { complain(line) }
  exit(obstacles.found.isEmpty ? 0 : 1)
case .proxy(let settings):
  serve(settings, as: "etcdmain") {
    runProxy(settings, $0, log: $1, seed: randomNumbers.next(), complain: complain)
  }
case .gateway(let settings):
  serve(settings, as: "gateway") {
    runGateway(settings, $0, log: $1, seed: randomNumbers.next(), complain: complain)
  }
case .grpcProxy(let settings):
  serve(settings, as: "grpcproxy") {
    runGRPCProxy(settings, $0, log: $1, seed: randomNumbers.next(), complain: complain)
  }
case .token(let settings):
  let token = hex16(randomNumbers.next()) + hex16(randomNumbers.next())
  do throws(DiscoveryFailure) {
    write(try DiscoveryToken.make(token, size: settings.size, endpoints: settings.endpoints) + "\n", to: 1)
    exit(0)
  } catch {
    complain("\(error)")
    exit(1)
  }
case .run(let settings, let notes):
  serve(settings, as: "etcdmain", notes: JoinStage.current == nil ? notes : []) {
    run(settings, $0, $1, seed: randomNumbers.next())
  }
}
