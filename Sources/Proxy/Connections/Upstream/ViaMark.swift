import EtcdBase
import EtcdHTTP
import EtcdTLS

/// Detects requests that come back to the proxy that sent them. That happens when a member advertises the proxy's address, perhaps by
/// another name or through a load balancer.
///
/// The proxy adds a field `Via` (RFC 9110, 7.6.3) to each request, with a name that no other process has. `BrowserHosts` relies on
/// the form of that name.
package struct ViaMark: Sendable {
  package static let refusal =
    "the request came back to this proxy: an endpoint leads here in place of a member "
    + "(a member's --advertise-client-urls must be its own, and proxies must not name each other)"

  private let name: Bytes
  private let value: String

  package init(_ name: String = "etcd-" + hex(secureRandomBytes(8))) {
    self.name = name.bytes
    value = "1.1 " + name
  }

  package func add(to headers: inout HeaderList) { headers.add("via", value) }

  /// A request with these headers has passed this proxy before, or a reply says so of its request.
  package func isIn(_ headers: HeaderList) -> Bool {
    var from = 0
    while let index = headers.index(of: "via", from: from) {
      if headers.withValue(at: index, isIn(value:)) { return true }
      from = index + 1
    }
    return false
  }

  /// Other proxies may have joined several fields into one.
  private func isIn(value: ByteSpan) -> Bool {
    guard value.count >= name.count else { return false }
    return (0...value.count - name.count).contains { value.extracting($0...).starts(with: name) }
  }
}
