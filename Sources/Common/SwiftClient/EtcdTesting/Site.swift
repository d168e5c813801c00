import Foundation

/// What the processes of one cluster share.
struct Site: Sendable {
  let executable: String
  let directory: String
  let ports: Ports = Ports()
  let janitor: Janitor

  init(executable name: String) throws {
    let folders = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
    let candidates = name.contains("/") ? [name] : folders.map { "\($0)/\(name)" }
    guard let path = candidates.first(where: FileManager.default.isExecutableFile) else {
      throw EtcdClusterError(
        description:
          "the program \"\(name)\" was not found. Install etcd on the PATH, or pass its path as `executable`")
    }
    // The processes run in the temporary directory.
    executable = URL(fileURLWithPath: path).path
    directory =
      FileManager.default.temporaryDirectory.appendingPathComponent("etcd-test-\(UUID().uuidString)").path
    janitor = Janitor(directory: directory)
  }
}

/// Polls until `check` returns a value. The limit is generous, because test machines stall.
func poll<Value>(_ failure: @autoclosure () -> String, _ check: () async throws -> Value?) async throws -> Value
{
  let deadline = ContinuousClock.now + .seconds(60)
  while .now < deadline {
    if let value = try await check() { return value }
    try await Task.sleep(for: .milliseconds(10))
  }
  throw EtcdClusterError(description: "after 60 seconds, \(failure())")
}
