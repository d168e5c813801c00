// Proxy: the HTTP proxy and the gRPC proxy, which serve clients in place of the members.
//
// - `Engine/` is the proxy: the way of each request through the parts in the next three folders.
// - `Forwarder/` takes a client's request to a member and the reply back.
// - `GRPCProxy/` lets clients share watches, leases and replies, and is the command line `etcd grpc-proxy start`.
// - `MirrorHost/` answers from a copy of the keys.
// - `HTTPProxy/` is the command line `etcd --proxy on|readonly`.
//
// *Downstream* are the clients, *upstream* the members. Plain values decide (`ReadOnlyRules`, `RangeCache`, `WatchTable`, `LeasingTable`),
// classes carry it out. Every request reaches its member by a `MemberRoute` of `Upstream`.
