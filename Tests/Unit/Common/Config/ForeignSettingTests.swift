import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct ForeignSettingTests {
  private func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }

  /// The union of etcd 3.4 to 3.7: etcdmain/gateway.go, etcdmain/grpc_proxy.go.
  @Test func `Go's commands have exactly Go's flags, and two that start nothing`() {
    let both: String =
      "listen-addr endpoints discovery-srv discovery-srv-name insecure-discovery trusted-ca-file check-config print-config "
    let grpc: String =
      "advertise-client-url auto-tls cacert cert cert-file client-crl-file data-dir debug dial-keepalive-time "
      + "dial-keepalive-timeout enable-pprof endpoints-auto-sync-interval experimental-enable-grpc-logging "
      + "experimental-leasing-prefix experimental-serializable-ordering grpc-keepalive-interval grpc-keepalive-min-time "
      + "grpc-keepalive-timeout insecure-skip-tls-verify key key-file listen-cipher-suites max-concurrent-streams "
      + "max-recv-bytes max-send-bytes metrics-addr namespace permit-without-stream resolver-prefix resolver-ttl "
      + "self-signed-cert-validity tls-max-version tls-min-version"
    #expect(ProxyCommand.gateway.flags.map(\.name).sorted() == words(both + "retry-delay").sorted())
    #expect(ProxyCommand.grpcProxy.flags.map(\.name).sorted() == words(both + grpc).sorted())
    #expect(MemberFlag.all.count { $0.group == .proxy } == 6)
  }

  @Test(arguments: [
    ("--proxy=on --proxy-namespace=n", 2, "--namespace"), ("--proxy-share=false", 2, "--share"),
    ("--proxy=on --mirror all", 2, "--mirror"), ("--config-file=f --proxy-drain-delay=1s", 2, "--drain-delay"),
    ("grpc-proxy start --readonly", 1, "--readonly"), ("grpc-proxy start --config-file=f", 1, "--config-file"),
    ("gateway start --join=p", 1, "--tcp --join"), ("gateway start --readonly", 1, "--readonly"),
  ])
  func `a flag stops the start, and the last line names the flag to use`(line: String, code: Int32, use: String)
    throws
  {
    let end = try ending(words(line))
    #expect(end.code == code && end.errors.hasSuffix("Use `etcd proxy \(use)`\n"), "\(end.errors)")
  }

  @Test(arguments: ProxyFlag.extras.map(\.name), ["proxy: on", "name: member"])
  func `a key stops a proxy and a member`(name: String, role: String) throws {
    let end = try ending(["--config-file=f"], file: "\(role)\nproxy-\(name): 'true'")
    #expect(end.code == 1 && end.errors.contains("Use `etcd proxy --\(name)`"), "\(end.errors)")
  }

  @Test func `keys with their defaults cause only warnings, and do not lift a restriction`() throws {
    let file: String = """
      proxy: readonly
      proxy-drain-timeout: 5000000000
      proxy-drain-delay: 0
      proxy-namespace:
      proxy-advertise-self: false
      proxy-mirror: []
      proxy-mirror-max-bytes: 8589934592
      proxy-stale: 'never'
      """
    #expect(try notes(["--config-file=f"], file: file).count { $0.contains("only `etcd proxy`") } == 7)
    #expect(try settings(["--config-file=f"], file: file).proxySettings.features.advertisesSelf)
  }

  @Test(arguments: [
    "--proxy=on", "--config-file=f", "--discovery=https://d/t",
    "--join=http://p:1 --join-secret-file=s --discovery-fallback=proxy",
  ])
  func `a variable stops whatever may become a proxy`(line: String) throws {
    let end = try ending(words(line), environment: ["ETCD_PROXY_NAMESPACE=n"], file: "proxy: on")
    #expect(end.code == 1 && end.errors.contains("Use `etcd proxy --namespace`"), "\(end.errors)")
  }

  @Test func `a member may share the environment of a proxy, and does not log its password`() throws {
    let lines: [String] = try notes([], environment: ["ETCD_PROXY_MIRROR_USER=u:hunter2"])
    #expect(lines.contains { $0.hasPrefix("ETCD_PROXY_MIRROR_USER is ignored") })
    #expect(!lines.contains { $0.contains("hunter2") })
  }
}
