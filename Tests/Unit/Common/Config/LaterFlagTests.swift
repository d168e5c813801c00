import EtcdBase
import Testing

@testable import EtcdConfig

/// Flags of etcd 3.5 and 3.6.
@Suite struct LaterFlagTests {
  /// The command of the static pod that `kubeadm` writes, for 3.5 and for 3.6.
  @Test(arguments: [
    ["--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s"],
    ["--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"],
  ])
  func `the command line that kubeadm writes for etcd starts as it is`(versioned: [String]) throws {
    let words =
      [
        "--advertise-client-urls=https://192.168.1.10:2379", "--cert-file=/etc/kubernetes/pki/etcd/server.crt",
        "--client-cert-auth=true", "--data-dir=/var/lib/etcd",
        "--initial-advertise-peer-urls=https://192.168.1.10:2380",
        "--initial-cluster=node1=https://192.168.1.10:2380", "--key-file=/etc/kubernetes/pki/etcd/server.key",
        "--listen-client-urls=https://127.0.0.1:2379,https://192.168.1.10:2379",
        "--listen-metrics-urls=http://127.0.0.1:2381", "--listen-peer-urls=https://192.168.1.10:2380",
        "--name=node1", "--peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt", "--peer-client-cert-auth=true",
        "--peer-key-file=/etc/kubernetes/pki/etcd/peer.key",
        "--peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt", "--snapshot-count=10000",
        "--trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt",
      ] + versioned
    let read = try settings(words)
    #expect(read.initialCorruptCheck)
    #expect(read.watchProgressInterval == .seconds(5))
    #expect(read.snapshotCount == 10_000)
    #expect(try notes(words).allSatisfy { !$0.contains("ignor") && !$0.contains("has no effect") })
  }

  /// As etcd 3.6.14: etcdmain/help.go. `Tests/Conformance/operations/flags.py` compares with the program itself for 3.5.
  @Test(arguments: [
    "memory-mlock=false", "feature-gates=", "discovery-token=", "discovery-endpoints=",
    "discovery-dial-timeout=2s",
    "discovery-request-timeout=5s", "discovery-keepalive-time=2s", "discovery-keepalive-timeout=6s",
    "discovery-insecure-transport=true", "discovery-insecure-skip-tls-verify=false", "discovery-cert=",
    "discovery-key=", "discovery-cacert=", "discovery-user=", "discovery-password=", "log-format=json",
    "warning-unary-request-duration=300ms", "enable-distributed-tracing=false",
    "distributed-tracing-address=localhost:4317", "distributed-tracing-service-name=etcd",
    "distributed-tracing-instance-id=", "distributed-tracing-sampling-rate=0", "corrupt-check-time=0s",
    "compact-hash-check-time=1m", "peer-skip-client-san-verification=false",
    "watch-progress-notify-interval=10m",
    "warning-apply-duration=100ms", "bootstrap-defrag-threshold-megabytes=0", "max-learners=1",
    "downgrade-check-time=5s", "snapshot-catchup-entries=5000",
  ])
  func `flags that are new in 3.6 have its defaults`(flag text: String) throws {
    let parts = text.split(separator: "=", omittingEmptySubsequences: false).map(String.init)
    let flag = try #require(MemberFlag.named(parts[0]))
    var read = Settings.defaults
    try flag.flag.set(parts[1], on: &read)
    #expect(flag.flag.text(of: read) == flag.flag.text(of: .defaults))
  }

  @Test(arguments: MemberFlag.all)
  func `a flag that lost its prefix works by both names, everywhere`(flag: MemberFlag) throws {
    guard let name = flag.nameSince36 else { return }
    if case .unsupported = flag.support { return }
    let text: String
    switch flag.flag.kind {
    case .bool: text = "true"
    case .duration: text = "7s"
    case .text: text = "map"
    default: text = "7"
    }
    let byName = try settings(["--\(name)=\(text)"])
    #expect(flag.flag.text(of: byName) == text)
    #expect(byName.origin(of: flag.name) == .flag)
    let variable = variableName("ETCD", flag: name)
    #expect(flag.flag.text(of: try settings([], environment: ["\(variable)=\(text)"])) == text)
    #expect(try ending(["--\(flag.name)=\(text)"], environment: ["\(variable)=\(text)"]).code == 1)
    if flag.file == .top {
      let value = text == "7s" ? "7000000000" : text
      #expect(flag.flag.text(of: try settings(["--config-file=f"], file: "\(name): \(value)")) == text)
    }
  }

  @Test func `of two names in variables or a file, the one of 3.6 counts`() throws {
    let environment = ["ETCD_CORRUPT_CHECK_TIME=2s", "ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=1s"]
    #expect(try settings([], environment: environment).corruptCheckTime == .seconds(2))
    let file = "corrupt-check-time: 2000000000\nexperimental-corrupt-check-time: 1000000000\n"
    #expect(try settings(["--config-file=f"], file: file).corruptCheckTime == .seconds(2))
  }

