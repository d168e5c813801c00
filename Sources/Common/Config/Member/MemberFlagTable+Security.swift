/// Flags about TLS, and about whom the client ports serve.
extension MemberFlag {
  static let securityFlags: [MemberFlag] = [
    MemberFlag(
      "cert-file", .text(\.clientTLS.certificateFile), "", .security, file: .client("cert-file"),
      "Certificate (PEM) shown to clients; read anew for every handshake."),
    MemberFlag(
      "key-file", .text(\.clientTLS.keyFile), "", .security, file: .client("key-file"),
      "Private key (PEM) of --cert-file."),
    MemberFlag(
      "client-cert-file", .text(\.clientTLS.outgoingCertificateFile), "", .security,
      file: .client("client-cert-file"),
      "Certificate (PEM) that --proxy shows to members instead of --cert-file. A member itself opens no such connection. Since 3.5."
    ),
    MemberFlag(
      "client-key-file", .text(\.clientTLS.outgoingKeyFile), "", .security, file: .client("client-key-file"),
      "Private key (PEM) of --client-cert-file. Since 3.5."),
    MemberFlag(
      "client-cert-auth", .bool(\.clientTLS.requiresClientCertificate), "false", .security,
      file: .client("client-cert-auth"),
      "Serve only clients that show a certificate of the trusted CA."),
    MemberFlag(
      "client-crl-file", .text(\.clientTLS.revocationFile), "", .security, file: .client("crl-file"),
      "Revocation lists for client certificates (PEM or DER), each applied to its issuer; reloaded when the file changes."
    ),
    MemberFlag(
      "client-cert-allowed-hostname", .list(\.clientTLS.allowedHostnames), "", .security,
      file: .client("allowed-hostname"),
      "Names, separated by commas, of which a client's certificate must carry one."),
    MemberFlag(
      "trusted-ca-file", .text(\.clientTLS.trustedCAFile), "", .security, file: .client("trusted-ca-file"),
      "CA certificates (PEM) that vouch for clients; setting it already asks clients for certificates. Reloaded when the file changes."
    ),
    MemberFlag(
      "auto-tls", .bool(\.clientTLS.isAutomatic), "false", .security, file: .client("auto-tls"),
      "Show clients a certificate made and signed by the member itself."),
    MemberFlag(
      "ca-file", .trustedCA(\.clientTLS), "", .deprecated, file: .client("ca-file"),
      support: .alias("--trusted-ca-file and --client-cert-auth"),
      "Old name: means --trusted-ca-file and --client-cert-auth together."),
    MemberFlag(
      "peer-cert-file", .text(\.peerTLS.certificateFile), "", .security, file: .peer("cert-file"),
      "Certificate (PEM) shown to other members, as server and as client."),
    MemberFlag(
      "peer-key-file", .text(\.peerTLS.keyFile), "", .security, file: .peer("key-file"),
      "Private key (PEM) of --peer-cert-file."),
    MemberFlag(
      "peer-client-cert-file", .text(\.peerTLS.outgoingCertificateFile), "", .security,
      file: .peer("client-cert-file"),
      "Certificate (PEM) shown to members that this one calls, instead of --peer-cert-file. Since 3.5."),
    MemberFlag(
      "peer-client-key-file", .text(\.peerTLS.outgoingKeyFile), "", .security, file: .peer("client-key-file"),
      "Private key (PEM) of --peer-client-cert-file. Since 3.5."),
    MemberFlag(
      "peer-client-cert-auth", .bool(\.peerTLS.requiresClientCertificate), "false", .security,
      file: .peer("client-cert-auth"),
      "Hear only members that show a certificate of the trusted CA."),
    MemberFlag(
      "peer-trusted-ca-file", .text(\.peerTLS.trustedCAFile), "", .security, file: .peer("trusted-ca-file"),
      "CA certificates (PEM) that vouch for other members. Reloaded when the file changes."),
    MemberFlag(
      "peer-auto-tls", .bool(\.peerTLS.isAutomatic), "false", .security, file: .peer("auto-tls"),
      "Encrypt between members with self-made certificates."),
    MemberFlag(
      "peer-crl-file", .text(\.peerTLS.revocationFile), "", .security, file: .peer("crl-file"),
      "Revocation lists for member certificates (PEM or DER), each applied to its issuer; reloaded when the file changes."
    ),
    MemberFlag(
      "peer-cert-allowed-cn", .list(\.peerTLS.allowedCommonNames), "", .security, file: .peer("allowed-cn"),
      "Common names, separated by commas, of which a member's certificate must carry one."),
    MemberFlag(
      "peer-cert-allowed-hostname", .list(\.peerTLS.allowedHostnames), "", .security,
      file: .peer("allowed-hostname"),
      "Names, separated by commas, of which a member's certificate must carry one; not together with --peer-cert-allowed-cn."
    ),
    MemberFlag(
      "self-signed-cert-validity", .uint(\.selfSignedYears), "1", .security,
      "Years that a certificate of --auto-tls or --peer-auto-tls is valid. Since 3.5."),
    MemberFlag(
      "peer-ca-file", .trustedCA(\.peerTLS), "", .deprecated, file: .peer("ca-file"),
      support: .alias("--peer-trusted-ca-file and --peer-client-cert-auth"),
      "Old name: means --peer-trusted-ca-file and --peer-client-cert-auth together."),
    MemberFlag(
      "cipher-suites", .list(\.cipherSuites), "", .security,
      "Cipher suites for TLS up to 1.2, by their IANA names, separated by commas, best first; "
        + "empty leaves the choice to the TLS library."),
    MemberFlag(
      "tls-min-version", .choice(\.tlsMinVersion, ["TLS1.2", "TLS1.3"]), "TLS1.2", .security,
      "Oldest version of TLS that is spoken: 'TLS1.2' or 'TLS1.3'. Since 3.4.25."),
    MemberFlag(
      "tls-max-version", .choice(\.tlsMaxVersion, ["", "TLS1.2", "TLS1.3"]), "", .security,
      "Newest version of TLS that is spoken; empty sets no bound. Since 3.4.25."),
    MemberFlag(
      "cors", .origins(\.corsOrigins), "", .security,
      "Origins of web pages that may call the HTTP API, separated by commas; '*' allows all, empty none but its own."
    ),
    MemberFlag(
      "host-whitelist", .uniqueList(\.hostWhitelist, goType: "string"), "*", .security,
      "Host names under which unencrypted HTTP may be called, separated by commas; empty or '*' allows all."),
  ]
}
