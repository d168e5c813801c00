import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdTransport
import Glibc

/// `watch` and `exec-watch`: each change is one long poll. The next poll starts after its index.
enum V2Watch {
  @Sendable static func run(_ run: V2Invocation) throws(V2Failure) {
    let isRecursive = run.flags.bool("recursive")
    let isForever = run.flags.bool("forever")
    try watch(run, try run.key(), isRecursive: isRecursive) { response throws(V2Failure) in
      if response.node.isDirectory { return true }
      if isRecursive { Output.line("[\(response.action)] \(response.node.key)") }
      response.show(as: run.format)
      Output.flush()
      return isForever
    }
  }

  @Sendable static func runCommands(_ run: V2Invocation) throws(V2Failure) {
    let words = run.arguments
    guard words.count >= 2 else { throw .badArguments("key and command to exec required") }
    // If there are flags, the parser has moved them and removed `--`. Then the key is the last word.
    let isSeparated = words.dropFirst().contains("--")
    let key = isSeparated ? words[0] : words[words.count - 1]
    let command = isSeparated ? Array(words.dropFirst(2)) : Array(words.dropLast())
    guard !command.isEmpty else { throw .badArguments("key and command to exec required") }
    // Do not wait for the commands: several may run at a time.
    Supervisor.actAsInit(on: run.loop)
    try watch(run, key, isRecursive: run.flags.bool("recursive")) { response throws(V2Failure) in
      guard !response.node.isDirectory else {
        Output.errorLine("Ignored dir \(response.node.key) change")
        return true
      }
      let variables: [String: String] = [
        "ETCD_WATCH_ACTION": "\(response.action)",
        "ETCD_WATCH_MODIFIED_INDEX": "\(response.node.modifiedIndex)",
        "ETCD_WATCH_KEY": "\(response.node.key)", "ETCD_WATCH_VALUE": "\(response.node.value)",
      ]
      do throws(Failure) {
        _ = try Supervisor(
          command: command, [.keepsDescriptors, .keepsCredentials], input: .shared(STDIN_FILENO),
          variables: variables.mapValues { $0.bytes }, on: run.loop)
      } catch {
        throw V2Failure(code: .badArguments, text: error.text)
      }
      return true
    }
  }

  /// - Parameter handle: called with each change. Returns false to stop.
  private static func watch(
    _ run: V2Invocation, _ key: Argument, isRecursive: Bool, _ handle: (V2Response) throws(V2Failure) -> Bool
  ) throws(V2Failure) {
    let client = try run.client()
    let interrupt = SignalWatch(run.loop, SIGINT) {
      Output.flush()
      exit(0)
    }
    defer { withExtendedLifetime(interrupt) {} }
    let after = UInt64(bitPattern: run.flags.integer("after-index"))
    var index = after > 0 ? after + 1 : 0
    while true {
      let query = V2Client.Query(
        method: "GET", path: V2Keys.path(key),
        parameters: [("recursive", "\(isRecursive)"), ("wait", "true"), ("waitIndex", "\(index)")], isWait: true
      )
      let response: V2Response
      do throws(V2Fault) {
        let reply = try client.perform(query)
        // The server may end a long poll without an event. Send it again.
        if reply.status == 200, reply.body.isEmpty { continue }
        response = try V2Response(reply)
      } catch { throw .error(.serverError, error) }
      index = response.node.modifiedIndex + 1
      guard try handle(response) else { return }
    }
  }
}
