import NIOCore
import NIOPosix

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// Asks the system's name servers for SRV records. Neither Foundation nor SwiftNIO can, and the C resolvers differ between platforms.
struct SRVLookup: Sendable {
  private let name: String
  private let query: SRVQuery
  private let servers: [SocketAddress]

  init(name: String, nameServer: String?) throws(EtcdError) {
    guard let query = SRVQuery(name: name) else {
      throw EtcdError(.invalidArgument, "\"\(name)\" is not a valid DNS name")
    }
    self.name = name
    self.query = query
    servers = (nameServer.map { [$0] } ?? Self.systemServers).compactMap(Self.address)
    guard servers.isEmpty else { return }
    throw nameServer.map { EtcdError(.invalidArgument, "the name server \"\($0)\" is not an IP address") }
      ?? EtcdError(.unreachable, "/etc/resolv.conf lists no name server")
  }

  private static var systemServers: [String] {
    let text = (try? String(contentsOfFile: "/etc/resolv.conf", encoding: .utf8)) ?? ""
    return text.split(separator: "\n").compactMap { (line: Substring) -> String? in
      let words: [Substring] = line.split { $0.isWhitespace }
      return words.count > 1 && words[0] == "nameserver" ? String(words[1]) : nil
    }
  }

  private static func address(_ text: String) -> SocketAddress? {
    switch Endpoint.address(text[...], defaultPort: 53) {
    case .ipv4(let host, let port), .ipv6(let host, let port): try? SocketAddress(ipAddress: host, port: port)
    default: try? SocketAddress(ipAddress: text, port: 53)
    }
  }

  /// Asks each server up to twice, because a datagram may be lost.
  func run(timeout: Duration) async throws -> [SRVRecord] {
    let deadline = ContinuousClock.Instant.after(timeout)
    var reason = "timed out"
    for server in servers + servers where .now < deadline {
      let limit = min(.now + ClientLimits.dnsTimeout, deadline)
      do {
        return try await supervise(
          { try await ask(server, until: limit) },
          by: {
            try await delay(until: limit)
            throw EtcdError(.unreachable, "timed out")
          })
      } catch {
        try Task.checkCancellation()
        reason = "\(server): \((error as? EtcdError)?.message ?? "\(error)")"
      }
    }
    throw EtcdError(.unreachable, "the SRV records of \(name) could not be looked up: \(reason)")
  }

  private func ask(_ server: SocketAddress, until limit: ContinuousClock.Instant) async throws -> [SRVRecord] {
    var reply = try await askOverUDP(server)
    if reply == .truncated { reply = try await askOverTCP(server, until: limit) }
    switch reply {
    case .records(let records): return records
    case .failure(let code): throw EtcdError(.unreachable, "the name server replied with error code \(code)")
    case .truncated, nil: throw EtcdError(.unreachable, "the name server sent no valid reply")
    }
  }

  private func askOverUDP(_ server: SocketAddress) async throws -> SRVQuery.Reply? {
    typealias Datagram = AddressedEnvelope<ByteBuffer>
    let channel = try await DatagramBootstrap(group: ClientThread.watches.loop).connect(to: server) { channel in
      channel.eventLoop.makeCompletedFuture {
        try NIOAsyncChannel<Datagram, Datagram>(wrappingChannelSynchronously: channel)
      }
    }
    return try await channel.executeThenClose { inbound, outbound in
      try await outbound.write(Datagram(remoteAddress: server, data: query.message))
      for try await datagram in inbound {
        if let reply = query.parse(datagram.data) { return reply }
      }
      return nil
    }
  }

  private func askOverTCP(_ server: SocketAddress, until limit: ContinuousClock.Instant) async throws
    -> SRVQuery.Reply?
  {
    let bootstrap = ClientBootstrap(group: ClientThread.watches.loop).connectTimeout(
      TimeAmount(limit - .now))
    let channel = try await bootstrap.connect(to: server) { channel in
      channel.eventLoop.makeCompletedFuture {
        try NIOAsyncChannel<ByteBuffer, ByteBuffer>(wrappingChannelSynchronously: channel)
      }
    }
    return try await channel.executeThenClose { inbound, outbound in
      try await outbound.write(contentsOf: [
        ByteBuffer(integer: UInt16(query.message.readableBytes)), query.message,
      ])
      var received = ByteBuffer()
      for try await part in inbound {
        received.writeImmutableBuffer(part)
        if let message = received.getLengthPrefixedSlice(at: 0, as: UInt16.self) { return query.parse(message) }
      }
      return nil
    }
  }
}
