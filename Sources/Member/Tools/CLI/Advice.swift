import EtcdInternalClient
import EtcdTLS

// Explains why a member could not be reached, and what to do. The first line of an error is that of etcd 3.4, because
// scripts search for it. These lines follow it.

extension RPCFailure {
  /// The error, followed by the reason for each endpoint that could not be used.
  package var explained: String { description + causes }
  /// One line for each endpoint that could not be used, and the server's hint, each after a newline.
  package var causes: String {
    (unusable.map(\.advice) + (hint.map { [$0] } ?? [])).map { "\n  " + $0 }.joined()
  }
}

extension EndpointFailure {
  /// `127.0.0.1:2379: nobody listens there: … (dial tcp 127.0.0.1:2379: connect: connection refused)`.
  package var advice: String {
    let isWritten = cause == .wantsTLS && endpoint.hasPrefix("https:")
    // If an endpoint has no scheme, the scheme of the first endpoint applies to all.
    let what =
      isWritten ? "the server wants TLS there: write https:// in front of the first endpoint too" : remedy
    return "\(endpoint): \(what) (\(detail))"
  }

  /// The reason without the endpoint. With advice only where a person must change something: a member that is down says enough.
  package var explanation: String {
    switch cause {
    case .refused, .unreachable, .other: detail
    default: "\(remedy) (\(detail))"
    }
  }

  private var remedy: String {
    cause.advice
      + (cause == .tls(.notTLS) && usesTLSFiles ? ", without --cacert, --cert and --key, or --certs-dir" : "")
  }

  /// The reason, without the standard phrases of gRPC before it.
  private var detail: String {
    var text = Substring(reason)
    for start in [
      "connection error: desc = \"", "transport: ", "Error while dialing ", "authentication handshake failed: ",
    ] where text.hasPrefix(start) { text = text.dropFirst(start.count) }
    return String(text.hasSuffix("\"") ? text.dropLast() : text)
  }
}

extension EndpointFailure.Cause {
  fileprivate var advice: String {
    switch self {
    case .refused: "nobody listens there: start the member, or name another one with --endpoints"
    case .unreachable: "nobody answers there: check the address, and what lies between"
    case .unknownHost: "this host has no address: check its name, and DNS"
    case .malformed: "an endpoint is written HOST:PORT, with http:// or https:// in front"
    case .wantsTLS:
      "the server wants TLS there: write https:// in front, and name its CA with --cacert. "
        + "For a cluster with a join secret, give --certs-dir or --join-secret-file instead"
    case .unknownSecret:
      "give the join secret of that cluster with --join-secret-file, or use --certs-dir with files that were issued from it"
    case .notGRPC:
      "no member of etcd answers there: name a URL of --listen-client-urls. If it is waiting to join, `etcdctl cluster status` says why"
    case .notServing:
      "`etcdctl doctor` says why it is not ready, and so does `etcdctl cluster status` if it is waiting to join"
    case .silent:
      "the port is open, but nothing responds: a member serves only once it has a leader, so start the others too"
    case .hungUp: "the server hung up at once: it may be stopping, or a proxy that reaches no member"
    case .noLeader: "it knows no leader: start more of the members, or check how they reach each other"
    case .noPassword: "no password was given for this user, so nobody is signed in: add --password"
    case .tls(let cause): cause.advice
    case .other: "no connection came about"
    }
  }
}

extension TLSError.Cause {
  fileprivate var advice: String {
    switch self {
    case .unknownAuthority:
      "nobody who is trusted here has signed its certificate: name the CA that has with --cacert"
    case .expired: "its certificate has expired or is not valid yet: renew it, and compare the clocks"
    case .wrongHost: "its certificate is for other names: use one of them, or make one that names this address"
    case .certificateRequired: "the server wants a certificate of the client: give one with --cert and --key"
    case .certificateRefused:
      "the server does not accept the certificate of --cert: use one that the server's CA has signed; its log says why"
    case .notTLS: "the server speaks without TLS there: write http:// in front"
    case .other: "the TLS handshake failed"
    }
  }
}
