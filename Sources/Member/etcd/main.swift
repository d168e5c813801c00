import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdEvent
import EtcdJoinHost
import EtcdPlatform
import EtcdProxyServer
import EtcdTCPGateway
import EtcdTelemetry
import Glibc

// The program `etcd`: reads the settings, then runs a member, a proxy or a small command. Only this file gets random
// numbers from the system, and only this file ends the process.

func write(_ text: String, to descriptor: Int32) { _ = BlockingIO.write(text.bytes, to: descriptor) }

func complain(_ text: String) { write(text + "\n", to: 2) }

/// Ends the process with an exit code, or by the signal that stopped the program, so that the parent process sees that
/// signal. For an upgrade, the process goes on as the program's present version.
func end(_ end: ProgramEnd) -> Never {
  if end == .upgrade { ProgramSignals.hold() }
  LogRelay.shared.flush()
  if end == .upgrade {
    let error = ListeningSockets.startNextVersion()
    complain("cannot start the program again: \(systemText(error))")
  }
  if case .signal(let number) = end {
    signal(number, SIG_DFL)
    kill(getpid(), number)
    pause()
  }
  guard case .code(let code) = end else { exit(1) }
  // Not `exit`: its handlers make OpenSSL free memory that other threads may still use.
  _exit(code)
}

/// The log of the gateway or the gRPC proxy.
func proxyLog(_ name: String, debug: Bool) -> Log {
  guard let log = try? openLog(.forProxyLog(debug: debug), notes: []) else { end(.code(1)) }
  return log.named(name)
}

prepareDescriptors()
PipedFiles.adopt()
var randomNumbers = SystemRandomNumberGenerator()
switch configure(.ofThisProcess()) {
case .exit(let code, let output, let errors):
  write(output, to: 1)
  write(errors, to: 2)
  exit(code)
case .check(let settings, let output, let errors):
  write(output, to: 1)
  write(errors, to: 2)
  exit(reportObstacles(settings) ? 1 : 0)
case .gateway(let settings):
  end(
    runGateway(settings, log: proxyLog("gateway", debug: false), seed: randomNumbers.next(), complain: complain)
  )
case .grpcProxy(let settings):
  let log = proxyLog("grpcproxy", debug: settings.debug)
  end(runGRPCProxy(settings, log: log, seed: randomNumbers.next(), complain: complain))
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
  do throws(LogSinkFailure) {
    end(
      run(
        settings, try openLog(settings, notes: JoinStage.current == nil ? notes : []),
        seed: randomNumbers.next()))
  } catch {
    complain(error.text)
    exit(1)
  }
}
