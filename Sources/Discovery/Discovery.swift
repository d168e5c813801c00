// Discovery: finds the first members of a cluster, or its endpoints, without a fixed list.
//
// There are three ways: a token at a discovery service, given by URL; a token in v3 keys of another cluster; and SRV
// records in DNS. `DiscoveryProtocol`, `Registrations`, `DNSResponse` and `SRVPlan` decide: they are values without sockets
// or clocks. `CurlFetch`, `RegistryClient`, `DNSResolver` and `HostResolver` do the input and output through libcurl, our own
// client and glibc. They block, so never call them on an event loop's thread. `EndpointLookup` runs them on a thread for a proxy.
//
// The module writes no files and starts no member or proxy.
