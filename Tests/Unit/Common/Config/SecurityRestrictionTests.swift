import EtcdBase
import Testing

@testable import EtcdConfig

private let https: String =
  "--listen-client-urls=https://127.0.0.1:1 --advertise-client-urls=https://127.0.0.1:1"
private let pair: String = "--cert-file=c --key-file=k"
private let peers: String = "--listen-peer-urls=https://127.0.0.1:2 --peer-cert-file=c --peer-key-file=k"
private let front: String = "proxy --endpoints=m:1 --cert=c --key=k"
private let registry: String = "--discovery-token=t --discovery-endpoints"
private let secureFile: String = """
  listen-client-urls: https://127.0.0.1:1
  advertise-client-urls: https://127.0.0.1:1
  client-transport-security:
    cert-file: c
    key-file: k

  """

/// What is printed instead of a start; nil if there is one. Words in capitals are variables.
private func refusal(_ line: String, file: String? = nil) -> String? {
  let words: [String] = line.split(separator: " ").map(String.init)
  let arguments: [String] = words.filter { !$0.hasPrefix("ETCD_") } + (file == nil ? [] : ["--config-file=f"])
  let variables: [String] = words.filter { $0.hasPrefix("ETCD_") }
  let results: [String?] = [arguments, arguments + ["--check-config"]].map {
    guard case .exit(_, _, let errors) = outcome($0, environment: variables, file: file) else { return nil }
    return errors.split(separator: "\n").last.map(String.init)
  }
  #expect(results[0] == results[1], "--check-config must agree with a start")
  return results[0]
}

@Suite struct SecurityRestrictionTests {
  @Test(arguments: [
    (pair, "--cert-file, --key-file cannot apply"), ("--auto-tls", "Write https://"),
    ("--witness \(pair)", "cannot apply"), ("--peer-auto-tls", "--listen-peer-urls"),
    (
      "\(pair) --listen-metrics-urls=https://127.0.0.1:3 --trusted-ca-file=a --client-cert-auth", "cannot apply"
    ),
    ("\(https) \(pair) --client-cert-auth", "system's CAs"),
    ("\(https) \(pair) --client-cert-allowed-hostname=h", "Set --trusted-ca-file"),
    ("\(https) \(pair) --client-crl-file=r", "would check nothing"),
    ("\(peers) --peer-client-cert-auth", "Set --peer-trusted-ca-file"),
    ("\(peers) --peer-cert-allowed-cn=n", "would check nothing"),
    ("\(https) \(pair) ETCD_TRUSTED_CA=a", "Set ETCD_TRUSTED_CA_FILE"),
    ("\(https) \(pair) ETCD_CLIENT_CERT_AUHT=true", "Set ETCD_CLIENT_CERT_AUTH"),
    ("--auth-token=simple,priv-key=k", "only to the type jwt"),
    ("--auth-token=jwt,sign-method=HS256,priv-key=k,tll=1m", "did you mean ttl"),
    ("--auth-token=jwt,sign-method=HS256,priv-key=k --auth-token-ttl=60", "ttl=1m0s"),
    ("--discovery=https://d/t --discovery-cacert=a", "SSL_CERT_FILE"),
    ("\(registry)=http://d:1 --discovery-cacert=a", "cannot apply"),
    ("\(registry)=d:1 --discovery-password=p", "together"),
    ("--proxy=on \(pair) --trusted-ca-file=a --client-cert-auth", "--client-cert-auth cannot apply"),
    ("--proxy=on ETCD_PROXY_TRUSTED_CA_FILE=a", "would be ignored"),
    ("proxy --endpoints=http://m:1 --cacert=a", "cannot apply"),
    ("proxy --endpoints=m:1 --peer-trusted-ca-file=a", "Use --cacert"),
    ("proxy --join=http://m:1 --peer-trusted-ca-file=a", "cannot apply"),
    ("proxy --endpoints=m:1 \(pair) --client-cert-auth", "system's CAs"),
    ("proxy --endpoints=m:1 \(pair) ETCD_TRUSTED_CA_FILE=a", "Use --trusted-ca-file"),
    ("proxy --endpoints=m:1 \(pair) ETCD_PROXY_TRUSTED_CA=a", "ETCD_PROXY_TRUSTED_CA_FILE"),
    ("proxy --endpoints=m:1 --mirror-user=u:p", "only to --mirror"),
    ("grpc-proxy start --client-crl-file=r", "cannot apply"),
    ("grpc-proxy start --endpoints=http://m:1 --cacert=a", "cannot apply"),
    ("grpc-proxy start \(pair) ETCD_TRUSTED_CA_FILE=a", "reads no variables"),
    ("gateway start --trusted-ca-file=a", "never a client"),
    ("gateway start --discovery-srv=d --insecure-discovery --trusted-ca-file=a", "Remove one"),
    ("\(front) --listen-addr=0.0.0.0:2", "write it as http://0.0.0.0:2"),
    ("\(front) --listen-addr=127.a.example:2", "anyone who reaches"),
    ("\(front) --listen-addr=:2 \(pair)", "write it as https://0.0.0.0:2"),
  ])
  func `a setting that cannot apply stops the start`(line: String, reason: String) {
    #expect(refusal(line)?.contains(reason) == true, "\(refusal(line) ?? "it starts")")
  }

