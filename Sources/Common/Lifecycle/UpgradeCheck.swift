import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// The first step of an upgrade: the installed binary checks the configuration, while this program keeps serving.
final class UpgradeCheck {
  enum Outcome {
    case passed
    case refused(String)
  }

  private let loop: EventLoop
  private var done: ((Outcome) -> Void)?
  private var child: Supervisor?
  private var timer: Timer?

  /// Calls `done` once, after it has returned.
  init(_ configuration: LiveConfiguration, _ loop: EventLoop, _ done: @escaping (Outcome) -> Void) {
    (self.loop, self.done) = (loop, done)
    timer = Timer(loop, after: Limits.Upgrade.startTimeout) { [weak self] in
      self?.finish(
        .refused(
          "the check of the configuration took more than \(GoDuration.text(Limits.Upgrade.startTimeout))"))
    }
    configuration.validate(on: loop) { [self] finding in
      guard self.done != nil else { return }
      if case .conflict(let reason) = finding.verdict { return finish(.refused(reason)) }
      InstalledProgram.pinnedFiles = finding.files
      run(["--version".bytes]) { [self] in check(withVersion: $0) }
    }
  }

  func cancel() {
    (done, timer) = (nil, nil)
    child?.send(SIGKILL)
  }

  private func check(withVersion lines: [Substring]) {
    let label = "etcd-swift Version: "
    guard let release = lines.first(where: { $0.hasPrefix(label) })?.dropFirst(label.count) else {
      return finish(
        .refused("\(InstalledProgram.name) is not etcd-swift, so it cannot take over the listening sockets"))
    }
    if ["0.1.", "0.2.", "0.3.", "0.4.", "0.5."].contains(where: release.hasPrefix) {
      return finish(
        .refused(
          "\(InstalledProgram.name) is etcd-swift \(release), and a rollback in place needs 0.6.0 or later"))
    }
    // Within one release, an upgrade needs no comparison, and therefore no access to /proc.
    let variables = release == projectVersion ? [UpgradeComparison.variable: ""] : [:]
    run(Self.arguments(adding: "--check-config"), variables: variables) { [self] _ in finish(.passed) }
  }

  static func arguments(adding flag: String) -> [Bytes] {
    ProcessArguments.words.dropFirst().prefix { $0 != "--".bytes } + [flag.bytes]
  }

  /// Runs the installed binary, and calls `next` with its standard output if it succeeds.
  private func run(
    _ arguments: [Bytes], variables: [String: String] = [:], _ next: @escaping ([Substring]) -> Void
  ) {
    do {
      child = try InstalledProgram.run(arguments, variables: variables, loop) {
        [self] failure, output, errors in
        guard done != nil else { return }
        guard let failure else { return next(output) }
        let command = "\(InstalledProgram.name) \(String(utf8: arguments.last ?? []))"
        finish(.refused("\(command) failed with \(failure)" + (errors.last.map { ": \($0)" } ?? "")))
      }
    } catch { finish(.refused("\(error)")) }
  }

  private func finish(_ outcome: Outcome) {
    let done = done
    cancel()
    done?(outcome)
  }
}
