import EtcdBase
import EtcdConfig
import EtcdLaunch
import EtcdPlatform
import EtcdServer
import EtcdTelemetry
import EtcdTransport

/// The process of the program `etcd`.
struct LinuxProcess: ServerProcess {
  func write(output: String) { _ = BlockingIO.write(output.bytes, to: 1) }
  func write(errors: String) { _ = BlockingIO.write(errors.bytes, to: 2) }

  func openLog(_ settings: LogSettings, notes: [ConfigNote]) throws(LogSinkFailure) -> Log {
    // Only servers have a log, and only they run long enough to profit from this.
    Allocator.reuseBlocks(upTo: Limits.Server.reusedBlockBytes)
    let sink = try DescriptorLogSink(settings)
    LogRelay.shared.start()
    sink.write(notes)
    let log = Log(sink, package: "etcdmain")
    ThreadShortage.prepare { name in
      guard let name else { return log(.notice, "threads can be started again") }
      log(
        .warning,
        "cannot start the thread \(name), because the process limit is reached or memory is short; its work waits"
      )
    }
    return log
  }

  static func obstacles(to settings: any ProgramSettings) -> (found: [String], remarks: [String]) {
    let obstacles = Obstacles(to: settings)
    return (obstacles.found, obstacles.remarks)
  }

  func obstacle(toWritingIn path: String) -> String? { StartChecks.obstacle(toWritingIn: path) }
}
