// EtcdServiceLifecycle: lets a `ServiceGroup` own the client and its views.
//
// It is a product of its own, so that applications without swift-service-lifecycle do not link it.
public import EtcdClient
public import ServiceLifecycle

extension Etcd: Service {
  /// Waits for the graceful shutdown or the cancellation of the service group, and then closes the client.
  ///
  /// List the client before the services that use it. A group stops its services in reverse order, so they can still revoke their leases.
  public func run() async throws {
    try? await gracefulShutdown()
    await close()
  }
}

/// A service that keeps a view current until the graceful shutdown of its group.
public struct EtcdViewService: Service {
  private let view: Etcd.View

  /// Creates a service for a view that is not running yet.
  public init(_ view: Etcd.View) { self.view = view }

  /// Follows the cluster. An error that the view cannot recover from fails the service.
  public func run() async throws {
    do { try await cancelWhenGracefulShutdown { try await view.run() } } catch is CancellationError {}
  }
}
