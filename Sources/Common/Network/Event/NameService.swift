import EtcdPlatform
import Glibc
import Synchronization

/// The address cache and the running look-ups of the process. Each `Resolver` connects one event loop to them.
final class NameService: Sendable {
  typealias LookUp = @Sendable (String, Resolver.SearchList) -> Resolver.Addresses

  /// The cache, and the look-up that fills it. Its addresses have port 0.
  final class Hosts: Sendable {
    let cache: Mutex<AddressCache> = Mutex(AddressCache())
    private let lookUp: LookUp

    init(_ lookUp: @escaping LookUp) { self.lookUp = lookUp }

    /// Blocks the caller, unless the cached result is fresh.
    func resolve(_ name: String) -> Resolver.Addresses {
      if let known = cache.withLock({ $0.freshResult(for: name, at: EventLoop.clock) }) { return known }
      let result = lookUp(name, cache.withLock { $0.searchList(for: name) })
      return cache.withLock { $0.store(result, for: name, at: EventLoop.clock) }
    }
  }

  private static let own: PerProcess<NameService> = PerProcess {
    NameService { localNetwork.value.addresses(of: $0, port: "0", searchList: $1) }
  }
  static var shared: NameService { own.value }

  let hosts: Hosts
  let forward: LookupThreads<String, Resolver.Addresses>
  /// Clients cause these look-ups, so they must not occupy the threads that outgoing connections need.
  let reverse: LookupThreads<SocketAddress, String?> = LookupThreads {
    localNetwork.value.name(of: $0)
  }

  init(_ lookUp: @escaping LookUp) {
    hosts = Hosts(lookUp)
    forward = LookupThreads { [hosts] in hosts.resolve($0) }
  }
}
