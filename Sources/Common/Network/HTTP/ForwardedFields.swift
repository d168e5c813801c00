import EtcdBase

/// Selects the header fields that a proxy forwards: all but those that concern one connection only.
///
/// As etcd 3.4: proxy/httpproxy/reverse.go and Go's net/http, with one difference: fields that `Connection` names are dropped too
/// (RFC 9110, 7.6.1).
package enum ForwardedFields {
  /// Writes the request fields for the next hop to `out`, replacing its content. Adds `client` to `X-Forwarded-For` unless it is
  /// empty. Leaves out `Host`, which `Request.authority` carries, and `Expect`, which the proxy has handled.
  package static func request(
    _ headers: HeaderList, client: String, keepsTE: Bool = false, into out: inout HeaderList
  ) {
    copy(headers, into: &out) { name in
      switch name.count {
      case 2: keepsTE || !name.equals("te")
      case 4: !name.equals("host")
      // The proxy has checked the origin. Members cannot: browsers know them by the proxy's name.
      case 6: !name.equals("expect") && !name.equals("origin")
      // The proxy does not forward a request's trailers.
      case 7: !name.equals("trailer")
      case 15: !name.equals("x-forwarded-for")
      default: true
      }
    }
    addClients(headers, client, to: &out)
  }

  /// Joins the addresses that earlier proxies noted and the client's into one field.
  package static func addClients(_ headers: HeaderList, _ client: String, to out: inout HeaderList) {
    var isFirst = true
    var from = 0
    while let index = headers.index(of: "x-forwarded-for", from: from) {
      headers.withValue(at: index) { addClient($0, isFirst: isFirst, to: &out) }
      isFirst = false
      from = index + 1
    }
    guard !client.isEmpty else { return }
    client.withSpan { addClient($0, isFirst: isFirst, to: &out) }
  }

  private static func addClient(_ address: ByteSpan, isFirst: Bool, to out: inout HeaderList) {
    if isFirst { return out.add(name: ("x-forwarded-for" as StaticString).raw, value: address) }
    out.extendLast((", " as StaticString).raw)
    out.extendLast(address)
  }

  /// Writes the reply fields for the client to `out`, replacing its content. Drops `Access-Control-*`: the proxy applies its own
  /// CORS rules.
  package static func reply(_ headers: HeaderList, into out: inout HeaderList) {
    copy(headers, into: &out) { name in
      switch name.count {
      case 2: !name.equals("te")
      case 27: !name.equals("access-control-allow-origin")
      case 28: !name.equals("access-control-allow-headers") && !name.equals("access-control-allow-methods")
      default: true
      }
    }
  }

  private static func copy(
    _ headers: HeaderList, into out: inout HeaderList, _ wants: (ByteSpan) -> Bool
  ) {
    let named = headers.contains("connection") ? namedByConnection(headers) : []
    out.removeAll()
    out.append(headers) { name in
      !isHopByHop(name) && wants(name) && (named.isEmpty || !named.contains(String(utf8: name)))
    }
  }

  private static func namedByConnection(_ headers: HeaderList) -> Set<String> {
    var named: Set<String> = []
    HTTP1Syntax.eachToken(of: "connection", in: headers) { token in
      if HTTP1Syntax.equalsIgnoringCase(token, "close") || HTTP1Syntax.equalsIgnoringCase(token, "keep-alive") {
        return
      }
      named.insert(String(utf8: Bytes(token).map { $0 &- 0x41 < 26 ? $0 | 0x20 : $0 }))
    }
    // `Connection` must not remove these: the request would mean something else to the next hop.
    named.remove("host")
    named.remove("content-length")
    return named
  }

  private static func isHopByHop(_ name: ByteSpan) -> Bool {
    switch name.count {
    case 7: name.equals("upgrade")
    case 8: name.equals("trailers")
    case 10: name.equals("connection") || name.equals("keep-alive")
    case 17: name.equals("transfer-encoding")
    case 18: name.equals("proxy-authenticate")
    case 19: name.equals("proxy-authorization")
    default: false
    }
  }
}
