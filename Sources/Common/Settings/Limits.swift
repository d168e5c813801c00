import EtcdBase

extension Limits {
  /// Discovery services and DNS discovery.
  package enum Discovery {
    /// Members of a discovered cluster. Seven are advised. A larger size is a typing error, for which 3.4 would wait
    /// forever.
    package static var members: Int { 64 }
  }

  /// How all three proxies find, probe and leave their endpoints.
  package enum Upstream {
    /// With `--join`, the member list is read this often, and after each failure or change in DNS.
    package static var joinRefreshInterval: TimeSpan { .seconds(15) }
  }
}

extension Limits.Server {
  /// Threads for connections, whatever is wanted. Machines with more processors have other work for them too.
  static var threads: Int { 64 }
}
