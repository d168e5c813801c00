/// Flags about TLS, and about whom the client ports serve.
extension MemberFlag {
  static let securityFlags: [MemberFlag] = [
    MemberFlag(
      "cert-file", .text(\.clientTLS.certificateFile), "", .security, file: .client("cert-file"),
      "Server certificate (PEM) for client connections. Reloaded for each TLS handshake.", .restricts),
    MemberFlag(
      "key-file", .text(\.clientTLS.keyFile), "", .security, file: .client("key-file"),
      "Private key (PEM) of --cert-file.", .restricts),
    MemberFlag(
      "client-cert-file", .text(\.clientTLS.outgoingCertificateFile), "", .security,
      file: .client("client-cert-file"),
      "Client certificate (PEM) that --proxy presents to members instead of --cert-file. Members do not use it. Since 3.5."
    ),
    MemberFlag(
      "client-key-file", .text(\.clientTLS.outgoingKeyFile), "", .security, file: .client("client-key-file"),
      "Private key (PEM) of --client-cert-file. Since 3.5."),
    MemberFlag(
      "client-cert-auth", .bool(\.clientTLS.requiresClientCertificate), "false", .security,
      file: .client("client-cert-auth"),
      "Require clients to present a certificate signed by a trusted CA.", .restricts),
    MemberFlag(
      "client-crl-file", .text(\.clientTLS.revocationFile), "", .security, file: .client("crl-file"),
      "Revocation lists for client certificates (PEM or DER), each applied to its issuer; reloaded when the file changes.",
      .restricts),
    MemberFlag(
      "client-cert-allowed-hostname", .list(\.clientTLS.allowedHostnames), "", .security,
      file: .client("allowed-hostname"),
      "Comma-separated host names. A client certificate must be valid for one of them.", .restricts),
    MemberFlag(
      "identity-proxies", .list(\.identityProxies), "", .security,
      "Comma-separated common names of proxy certificates that may act for certificate users and serve tenants. Requires --client-cert-auth. Not in Go etcd."
    ),
    MemberFlag(
      "identity-proxies-allow-root", .bool(\.identityProxiesMayBeRoot), "false", .security,
      "Let the proxies in --identity-proxies also act for users with the root role. Not in Go etcd."),
    MemberFlag(
      "trusted-ca-file", .text(\.clientTLS.trustedCAFile), "", .security, file: .client("trusted-ca-file"),
      "CA certificates (PEM) used to verify clients. Setting this flag makes client certificates mandatory. Reloaded when the file changes.",
      .restricts),
    MemberFlag(
      "auto-tls", .bool(\.clientTLS.isAutomatic), "false", .security, file: .client("auto-tls"),
      "Generate a self-signed certificate for client connections."),
    MemberFlag(
      "ca-file", .trustedCA(\.clientTLS), "", .deprecated, file: .client("ca-file"),
      support: .alias("--trusted-ca-file and --client-cert-auth"),
      "Equivalent to setting both --trusted-ca-file and --client-cert-auth.", .restricts),
    MemberFlag(
      "peer-cert-file", .text(\.peerTLS.certificateFile), "", .security, file: .peer("cert-file"),
      "Certificate (PEM) for incoming and outgoing peer connections.", .restricts),
    MemberFlag(
      "peer-key-file", .text(\.peerTLS.keyFile), "", .security, file: .peer("key-file"),
      "Private key (PEM) of --peer-cert-file.", .restricts),
    MemberFlag(
      "peer-client-cert-file", .text(\.peerTLS.outgoingCertificateFile), "", .security,
      file: .peer("client-cert-file"),
      "Certificate (PEM) for outgoing peer connections, used instead of --peer-cert-file. Since 3.5."),
    MemberFlag(
      "peer-client-key-file", .text(\.peerTLS.outgoingKeyFile), "", .security, file: .peer("client-key-file"),
      "Private key (PEM) of --peer-client-cert-file. Since 3.5."),
    MemberFlag(
      "peer-client-cert-auth", .bool(\.peerTLS.requiresClientCertificate), "false", .security,
      file: .peer("client-cert-auth"),
      "Require peers to present a certificate signed by a trusted CA.", .restricts),
    MemberFlag(
      "peer-trusted-ca-file", .text(\.peerTLS.trustedCAFile), "", .security, file: .peer("trusted-ca-file"),
      "CA certificates (PEM) used to verify peers. Reloaded when the file changes.", .restricts),
    MemberFlag(
      "peer-auto-tls", .bool(\.peerTLS.isAutomatic), "false", .security, file: .peer("auto-tls"),
      "Generate a self-signed certificate for peer connections."),
    MemberFlag(
      "peer-crl-file", .text(\.peerTLS.revocationFile), "", .security, file: .peer("crl-file"),
      "Revocation lists for member certificates (PEM or DER), each applied to its issuer; reloaded when the file changes.",
      .restricts),
    MemberFlag(
      "peer-cert-allowed-cn", .list(\.peerTLS.allowedCommonNames), "", .security, file: .peer("allowed-cn"),
      "Comma-separated common names. A peer certificate must have one of them.", [.restricts, .keepsSpaces]),
    MemberFlag(
      "peer-cert-allowed-hostname", .list(\.peerTLS.allowedHostnames), "", .security,
      file: .peer("allowed-hostname"),
      "Comma-separated host names. A peer certificate must be valid for one of them. Cannot be combined with --peer-cert-allowed-cn.",
      .restricts),
    MemberFlag(common[flag: "self-signed-cert-validity"], .security, "Since 3.5."),
    MemberFlag(
      "peer-ca-file", .trustedCA(\.peerTLS), "", .deprecated, file: .peer("ca-file"),
      support: .alias("--peer-trusted-ca-file and --peer-client-cert-auth"),
      "Equivalent to setting both --peer-trusted-ca-file and --peer-client-cert-auth.", .restricts),
    MemberFlag(common[flag: "cipher-suites"], .security),
    MemberFlag(common[flag: "tls-min-version"], .security, "Since 3.4.25."),
    MemberFlag(common[flag: "tls-max-version"], .security, "Since 3.4.25."),
    MemberFlag(common[flag: "cors"], .security),
    MemberFlag(common[flag: "host-whitelist"], .security),
  ]
}
