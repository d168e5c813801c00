import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Synchronization

/// Gives the transport of one connection the single address that the `AddressBook` has chosen, and remembers it.
final class SingleAddressResolver: NameResolverFactory, Sendable {
  private struct Results: AsyncSequence, AsyncIteratorProtocol, Sendable {
    let resolver: SingleAddressResolver
    let target: ResolvableTargets.DNS

    func makeAsyncIterator() -> Results { self }

    func next() async throws -> NameResolutionResult? {
      let address = try await resolver.book.address(
        of: resolver.endpoint, host: target.host, port: target.port ?? 0)
      resolver.address.withLock { $0 = address }
      return NameResolutionResult(endpoints: [.init(addresses: [address])], serviceConfig: nil)
    }
  }

  private let endpoint: Endpoint
  private let book: AddressBook
  private let address: Mutex<SocketAddress?> = Mutex(nil)

  init(_ endpoint: Endpoint, book: AddressBook) {
    self.endpoint = endpoint
    self.book = book
  }

  var location: Location { Location(endpoint: endpoint, address: address.withLock { $0 }) }

  func resolver(for target: ResolvableTargets.DNS) -> NameResolver {
    var resolver = NameResolvers.DNS().resolver(for: target)
    resolver.names = RPCAsyncSequence(wrapping: Results(resolver: self, target: target))
    return resolver
  }
}
