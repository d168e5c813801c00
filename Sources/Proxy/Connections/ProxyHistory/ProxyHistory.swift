// ProxyHistory: which history a proxy serves. `ClusterIdentity` is what an endpoint reports, and `HistoryChoice` decides between endpoints
// that disagree.
//
// The module is pure, so that the proxies, the TCP gateway and the simulator share it. It may import only Base.
