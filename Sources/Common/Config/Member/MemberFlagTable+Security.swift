/// Flags about TLS, and about whom the client ports serve.
extension MemberFlag {
  static let securityFlags: [MemberFlag] = [
    MemberFlag(
      "cert-file", .text(\.clientTLS.certificateFile), "", .security, file: .client("cert-file"),
      "Server certificate (PEM) for client connections. Reloaded for each TLS handshake."),
    MemberFlag(
      "key-file", .text(\.clientTLS.keyFile), "", .security, file: .client("key-file"),
      "Private key (PEM) of --cert-file."),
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
      "Require clients to present a certificate signed by a trusted CA."),
    MemberFlag(
      "client-crl-file", .text(\.clientTLS.revocationFile), "", .security, file: .client("crl-file"),
      "Revocation lists for client certificates (PEM or DER), each applied to its issuer; reloaded when the file changes."
    ),
    MemberFlag(
      "client-cert-allowed-hostname", .list(\.clientTLS.allowedHostnames), "", .security,
      file: .client("allowed-hostname"),
      "Comma-separated host names. A client certificate must be valid for one of them."),
    MemberFlag(
      "identity-proxies", .list(\.identityProxies), "", .security,
      "Comma-separated common names of proxy certificates that may act for certificate users and serve tenants. Requires --client-cert-auth. Not in Go etcd."
    ),
    MemberFlag(
      "identity-proxies-allow-root", .bool(\.identityProxiesMayBeRoot), "false", .security,
      "Let the proxies in --identity-proxies also act for users with the root role. Not in Go etcd."),
    MemberFlag(
      "trusted-ca-file", .text(\.clientTLS.trustedCAFile), "", .security, file: .client("trusted-ca-file"),
      "CA certificates (PEM) used to verify clients. Setting this flag makes client certificates mandatory. Reloaded when the file changes."
    ),
    MemberFlag(
      "auto-tls", .bool(\.clientTLS.isAutomatic), "false", .security, file: .client("auto-tls"),
      "Generate a self-signed certificate for client connections."),
    MemberFlag(
      "ca-file", .trustedCA(\.clientTLS), "", .deprecated, file: .client("ca-file"),
      support: .alias("--trusted-ca-file and --client-cert-auth"),
      "Equivalent to setting both --trusted-ca-file and --client-cert-auth."),
    MemberFlag(
      "peer-cert-file", .text(\.peerTLS.certificateFile), "", .security, file: .peer("cert-file"),
      "Certificate (PEM) for incoming and outgoing peer connections."),
    MemberFlag(
      "peer-key-file", .text(\.peerTLS.keyFile), "", .security, file: .peer("key-file"),
      "Private key (PEM) of --peer-cert-file."),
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
      "Require peers to present a certificate signed by a trusted CA."),
    MemberFlag(
      "peer-trusted-ca-file", .text(\.peerTLS.trustedCAFile), "", .security, file: .peer("trusted-ca-file"),
      "CA certificates (PEM) used to verify peers. Reloaded when the file changes."),
    MemberFlag(
      "peer-auto-tls", .bool(\.peerTLS.isAutomatic), "false", .security, file: .peer("auto-tls"),
      "Generate a self-signed certificate for peer connections."),
    MemberFlag(
      "peer-crl-file", .text(\.peerTLS.revocationFile), "", .security, file: .peer("crl-file"),
      "Revocation lists for member certificates (PEM or DER), each applied to its issuer; reloaded when the file changes."
    ),
    MemberFlag(
      "peer-cert-allowed-cn", .list(\.peerTLS.allowedCommonNames), "", .security, file: .peer("allowed-cn"),
      "Comma-separated common names. A peer certificate must have one of them."),
    MemberFlag(
      "peer-cert-allowed-hostname", .list(\.peerTLS.allowedHostnames), "", .security,
      file: .peer("allowed-hostname"),
      "Comma-separated host names. A peer certificate must be valid for one of them. Cannot be combined with --peer-cert-allowed-cn."
    ),
    MemberFlag(
      "self-signed-cert-validity", .uint(\.selfSignedYears), "1", .security,
      "Validity, in years, of certificates generated by --auto-tls and --peer-auto-tls. Since 3.5."),
    MemberFlag(
      "peer-ca-file", .trustedCA(\.peerTLS), "", .deprecated, file: .peer("ca-file"),
      support: .alias("--peer-trusted-ca-file and --peer-client-cert-auth"),
      "Equivalent to setting both --peer-trusted-ca-file and --peer-client-cert-auth."),
    MemberFlag(
      "cipher-suites", .list(\.cipherSuites), "", .security,
      "Comma-separated IANA names of TLS 1.2 cipher suites, in order of preference. If empty, the TLS library's defaults apply."
    ),
    MemberFlag(
      "tls-min-version", .choice(\.tlsMinVersion, ["TLS1.2", "TLS1.3"]), "TLS1.2", .security,
      "Minimum TLS version: 'TLS1.2' or 'TLS1.3'. Since 3.4.25."),
    MemberFlag(
      "tls-max-version", .choice(\.tlsMaxVersion, ["", "TLS1.2", "TLS1.3"]), "", .security,
      "Maximum TLS version. Empty means no limit. Since 3.4.25."),
    MemberFlag(
      "cors", .origins(\.corsOrigins), "", .security,
      "Comma-separated origins allowed to make cross-origin (CORS) requests. '*' allows any origin; empty allows same-origin requests only."
    ),
    MemberFlag(
      "host-whitelist", .uniqueList(\.hostWhitelist, goType: "string"), "*", .security,
      "Comma-separated host names accepted in the Host header of unencrypted HTTP requests. Empty or '*' allows all."
    ),
  ]
}