  @Test func `ports for HTTP alone are other ports than those for gRPC, and need a member`() throws {
    let words = ["--listen-client-http-urls=http://127.0.0.1:2382"]
    #expect(try settings(words).listenClientHTTPURLs.map(\.authority) == ["127.0.0.1:2382"])
    #expect(try ending(words + ["--proxy=on"]).errors.contains("cannot be used with --proxy"))
    let shared = [
      "--listen-client-urls=http://127.0.0.1:2382", "--advertise-client-urls=http://127.0.0.1:2382",
    ]
    #expect(try ending(words + shared).errors.contains("on the same url http://127.0.0.1:2382"))
  }

  @Test func `a log format selects the logger that has it`() throws {
    #expect(try settings(["--log-format=console"]).logging.format == .zap)
    #expect(try settings(["--log-format=json", "--logger=capnslog"]).logging.format == .capnslog)
    let end = try ending(["--log-format=console", "--logger=capnslog"])
    #expect(end.errors.contains("--log-format=console needs --logger=zap"))
  }

  @Test func `a feature gate switches the setting that it stands for`() throws {
    let read = try settings(["--feature-gates", "LeaseCheckpoint=true, LeaseCheckpointPersist=1"])
    #expect(read.leaseCheckpoint && read.leaseCheckpointPersist && !read.initialCorruptCheck)
    #expect(read.origin(of: "experimental-enable-lease-checkpoint") == .derived("--feature-gates"))
    #expect(read.featureGates.text == "LeaseCheckpoint=true,LeaseCheckpointPersist=true")
    #expect(try settings([], environment: ["ETCD_FEATURE_GATES=InitialCorruptCheck=true"]).initialCorruptCheck)
    let file = "feature-gates: InitialCorruptCheck=true"
    #expect(try settings(["--config-file=f"], file: file).initialCorruptCheck)
    _ = try settings(["--feature-gates=AllAlpha=false,CompactHashCheck=false,AllBeta=true"])
  }

  @Test(arguments: [
    ("Nosuch=true", "unrecognized feature gate: Nosuch"),
    ("InitialCorruptCheck", "missing bool value for InitialCorruptCheck"),
    (
      "InitialCorruptCheck=yes",
      "invalid value of InitialCorruptCheck=yes, err: strconv.ParseBool: parsing \"yes\": invalid syntax"
    ),
    (
      "TxnModeWriteWithSharedBuffer=false",
      "feature gate TxnModeWriteWithSharedBuffer cannot be false: the member does not have it"
    ),
    (
      "AllBeta=false",
      "feature gate TxnModeWriteWithSharedBuffer cannot be false: the member does not have it"
    ),
  ])
  func `a feature gate that is unknown, malformed or not there is refused by name`(text: String, reason: String)
    throws
  {
    let end = try ending(["--feature-gates=\(text)"])
    #expect(end.code == 2)
    #expect(end.errors.hasPrefix("invalid value \(goQuoted(text)) for flag -feature-gates: \(reason)\nUsage:"))
  }

  @Test func `a gate makes the member call others from the address that it advertises`() throws {
    let urls = "http://localhost:1,http://127.0.0.1:2,http://10.0.0.7:2380,http://h:3"
    let words = ["--initial-advertise-peer-urls=\(urls)"]
    #expect(try settings(words).peerSource == nil)
    #expect(try settings(words + ["--feature-gates=SetMemberLocalAddr=true"]).peerSource == "10.0.0.7")
  }

  @Test func `a gate and its flag exclude each other`() throws {
    let end = try ending(["--feature-gates=InitialCorruptCheck=true", "--initial-corrupt-check"])
    #expect(end.code == 1)
    #expect(end.errors.contains("cannot specify both flags: --experimental-initial-corrupt-check="))
  }

