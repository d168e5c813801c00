// Services: serves clients from a key space, over gRPC, JSON and the v2 API.
//
// `CallDispatcher` finds the service of each call. `KVService` and `WatchService` serve keys from a `Store` and a `WatchHub`,
// `V2Keys` from a `V2Store`.
// Everything else they need comes through the interfaces in `Interfaces`: a member implements them over its replica, a proxy
// over a copy of the key space.
//
// The module knows neither members nor Raft, and no tokens or passwords. It opens no sockets and uses no threads.
