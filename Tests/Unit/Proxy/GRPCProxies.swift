import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdMemoryNetwork
import EtcdUpstream
import Testing

@testable import EtcdProxyServer

/// gRPC proxies as their command lines make them, with their members and clients on one event loop.
final class GRPCProxies {
  let loop = EventLoop()
  let network: MemoryNetwork
  private(set) var commands: [ProxyEngine] = []
  private var clients: [Client] = []
  private var flushes: [() -> Void] = []
  private var closes: [() -> Void] = []

  init() { network = MemoryNetwork(loop) }

  deinit {
    for client in clients { client.close() }
    for command in commands { command.close() }
    for close in closes { close() }
    loop.onTurnEnd = nil
  }

  /// Sends a server's output in each turn, and closes the server at the end.
  func serve(flush: @escaping () -> Void, close: @escaping () -> Void = {}) {
    flushes.append(flush)
    closes.append(close)
    loop.onTurnEnd = { [flushes] in for flush in flushes { flush() } }
  }

  /// Members at 10.0.0.1:2379 and so on.
  func members(_ count: Int) throws -> [FakeMember] {
    try (1...count).map { number in
      let member = try FakeMember(loop, "http://10.0.0.\(number):2379")
      serve(flush: member.flush, close: member.close)
      return member
    }
  }

  /// Starts a proxy, and returns a client of it.
  @discardableResult
  func start(
    at address: String = "10.0.0.9:2379", _ flags: [String], as name: [String] = ["grpc-proxy", "start"]
  ) throws -> Client {
    let words = name + ["--listen-addr", address] + flags
    let command = try ProxyEngine(loop, configuration(words), seed: 1, log: .silent)
    commands.append(command)
    serve(flush: loop.onTurnEnd ?? {})
    command.prepare { _ in command.start() }
    clients.append(try Client(loop, ClientSettings(endpoints: [address])))
    return clients[clients.count - 1]
  }

  /// Turns the loop until the page of metrics of the proxy at 10.0.0.`host` has this line.
  func shows(_ line: String, at host: UInt8 = 9) -> Bool {
    run(loop) { reply(loop, from: .ip([10, 0, 0, host], port: 2379), "GET", "/metrics").contains(line + "\n") }
  }
}
