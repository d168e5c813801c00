import Foundation
import Subprocess

/// A shell process that kills a cluster's processes and deletes its directory when the test process ends, however that happens.
///
/// It reads the list of running process IDs from a pipe, one line for each change. The end of the pipe is its signal to clean up.
actor Janitor {
  private static let script: String = """
    trap '' INT HUP TERM
    while read -r line; do pids=$line; done
    if [ -n "$pids" ]; then kill -9 $pids; sleep 1; fi
    rm -rf "$1"
    """

  private let directory: String
  private var pids: Set<Int32> = []
  private var input: StandardInputWriter?
  private var task: Task<Void, any Error>?
  private let end: (stream: AsyncStream<Never>, continuation: AsyncStream<Never>.Continuation) =
    AsyncStream.makeStream()

  init(directory: String) { self.directory = directory }

  /// Creates the directory.
  func start() async throws {
    let (inputs, continuation) = AsyncStream<StandardInputWriter>.makeStream()
    let task = Task.detached { [directory, end] in
      defer { continuation.finish() }
      var options = PlatformOptions()
      // A signal to the test's process group must not reach it.
      options.createSession = true
      _ = try await run(
        .name("sh"), arguments: ["-c", Self.script, "etcd-janitor", directory], platformOptions: options,
        input: .inputWriter,
        output: .discarded, error: .discarded
      ) { execution in
        continuation.yield(execution.standardInputWriter)
        for await _ in end.stream {}
        try await execution.standardInputWriter.finish()
      }
    }
    self.task = task
    input = await inputs.first { @Sendable _ in true }
    try Task.checkCancellation()
    if input == nil { try await task.value }
    try FileManager.default.createDirectory(
      atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
  }

  func note(_ pid: Int32, isRunning: Bool) async {
    if isRunning { pids.insert(pid) } else { pids.remove(pid) }
    _ = try? await input?.write(pids.map(String.init).joined(separator: " ") + "\n")
  }

  /// Returns when the directory has been deleted.
  func finish() async {
    end.continuation.finish()
    try? await task?.value
  }
}
