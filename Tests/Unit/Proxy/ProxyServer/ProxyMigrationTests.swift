import EtcdBase
import EtcdConfig
import EtcdTLS
import Foundation
import Testing

@testable import EtcdForwarding
@testable import EtcdPipeline
@testable import EtcdProxyServer
@testable import EtcdUpstream

@Suite struct ProxyMigrationTests {
  /// The shipped files, the three units, and then the flags that need a translation.
  static let lines = [
    "--config-file configs/proxy-readonly.yml", "proxy --config-file configs/tenants/proxy.yml",
    "proxy --endpoints a:1 --mirror a,b --failure-wait 5s",
    "--proxy=on --join=etcd:2380 --listen-client-urls=http://0.0.0.0:2379",
    "--proxy=readonly --join=etcd-peers:2380 --data-dir=/d",
    "--proxy=readonly --join=p:2380 --listen-client-urls=https://0.0.0.0:2379 --listen-metrics-urls=http://0.0.0.0:2381 --peer-cert-file=pc --peer-key-file=pk "
      + "--peer-trusted-ca-file=pa --cert-file=c --key-file=k --trusted-ca-file=a --enable-distributed-tracing",
    "--proxy=readonly --listen-client-urls=http://localhost:23791", "gateway start",
    "grpc-proxy start --listen-addr 127.0.0.1:23792 --advertise-client-url 127.0.0.1:23792",
    "--proxy=on --discovery=https://d/t --peer-trusted-ca-file=a --proxy-refresh-interval=9s --cors=http://a:1",
    "--proxy=on --discovery-srv=e.test --cert-file=c --key-file=k --proxy-failure-wait=5000",
    "grpc-proxy start --endpoints=http://a:1,b:2 --experimental-leasing-prefix=l --resolver-prefix=r --resolver-ttl=9",
    "grpc-proxy start --discovery-srv=e.test --cacert=a",
    "gateway start --retry-delay=0",
  ]

  private func behavior(_ made: ProxyConfiguration) -> [String] {
    let (source, upstream, pipeline) = (made.source, made.upstream, made.pipeline)
    var features = pipeline.features
    features.preference = ProxyFeatures().preference
    // The gRPC proxy hides the members whenever it has an address to advertise.
    features.advertisesSelf = features.advertisesSelf || !pipeline.advertised.address.isEmpty
    // Each command derives these from its own flags.
    var ports = made.ports
    ports.browserHosts = []
    let shared: [Any] = [
      source.digest, source.namesPeers, source.directory as Any, source.refreshInterval, made.listenURLs,
      made.metricsURLs, upstream.timings,
      upstream.dialTimeout, upstream.writeTimeout, upstream.keepalive, upstream.weights.sorted(by: <),
      upstream.passesTLSThrough,
      upstream.sendsProxyProtocol, upstream.endpointTLS, source.namesPeers ? upstream.peerTLS : TLSSettings(),
    ]
    let requests: [Any] = [
      features, ports, pipeline.forwardsPages, pipeline.mirrorDirectory as Any,
      pipeline.registration as Any, made.settings.clientTLS.requiresClientCertificate,
    ]
    return (shared + (upstream.passesTLSThrough ? [] : requests)).map { "\($0)" }
  }

  @Test(arguments: lines)
  func `the printed file configures the same proxy`(line: String) throws {
    let words = line.split(separator: " ").map(String.init)
    let root = URL(filePath: #filePath).appending(path: "../../../../..").standardized
    let file =
      try words.first { $0.hasPrefix("configs/") }.map {
        try String(contentsOf: root.appending(path: $0), encoding: .utf8)
      } ?? ""
    try compare(words, file: file)
  }

  /// Flags that differ only in their spelling have the same place. Nil: the command lacks it.
  private static let spellings: [(unified: String, http: String?, grpc: String?, gateway: String?)] = [
    ("--readonly", "--proxy=readonly", nil, nil), ("--namespace=n/", nil, "--namespace=n/", nil),
    ("--mirror=/a/, /b/", nil, nil, nil), ("--stale=1h", nil, nil, nil),
    ("--namespace-isolation", nil, nil, nil),
    ("--namespace-isolation=false", nil, nil, nil), ("--share", nil, nil, nil),
    ("--tenants-file=t", nil, nil, nil),
    ("--data-dir=/d", "--data-dir=/d", "--data-dir=/d", nil),
    ("--failure-wait=5s", "--proxy-failure-wait=5000", nil, "--retry-delay=5s"),
    ("--dial-timeout=0", "--proxy-dial-timeout=0", nil, nil),
    ("--refresh-interval=30s", "--proxy-refresh-interval=30000", "--endpoints-auto-sync-interval=30s", nil),
    ("--cacert=a", "--trusted-ca-file=a", "--cacert=a", "--trusted-ca-file=a"),
    ("--threads=3", "--threads=3", nil, nil), ("--nearest-first", nil, nil, nil),
    ("--cors=https://a", "--cors=https://a", nil, nil),
    ("--host-whitelist=a, b", "--host-whitelist=a, b", nil, nil), ("--tcp", nil, nil, nil),
    ("--metrics-addr=:9", "--listen-metrics-urls=http://0.0.0.0:9", "--metrics-addr=http://0.0.0.0:9", nil),
    ("--dial-keepalive-time=1m", nil, "--dial-keepalive-time=1m", nil),
    ("--forward-pages=false", nil, nil, nil),
    ("--leasing-prefix=l", nil, "--experimental-leasing-prefix=l", nil),
    ("--advertise-self", nil, "--advertise-client-url=", nil), ("--log-level=warn", "--debug", "--debug", nil),
  ]

  @Test(arguments: 0..<4)
  func `random command lines print a file for the same proxy`(command: Int) throws {
    var random = SeededRandom(seed: UInt64(command))
    var started = 0
    for _ in 0..<150 {
      let sources = [
        command < 2 ? "--join=p" : "--endpoints=a:1", "--discovery-srv=e.test",
        command == 1 ? "--initial-cluster=m=http://a:1" : "--endpoints=a:1,b:2",
      ]
      var words =
        [["proxy"], ["--proxy=on"], ["grpc-proxy", "start"], ["gateway", "start"]][command] + [
          sources[random.below(3)]
        ]
      for row in Self.spellings where random.below(6) == 0 {
        words += [[row.unified, row.http, row.grpc, row.gateway][command]].compactMap(\.self)
      }
      guard (try? configuration(words)) != nil else { continue }
      try compare(words)
      started += 1
    }
    #expect(started > 50)
  }

  private func compare(_ words: [String], file: String = "") throws {
    guard case .exit(0, let printed, _) = configure(words + ["--print-config"], file: file) else {
      throw ProxyFailure("nothing was printed")
    }
    let (old, new) = try (
      configuration(words, file: file), configuration(["proxy", "--config-file=f"], file: printed)
    )
    for (before, after) in zip(behavior(old), behavior(new)) { #expect(before == after, "\(words)") }
  }
}
