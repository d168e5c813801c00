// Upstream: how all three proxies find, judge and reach members. `EndpointSource` says which endpoints there are, `UpstreamMembers` probes
// them and keeps a `ConnectionPool` for each, and a `MemberRoute` takes one request to a member, whether a client sent it or the proxy itself.
//
// Plain values decide (`EndpointTable`, `MemberListSchedule`, `JoinScope`), and classes carry it out. The module knows nothing of a proxy's
// clients, and never sends a request again that a member may have executed, unless it only reads.

/// Why a proxy cannot start, or cannot reach an endpoint.
package struct ProxyFailure: Error, Equatable, CustomStringConvertible {
  package let description: String
  package init(_ description: String) { self.description = description }
}