  @Test(arguments: [
    // kubeadm
    "\(https) \(pair) --client-cert-auth=true --trusted-ca-file=a \(peers) --peer-client-cert-auth=true "
      + "--peer-trusted-ca-file=a --listen-metrics-urls=http://127.0.0.1:3",
    "\(https) --listen-client-urls=https://127.0.0.1:1,http://127.0.0.1:3 \(pair) --trusted-ca-file=a",
    "\(pair) --listen-metrics-urls=https://127.0.0.1:3", "\(https) \(pair) --ca-file=a",
    "--peer-cert-file=c --peer-key-file=k --initial-cluster=default=http://localhost:2380,b=https://b:1",
    "ETCD_DB_FILE=d ETCD_CERT_DIR=d ETCD_CACERT=a ETCD_PROXY_CERT_FILE=c ETCD_CLIENT_CERT_AUTH=false",
    "ETCD_DISCOVERY_PORT=tcp://10.0.0.1:2379 ETCD_CLIENT_CERT_PATH=c",
    "--proxy=on \(pair) --trusted-ca-file=a", "--proxy=on --peer-cert-file=c --peer-key-file=k",
    "proxy --endpoints=m:1 ETCD_NAME=member ETCD_TRUSTED_CA_FILE=a", front,
    "\(front) --listen-addr=127.0.0.2:2,[::1]:2,unix://s:0,http://0.0.0.0:3 --metrics-addr=0.0.0.0:4",
    "\(front) --listen-addr=:2 \(pair) --trusted-ca-file=a", "\(front) --listen-addr=https://0.0.0.0:2 \(pair)",
    "\(front) --listen-addr=:2 --tcp", "grpc-proxy start --listen-addr=0.0.0.0:2 --cert=c --key=k",
    "gateway start --discovery-srv=d --trusted-ca-file=a ETCD_CERT_FILE=c",
  ])
  func `a setting that is no weaker than what was asked for is allowed`(line: String) {
    #expect(refusal(line) == nil)
  }

  @Test(arguments: [
    ("--trusted-ca-file=a", ""), ("--ca-file=a", ""), ("ETCD_CLIENT_CERT_AUTH=1", ""),
    ("--trusted-ca-file=a", "  trusted-ca-file: other"), ("--backup-encryption-key-file=k", ""),
    ("--auth-token=jwt,sign-method=HS256,priv-key=k", ""), ("--tls-min-version=TLS1.3", ""),
    ("", "trusted-ca-file: a"), ("", "client-cert-auth: true"), ("", "peer-cert-file: c"),
    ("", "  trusted_ca_file: a"), ("", "  trusted-ca: a"), ("", "  cacert: a"), ("", "  allowed-cn: [n]"),
    ("", "  trusted-ca-file: a\n  client-crl-file: r"), ("", "  cipher-suites: [TLS_RSA_WITH_AES_128_CBC_SHA]"),
    ("", "peer-transport-securty: {auto-tls: true}"),
    ("", "peer-transport-security: {peer-client-cert-auth: true}"),
    ("", "client-transport-security.trusted-ca-file: a"), ("", "backup-encryption-keyfile: k"),
    ("", "  trusted-ca-file: a\nclient-transport-security: {cert-file: c, key-file: k}"),
  ])
  func `a setting beside a file or at the wrong place in it stops the start`(line: String, keys: String) {
    #expect(refusal(line, file: secureFile + keys) != nil)
  }

  @Test(arguments: [
    ("--trusted-ca-file=a --client-cert-auth --cert-file=other", "  trusted-ca-file: a"),
    ("ETCD_CLIENT_CERT_AUTH=false --name=n", "client-cert-auth: false\ntrusted-ca-file:\nauth-token-ttl: 10m"),
    ("", "  ca-file: a\n  allowed-hostname: [b, a]\n  client-cert-file: c\n  client-key-file: k"),
  ])
  func `such a setting is allowed if it is in effect anyway`(line: String, keys: String) {
    #expect(refusal(line, file: secureFile + keys) == nil)
  }

  @Test(arguments: [
    "grpc-proxy start --listen-addr=0.0.0.0:2 --cert=c --key=k",
    "grpc-proxy start --listen-addr=0.0.0.0:2 --cert=c --key=k \(pair)",
    "--proxy=on --listen-client-urls=http://0.0.0.0:2 --initial-cluster=m=https://m:1 \(pair)",
    "--proxy=on --initial-cluster=m=http://m:1 --peer-cert-file=c --peer-key-file=k",
  ])
  func `the file that a proxy of Go converts to starts`(line: String) throws {
    let file: String = try ending(line.split(separator: " ").map(String.init) + ["--print-config"]).output
    #expect(refusal("proxy", file: file) == nil, "\(file)")
  }
}