  @Test func `old log files are rotated by lumberjack's settings, and mistakes in them are named`() throws {
    let words = ["--log-outputs=/var/log/etcd.log", "--enable-log-rotation"]
    let read = try settings(words)
    #expect(read.logging.format == .zap)
    #expect(read.logging.rotation?.maxBytes == 100 << 20)
    let json = #"{"maxsize":1,"maxage":2,"maxbackups":3,"localtime":true,"compress":true}"#
    let all = try #require(try settings(words + ["--log-rotation-config-json=\(json)"]).logging.rotation)
    #expect(all.maxBytes == 1 << 20 && all.maxAge == .seconds(172_800) && all.maxBackups == 3)
    #expect(all.usesLocalTime && all.compresses)
    for (json, reason) in [
      ("{", "improperly formatted log rotation config: unexpected end of JSON input"),
      (
        #"{"maxsize":"1"}"#,
        "invalid log rotation config: json: cannot unmarshal string into Go struct field logRotationConfig.maxsize of type int"
      ),
      (#"{"maxsize":-1}"#, "maxsize must be a number from 0 to 1000000"),
      (#"{"size":1}"#, "unknown key \"size\""),
    ] {
      let end = try ending(words + ["--log-rotation-config-json=\(json)"])
      #expect(end.errors.contains(reason), "\(end.errors)")
    }
    let single = "--log-outputs requires a single file path when --log-rotate-config-json is defined"
    #expect(try ending(["--enable-log-rotation"]).errors.contains(single))
    #expect(try ending(["--enable-log-rotation", "--log-outputs=a,b"]).errors.contains(single))
  }

  @Test func `a later stage of v2's deprecation switches the v2 API off, and excludes --enable-v2`() throws {
    #expect(try settings([]).enableV2)
    let read = try settings(["--v2-deprecation=write-only"])
    #expect(!read.enableV2 && read.v2Stage.refusesKeys)
    #expect(try !settings(["--v2-deprecation=write-only-skip-check"]).v2Stage.refusesKeys)
    let end = try ending(["--v2-deprecation=gone", "--enable-v2"])
    #expect(end.errors.contains("--enable-v2 and --v2-deprecation=gone are mutually exclusive"))
    #expect(try ending(["--v2-deprecation=soon"]).code == 2)
  }

  @Test func `links to other members may be silent for five seconds at least`() throws {
    let words = ["--raft-read-timeout=1s", "--raft-write-timeout=20s"]
    let read = try settings(words)
    #expect(read.peerReadTimeout == .seconds(5) && read.peerWriteTimeout == .seconds(20))
    #expect(try notes(words).contains("raft-read-timeout increased to minimum value: 5s"))
  }

  @Test func `a certificate for outgoing connections needs its key`() throws {
    for side in ["client", "peer-client"] {
      let end = try ending(["--\(side)-cert-file=a.pem"])
      #expect(end.code == 1)
      #expect(
        end.errors.contains(
          "ClientKeyFile and ClientCertFile must both be present or both absent: key: , cert: a.pem"))
    }
  }

  @Test func `several names may be allowed, in flags and in a file, where 3.4 has a text and 3.5 a list`()
    throws
  {
    let secure: [String] = ["--listen-peer-urls=https://localhost:2380", "--peer-trusted-ca-file=a"]
    #expect(try settings(secure + ["--peer-cert-allowed-cn=a,b"]).peerTLS.allowedCommonNames == ["a", "b"])
    for value in ["a,b", "[a, b]"] {
      let file =
        "listen-peer-urls: https://localhost:2380\npeer-transport-security:\n  trusted-ca-file: a\n  allowed-cn: \(value)\n  allowed-hostname:\n"
      #expect(try settings(["--config-file=f"], file: file).peerTLS.allowedCommonNames == ["a", "b"])
    }
  }

  // MARK: A token in another cluster

  private let registry = ["--discovery-token=t", "--discovery-endpoints=http://b:2379,http://a:2379"]

  @Test func `a token in another cluster replaces --initial-cluster`() throws {
    let read = try settings(registry)
    #expect(read.initialCluster.isEmpty && read.discovery.usesToken)
    #expect(read.discovery.registry.endpoints == ["http://b:2379", "http://a:2379"])
    #expect(read.discovery.registry.requestTimeout == .seconds(5) && read.discovery.registry.isInsecure)
  }

  @Test func `the settings of a token stand in the file as in 3.6`() throws {
    let file = """
      discovery-config:
        token: t
        client:
          endpoints: [https://a:2379]
          dial-timeout: 1000000000
          secure: {cacert: ca.pem, insecure-transport: false}
          auth: {username: u, password: p}
          other: 1
      socket-options:
        reuse-port: true
      """
    let read = try settings(["--config-file=f"], file: file)
    #expect(read.discovery.registry.token == "t" && read.discovery.registry.endpoints == ["https://a:2379"])
    #expect(read.discovery.registry.dialTimeout == .seconds(1) && !read.discovery.registry.isInsecure)
    #expect(
      read.discovery.registry.trustedCAFile == "ca.pem" && read.discovery.registry.user == "u"
        && read.discovery.registry.password == "p")
    #expect(read.reusesPort && read.initialCluster.isEmpty)
    #expect(try notes(["--config-file=f"], file: file).contains { $0.contains("\"client.other\"") })
  }

  @Test(arguments: [
    (["--discovery-token=t"], "both --discovery-token and --discovery-endpoints must be set"),
    (["--discovery-endpoints=http://a:1"], "both --discovery-token and --discovery-endpoints must be set"),
    (["--discovery-token=t", "--discovery-endpoints=http://a:1,"], "must not contain empty endpoints"),
    (["--discovery-token=a/../b", "--discovery-endpoints=http://a:1"], "cannot be used"),
    (
      ["--discovery-token=t", "--discovery-proxy=p"],
      "both v2 discovery settings (discovery, discovery-proxy)"
    ),
    (
      ["--discovery-token=t", "--discovery-endpoints=http://a:1", "--initial-cluster=a=http://a:1"],
      "\"discovery-endpoints\" or \"discovery-srv\""
    ),
  ])
  func `settings of a token that contradict each other are refused`(words: [String], reason: String) throws {
    let end = try ending(words)
    #expect(end.code == 1)
    #expect(end.errors.contains(reason), "\(end.errors)")
  }
}
