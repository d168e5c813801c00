import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdOfflineCommands

extension SimulatedProcess {
  /// Runs a command line of `etcdctl` or `etcdutl` as the whole life of this process.
  func run(_ words: [String], root: Command, then done: @escaping (_ code: Int32) -> Void) {
    spawn { [self] in
      let code = CommandLineRun.run(words.map { Argument($0) }, root: root)
      onExit = { _ in done(code) }
      exit(because: "code \(code)")
    }
  }

  /// See `Restorer.Launcher`.
  func launchRestore(
    _ arguments: [String], _ variables: [String: String], _ loop: EventLoop,
    _ done: @escaping (String?, [String]) -> Void
  ) -> () -> Void {
    // `Restorer.enterChild` does the same, and also changes the real process.
    let child = SimulatedProcess(
      on: machine, variables: variables.merging(["TMPDIR": variables["MEMBER_RESTORE"] ?? ""]) { $1 })
    children.append(child)
    var failure: String? = "signal: killed"
    child.run(arguments, root: UtilityTable.root) { failure = $0 == 0 ? nil : "exit status \($0)" }
    var timer: Timer?
    timer = Timer(loop, every: .milliseconds(20)) {
      guard !child.isAlive else { return }
      withExtendedLifetime(timer.take()) {
        done(failure, String(utf8: child.output).split(separator: "\n").map(String.init))
      }
    }
    return { child.kill() }
  }
}
