import EtcdBase

extension Limits {
  /// Requests through libcurl, to discovery services and object stores.
  enum Fetch {
    /// Time to connect. As etcd 3.4: v2discovery/discovery.go, newDiscovery.
    static var connectTimeout: TimeSpan { .seconds(30) }
    /// Redirects that one request follows. As etcd 3.4: client/client.go, DefaultCheckRedirect.
    static var redirects: Int { 10 }
  }
}
