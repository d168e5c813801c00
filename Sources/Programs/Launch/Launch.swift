// Launch: from a command line to a running member or proxy.
//
// The program `etcd` and the simulator both start their servers here, and differ only in their `ServerProcess`.

import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdJoinHost
import EtcdLifecycle
import EtcdPlatform
import EtcdProxyServer
import EtcdServer
import EtcdStartPlan
import EtcdTelemetry

/// What exists once in an operating-system process: its output, its ports and the file of its program.
package protocol ServerProcess: SendableMetatype {
  func write(output: String)
  func write(errors: String)
  /// Opens the log of a server, and writes the notes from before it existed.
  func openLog(_ settings: LogSettings, notes: [ConfigNote]) throws(LogSinkFailure) -> Log
  /// The reasons why a start with these settings would fail on this machine, and other remarks.
  static func obstacles(to settings: any ProgramSettings) -> (found: [String], remarks: [String])
  /// Why this process cannot create files in a directory, which need not exist yet.
  func obstacle(toWritingIn path: String) -> String?
}

extension ServerProcess {
  /// Reads the settings, then runs a member, a proxy or a small command until it ends.
  package func launch() -> ProgramEnd {
    var seed: UInt64 { System.current.randomNumber() }
    switch configure(.ofThisProcess()) {
    case .exit(let code, let output, let errors):
      write(output: output)
      write(errors: errors)
      return .code(code)
    case .check(let settings, let output, let errors):
      write(output: output)
      write(errors: errors)
      let (found, remarks) = Self.obstacles(to: settings)
      if let settings = settings as? Settings {
        let plan = found.isEmpty ? StartFacts(reading: settings).forecast : ["plan: refuse: see below"]
        for line in plan { complain(line) }
      }
      for line in remarks + found.map({ "a start would be refused: \($0)" }) { complain(line) }
      return .code(found.isEmpty ? 0 : 1)
    case .token(let settings):
      return printToken(settings)
    case .proxy(let line):
      let settings: ProxySettings = line.proxySettings
      return serve(line, as: settings.compatibility.wording.logPackage) {
        runProxy(settings, $0, log: $1, seed: seed, complain: complain)
      }
    case .run(let settings, let notes):
      let stage = Stage()
      return serve(settings, as: "etcdmain", notes: stage.handover == nil ? notes : []) {
        run(settings, stage, $0, $1, in: self)
      }
    }
  }

  package func complain(_ text: String) { write(errors: text + "\n") }

  /// Opens the log and runs a server. Unless `run` escapes, the optimizer of Swift 6.2 fails on the callers.
  private func serve(
    _ settings: any ProgramSettings, as name: String, notes: [ConfigNote] = [],
    _ run: @escaping (LiveConfiguration, Log) -> ProgramEnd
  ) -> ProgramEnd {
    let log: Log
    do { log = try openLog(settings.logging, notes: notes).named(name) } catch {
      complain(error.text)
      return .code(1)
    }
    for warning in settings.warnings { log(.warning, warning) }
    let checks = ConfigurationChecks(obstacles: { Self.obstacles(to: $0).found }, conflict: conflict)
    return run(LiveConfiguration(settings, checks, log: log), log)
  }

  private func printToken(_ settings: DiscoveryTokenSettings) -> ProgramEnd {
    let token = hex16(System.current.randomNumber()) + hex16(System.current.randomNumber())
    do throws(DiscoveryFailure) {
      write(output: try DiscoveryToken.make(token, size: settings.size, endpoints: settings.endpoints) + "\n")
      return .code(0)
    } catch {
      complain("\(error)")
      return .code(1)
    }
  }
}
