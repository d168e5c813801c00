import EtcdHTTP

extension Exchange {
  /// The request has passed a proxy, so the connection's certificate is not that of its client.
  package var isForwarded: Bool {
    headers.contains("via") || headers.contains("x-forwarded-for") || headers.contains("forwarded")
      || headers.contains("grpcgateway-accept") || headers.claimedUser != nil
  }

  /// The console sets this field. A page of another origin cannot, even with `--cors`, because no preflight reply allows it.
  package var asksForCertificateUser: Bool { headers.contains("x-etcd-use-certificate") }

  /// The common name of the connection's certificate, provided that its holder has made the request.
  ///
  /// A proxy presents its own certificate for every client, and a browser presents the user's for every web page, not always with an
  /// `Origin` header. For gRPC, as etcd 3.4: auth/store.go, AuthInfoFromTLS.
  package var certificateHolder: String? {
    guard let name = connection?.certificateName else { return nil }
    if isGRPC { return headers.contains("grpcgateway-accept") ? nil : name }
    return isForwarded || AccessControl.isBrowser(self) && !asksForCertificateUser ? nil : name
  }
}
