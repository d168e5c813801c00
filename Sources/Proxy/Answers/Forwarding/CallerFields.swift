import EtcdBase
import EtcdHTTP

extension HeaderList {
  /// The call has a token, in any field that a member may read. Such a call shares no reply with others, since the member judges it by its
  /// user's rights. As etcd 3.4: auth/store.go, AuthInfoFromCtx.
  var namesCaller: Bool { (0..<count).contains { withName(at: $0, Self.isCallerField) } }

  /// The fields with the token.
  var callerFields: HeaderList {
    var found = HeaderList()
    for index in 0..<count where withName(at: index, Self.isCallerField) {
      withName(at: index) { name in withValue(at: index) { found.add(name: name, value: $0) } }
    }
    return found
  }

  static func isCallerField(_ name: ByteSpan) -> Bool {
    switch name.count {
    case 5: name.equals("token")
    case 9: name.equals("token-bin")
    case 13: name.equals("authorization")
    case 17: name.equals("authorization-bin")
    default: false
    }
  }
}

extension ProxyCall {
  /// The client's token or forwarded user, for calls that the proxy makes for the client.
  package var callerFields: HeaderList {
    var fields = exchange.headers.callerFields
    head.user?.addClaim(to: &fields)
    return fields
  }
}
