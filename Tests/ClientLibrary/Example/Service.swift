// A service that registers itself, follows its configuration, and elects a leader among its instances.
//
//   example NAME [ENDPOINT ...]
import EtcdClient
import Foundation

@main struct Service {
  struct Instance: Codable {
    var name: String
    var pid: Int32
  }

  static func main() async {
    let arguments = CommandLine.arguments.dropFirst()
    let name = arguments.first ?? "one"
    let endpoints = arguments.count > 1 ? Array(arguments.dropFirst()) : ["http://127.0.0.1:2379"]
    do {
      try await withEtcdClient(endpoints: .urls(endpoints)) { etcd in
        try await withThrowingDiscardingTaskGroup { group in
          group.addTask { try await followConfiguration(etcd.namespace("/example/config/")) }
          group.addTask { try await serve(etcd.namespace("/example/"), as: name) }
        }
      }
    } catch {
      say("stopped: \(error)")
      exit(1)
    }
  }

  static func followConfiguration(_ etcd: Etcd) async throws {
    try await etcd.withView(prefix: "") { view in
      for await settings in view.updates { say("mode: \(settings["mode"]?.value ?? "default")") }
    }
  }

  /// Registers again whenever an outage has ended the session.
  static func serve(_ etcd: Etcd, as name: String) async throws {
    while true {
      do {
        try await etcd.withSession(ttl: .seconds(5)) { session in
          try await session.put("instances/\(name)", json: Instance(name: name, pid: getpid()))
          say("registered")
          try await session.withLeadership(of: "leader", value: name) { _ in try await lead(etcd) }
        }
      } catch let error as EtcdError
        where [.sessionExpired, .lockLost, .leaseNotFound, .outcomeUnknown, .unavailable, .unreachable]
        .contains(error.code)
      {
        say("registering again: \(error)")
        try await Task.sleep(for: .seconds(1))
      }
    }
  }

  static func lead(_ etcd: Etcd) async throws {
    try await etcd.withView(prefix: "instances/") { view in
      for await instances in view.updates {
        say(
          "leading: "
            + (try instances.sorted.map { try $0.decode(as: Instance.self).name }).joined(separator: ", "))
      }
    }
  }

  /// Unlike `print`, this is not buffered when the output is a pipe.
  static func say(_ line: String) { FileHandle.standardOutput.write(Data((line + "\n").utf8)) }
}
