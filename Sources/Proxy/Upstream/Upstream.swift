// Upstream: the members of a proxy, and the one way to them. `UpstreamMembers` knows which there are and keeps a `ConnectionPool` for each.
// A `MemberRoute` takes one request to a member, whether a client sent it or the proxy itself.
//
// Plain values decide (`Director`, `EndpointPreference`, `DiscoveredEndpoints`), classes carry it out. It knows nothing of a proxy's
// clients, and never sends a request again that a member may have executed, unless it only reads.

/// Why a proxy cannot start, or cannot reach an endpoint.
package struct ProxyFailure: Error, Equatable, CustomStringConvertible {
  package let description: String
  package init(_ description: String) { self.description = description }
}
