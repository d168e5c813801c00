import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct ProxyCommandTests {
  private func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }

  private func read(_ flags: String, _ variables: String = "", file: String? = nil) throws
    -> ProxyCommandLine
  {
    guard
      case .proxy(let settings) = outcome(words("proxy " + flags), environment: words(variables), file: file)
    else {
      throw try ending(words("proxy " + flags), environment: words(variables), file: file)
    }
    return settings
  }

  @Test func `flags override variables, which override the file`() throws {
    let read = try read(
      "--endpoints=flag:1",
      "ETCD_PROXY_CONFIG_FILE=f ETCD_PROXY_ENDPOINTS=variable:1 ETCD_PROXY_REFRESH_INTERVAL=1m",
      file: "endpoints: [file:1]\nrefresh-interval: 5s\nmax-request-bytes: 2MiB")
    #expect(
      read.given.endpoints == ["flag:1"] && read.given.timings.refreshInterval == .seconds(60)
        && read.given.maxRequestBytes == 2 << 20)
  }

  @Test func `the variables of a Kubernetes Service have no effect`() throws {
    let names = [
      "SERVICE_HOST", "SERVICE_PORT", "SERVICE_PORT_CLIENT", "PORT", "PORT_2379_TCP", "PORT_2379_TCP_ADDR",
      "READONLY_PORT",
    ]
    let read = try read("--endpoints=a:1", names.map { "ETCD_PROXY_\($0)=tcp://10.0.0.1:2379 " }.joined())
    #expect(read.warnings.isEmpty && read.origins.count == 1)
  }

  @Test(arguments: [
    ("--listen-client-urls=x", "", "", "--listen-addr?"), ("--retry-delay=1s", "", "", "--failure-wait?"),
    ("--proxy=readonly", "", "", "--readonly?"),
    ("", "ETCD_PROXY_READ_ONLY=true", "", "ETCD_PROXY_READONLY?"), ("", "", "proxy-mirror: all", "mirror?"),
    ("", "", "dial-timeout: 30", "missing unit"),
    ("--tcp --readonly", "", "", "cannot be used with --tcp"),
    ("--tcp", "ETCD_PROXY=readonly", "", "cannot be used with --tcp"),
    ("--join=p", "", "", "use only one"), ("--trusted-ca-file=a", "", "", "needs a port with TLS"),
    ("--readonly false", "", "", "unexpected argument"), ("--mirror=all --stale=x", "", "", "for --stale"),
  ])
  func `a mistake is refused with advice`(flags: String, variables: String, key: String, advice: String) throws
  {
    let end = try ending(
      words("proxy --config-file=f " + flags), environment: words(variables), file: "endpoints: a:1\n" + key)
    #expect(end.code != 0 && end.errors.contains(advice))
  }

  @Test(arguments: [
    ("All", "lowercase"), ("/a/,ALL", "lowercase"), ("/a/ /b/", "commas"), ("a/\tb/", "commas"),
  ])
  func `a mirror of nothing is refused, however it is configured`(value: String, advice: String) throws {
    let endings: [Ended] = try [
      ending(words("proxy --endpoints=a:1") + ["--mirror", value]),
      ending(words("proxy --endpoints=a:1"), environment: ["ETCD_PROXY_MIRROR=" + value]),
      ending(words("proxy --endpoints=a:1 --config-file=f"), file: "mirror: " + value),
    ]
    for end in endings { #expect(end.code != 0 && end.errors.contains(advice), "\(end.errors)") }
  }

  @Test(arguments: [
    ("/my app/", 1), ("/a/;/b/", 1), ("'all'", 1), ("true", 1), ("/a/*", 1), ("all", 0), ("/a/, /b/", 0),
    ("Allow/", 0),
  ])
  func `an unlikely prefix is mirrored with a warning`(value: String, count: Int) throws {
    guard case .proxy(let line) = outcome(["proxy", "--endpoints=a:1", "--mirror", value]) else {
      throw Started()
    }
    #expect(line.warnings.count { $0.contains("--mirror takes") } == count)
  }

  @Test func `the printed file gives back every character`() throws {
    let codes: [UInt32] =
      Array(1...0x100) + [0x2028, 0x2029, 0xd7ff, 0xe000, 0xfeff, 0xfffd, 0xfffe, 0xffff, 0x10ffff]
    let namespace: String = codes.compactMap(Unicode.Scalar.init).map { "a \($0) b" }.joined()
    let file: String = try ending(["proxy", "--endpoints=a:1", "--namespace", namespace, "--print-config"])
      .output
    #expect(try YAMLReader.read(file.bytes)["namespace"]?.string?.bytes == namespace.bytes)
  }

  @Test(arguments: [
    "proxy --discovery=https://u:hunter2@d/t --mirror=all --mirror-user=u:hunter2",
    "--proxy=on --discovery-token=t --discovery-endpoints=a:1 --discovery-user=u --discovery-password=hunter2",
  ])
  func `the printed file has no password`(line: String) throws {
    let end = try ending(words(line + " --print-config"))
    #expect(end.output.contains("contains a password") && !end.output.contains("hunter2"))
  }

  @Test(arguments: [
    ("--config-file=f", "ETCD_PROXY=readonly", ""), ("--config-file=f --proxy=readonly", "", ""),
    ("--config-file=f", "", "readonly: true"),
    ("--config-file=f", "", "namespace: n"),
    ("--config-file=f", "", "proxy_tenant_file: t"), ("--proxy=on", "ETCD_PROXY_READONLY=true", ""),
    ("grpc-proxy start", "ETCD_PROXY=readonly", ""), ("--proxy=on", "ETCD_TENANTS_FILE=t", ""),
    ("grpc-proxy start", "ETCD_PROXY_NAMESPACE=n ETCD_DISCOVERY_SRV=example.com", ""),
    ("grpc-proxy start", "ETCD_PROXY=readonly ETCD_DISCOVERY_SRV=example.com ETCD_PROXY_NAMESPACE=n", ""),
    ("gateway start", "ETCD_PROXY=on ETCD_DISCOVERY_SRV=example.com ETCD_READONLY=true", ""),
  ])
  func `an older command line never drops a restriction`(line: String, variables: String, key: String) throws {
    let end = try ending(words(line), environment: words(variables), file: "proxy: on\n" + key)
    #expect(end.code == 1 && end.errors.contains("would be ignored"))
  }

  @Test(arguments: ["gateway", "grpc-proxy"], ["ETCD_INITIAL_CLUSTER=a=http://a:2380", "ETCD_CONFIG_FILE=f"])
  func `an older command may share a readonly HTTP proxy's environment`(command: String, cluster: String) {
    let shared = ["ETCD_PROXY=readonly", cluster]
    let warnings: [String] =
      switch outcome([command, "start"], environment: shared) {
      case .proxy(let settings): settings.warnings
      default: []
      }
    #expect(warnings.contains { $0.hasPrefix("ETCD_PROXY=readonly restricts only the HTTP proxy") })
  }

  @Test(arguments: [
    "proxy --endpoints=a:1 --mirror --readonly", "proxy --endpoints=a:1 --namespace --share",
    "proxy --endpoints=a:1 --access-log -readonly",
    "grpc-proxy start --data-dir --namespace=n", "--name --proxy=readonly",
    "--proxy=on --name -proxy-tenants-file=t", "grpc-proxy start --namespace --threads=1",
    "--data-dir --client-cert-auth", "gateway start --discovery-srv-name --config-file=f",
  ])
  func `a flag without its value does not consume a restriction`(line: String) throws {
    let end = try ending(words(line))
    #expect(end.code != 0 && end.errors.contains("needs an argument"))
  }

  @Test(arguments: [
    ("--listen-addr=localhost:23790", 0), ("--listen-addr=0.0.0.0:23790", 1), ("--listen-addr=127.0.0.1:1", 1),
    ("--listen-addr=0.0.0.0:1 --advertise-client-url=p:1", 0), ("--listen-addr=0.0.0.0:1 --namespace=n", 0),
  ])
  func `the default advertised address gets a warning where it cannot be right`(flags: String, count: Int)
    throws
  {
    guard case .proxy(let line) = outcome(words("grpc-proxy start " + flags)) else { throw Started() }
    #expect(line.warnings.count == count)
  }

  @Test func `a value may look like a flag, but a restriction cannot hide behind two dashes`() throws {
    #expect(try read("--endpoints=a:1 --namespace=--readonly").proxyFeatures.namespace == "--readonly")
    #expect(try ending(words("grpc-proxy start -- --readonly")).errors.contains("would be ignored"))
  }

  @Test(arguments: ["mirror: /app/, /svc/", "mirror: [' /app/', /svc/ ]", "mirror: '\"/app/, /svc/\"'"])
  func `spaces around an item are not part of it`(key: String) throws {
    let line = try read("--config-file=f", file: "endpoints: a:1 , b:2\n" + key)
    #expect(
      line.proxyFeatures.mirror.prefixes == ["/app/", "/svc/"] && line.given.endpoints == ["a:1", "b:2"]
        && line.warnings.isEmpty)
  }

  @Test func `a prefix that looks like a pattern gets a warning`() throws {
    #expect(try read("--endpoints=a:1 --mirror=/app/*,/svc/").warnings.count == 1)
  }

  @Test func `an origin needs no port, and has no path`() throws {
    #expect(
      try read("--endpoints=a:1 --cors=https://a.example/,app://b").clientPorts.corsOrigins == [
        "app://b", "https://a.example",
      ])
    for origin in ["https://", "https://a.example/page", "https://*.example"] {
      #expect(try ending(["--cors", origin]).errors.contains("is not an origin"))
    }
  }

  @Test func `the variable of a member's file is not silently ignored`() throws {
    #expect(
      try ending(words("proxy --endpoints=a:1"), environment: ["ETCD_CONFIG_FILE=f"]).errors.contains(
        "ETCD_PROXY_CONFIG_FILE"))
  }

  @Test func `a proxy that relies on its saved peers gets them in the printed file`() throws {
    let end = try ending(words("--proxy=on --print-config"), file: #"{"PeerURLs":["http://a:1"]}"#)
    #expect(end.output.contains(#"initial-cluster: "peer1=http://a:1""#))
  }

  @Test func `a file may repeat a restriction, and override the unit's default`() throws {
    let unit = "ETCD_PROXY=readonly DEFAULT_ETCD_PROXY=readonly"
    #expect(
      try settings(["--config-file=f", "--proxy=readonly"], file: "proxy: readonly\nreadonly: true").proxy
        == "readonly")
    #expect(try settings(["--config-file=f"], environment: words(unit), file: "proxy: on").proxy == "on")
    #expect(try read("--endpoints=a:1", unit).proxyFeatures.isReadOnly)
    #expect(
      try !read("--config-file=f", unit, file: "endpoints: a:1\nreadonly: false").proxyFeatures.isReadOnly)
  }
}
