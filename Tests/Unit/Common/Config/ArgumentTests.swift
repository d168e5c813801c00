import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct ArgumentTests {
  @Test func `every form of a flag that Go accepts sets the value`() throws {
    for words in [["-name", "a"], ["--name", "a"], ["-name=a"], ["--name=a"], ["--name", "b", "--name=a"]] {
      #expect(try settings(words).name == "a")
    }
    #expect(try settings(["--pre-vote=false"]).preVote == false)
    #expect(try settings(["--strict-reconfig-check=0", "--unsafe-no-fsync"]).skipsSync)
    #expect(try settings(["--name", "x=y"]).name == "x=y")
    #expect(try settings(["--name", "x", "--"]).name == "x")
  }

  @Test(arguments: [
    (["--nosuch"], "flag provided but not defined: -nosuch"),
    (["--heartbeat-interval=zz"], "invalid value \"zz\" for flag -heartbeat-interval: parse error"),
    (["--heartbeat-interval"], "flag needs an argument: -heartbeat-interval"),
    (
      ["--listen-client-urls", "foo"],
      "invalid value \"foo\" for flag -listen-client-urls: URL scheme must be http, https, unix, or unixs: foo"
    ),
    (["--proxy", "foo"], "invalid value \"foo\" for flag -proxy: invalid value"),
    (
      ["--initial-cluster-state", "foo"],
      "invalid value \"foo\" for flag -initial-cluster-state: invalid value"
    ),
    (["--pre-vote=zz"], "invalid boolean value \"zz\" for -pre-vote: parse error"),
    (["--snapshot-count", "-1"], "invalid value \"-1\" for flag -snapshot-count: parse error"),
    (["--backend-batch-interval", "5"], "invalid value \"5\" for flag -backend-batch-interval: parse error"),
    (["-="], "bad flag syntax: -="), (["---x"], "bad flag syntax: ---x"),
    (
      ["--quota-backend-bytes=99999999999999999999"],
      "invalid value \"99999999999999999999\" for flag -quota-backend-bytes: value out of range"
    ),
    (
      ["--max-concurrent-streams=5000000000"],
      "invalid value \"5000000000\" for flag -max-concurrent-streams: strconv.ParseUint: parsing \"5000000000\": value out of range"
    ),
    (
      ["--listen-peer-urls", "http://1.1.1.1"],
      "invalid value \"http://1.1.1.1\" for flag -listen-peer-urls: URL address does not have the form \"host:port\": http://1.1.1.1"
    ),
    (
      ["--cors", "foo"],
      "invalid value \"foo\" for flag -cors: URL scheme must be http, https, unix, or unixs: foo"
    ),
  ])
  func `a flag that is unknown or malformed ends with code 2, Go's sentence and the usage`(
    words: [String], sentence: String
  ) throws {
    let end = try ending(words)
    #expect(end.code == 2)
    #expect(end.errors.hasPrefix(sentence + "\nUsage:\n"))
    let hints: [String: String] = [
      "--proxy": " (valid values: off, readonly, on)",
      "--initial-cluster-state": " (valid values: new, existing)",
    ]
    #expect(end.errors.hasSuffix("\n\(sentence)\(hints[words[0]] ?? "")\n"))
    #expect(end.output.isEmpty)
  }

  @Test(arguments: [
    ("--data-dri x", "flag provided but not defined: -data-dri (did you mean --data-dir?)"),
    ("--INITIAL_CLUSTER_TOKEN=x", "-INITIAL_CLUSTER_TOKEN (did you mean --initial-cluster-token?)"),
    ("grpc-prox start", "'grpc-prox' is not a valid flag (did you mean grpc-proxy?). See 'etcd --help'."),
    ("grpc-proxy start --endpoint x", "unknown flag: --endpoint (did you mean --endpoints?)"),
    ("gateway start --listen x", "unknown flag: --listen (did you mean --listen-addr?)"),
    ("gateway start -endpoints=x", "'e' in -endpoints=x (did you mean --endpoints?)"),
    ("gateway start --x", "unknown flag: --x"),
    ("gateway strat", "unknown command \"strat\" (did you mean start?)"),
    ("discovery-token --siez 3", "-siez (did you mean --size?)"),
  ])
  func `the last line names what a misspelt word may mean`(line: String, last: String) throws {
    #expect(try ending(line.split(separator: " ").map(String.init)).errors.hasSuffix(last + "\n"))
  }

  @Test func `a stray word ends with code 1`() throws {
    for word in ["foo", "-"] {
      let end = try ending([word])
      #expect(end.code == 1)
      #expect(
        end.errors
          == "2026-11-23 09:25:40.117796 E | etcdmain: error verifying flags, '\(word)' is not a valid flag. See 'etcd --help'.\n"
      )
    }
  }

  @Test func `help goes to both outputs and names every flag`() throws {
    for word in ["--help", "-h", "-help"] {
      let end = try ending([word])
      #expect(end.code == 0)
      #expect(end.errors.hasPrefix("Usage:\n\n  etcd [flags]\n"))
      for flag in MemberFlag.all { #expect(end.output.contains("  --\(flag.name)")) }
    }
  }

  @Test func `the version's first four lines are those clients parse, ours follows`() throws {
    let end = try ending(["--name=a", "--version"])
    let lines = end.output.split(separator: "\n")
    #expect(end.code == 0)
    #expect(lines.count == 5)
    #expect(lines[0] == "etcd Version: \(etcdVersion)")
    #expect(lines[1].hasPrefix("Git SHA: "))
    #expect(lines[2].hasPrefix("Go Version: "))
    #expect(lines[3].hasPrefix("Go OS/Arch: linux/"))
    #expect(lines[4] == "etcd-swift Version: \(projectVersion)")
  }

  @Test func `legacy flags are taken with a warning, with or without a value`() throws {
    for flag in MemberFlag.ignoredFlags {
      #expect(
        try notes(["-\(flag.name)"]).contains("flag \"-\(flag.name)\" is no longer supported - ignoring."))
      #expect(try settings(["--\(flag.name)=7"]).name == "default")
    }
  }

  @Test func `the old --ca-file means a trusted CA that asks for certificates`() throws {
    let words = ["--ca-file", "ca.pem", "--auto-tls", "--listen-client-http-urls=https://localhost:1"]
    let settings = try settings(words)
    #expect(settings.clientTLS.trustedCAFile == "ca.pem")
    #expect(settings.clientTLS.requiresClientCertificate)
    #expect(try notes(words).contains { $0.contains("\"-ca-file\" is deprecated") })
  }

  @Test(arguments: MemberFlag.all)
  func `a flag whose function is not built stops the start and says why`(flag: MemberFlag) throws {
    guard case .unsupported(let reason) = flag.support else { return }
    let value =
      switch flag.flag.kind {
      case .bool: flag.defaultText == "true" ? "false" : "true"
      case .choice(_, let words): words.first { $0 != flag.defaultText } ?? ""
      case .urls: "http://127.0.0.1:1"
      case .duration: "7s"
      case .time, .int: "7"
      default: "x"
      }
    var words = ["--\(flag.name)=\(value)"]
    if flag.name == "peer-cert-allowed-hostname" { words = ["--\(flag.name)", value] }
    let end = try ending(words)
    #expect(end.code == 1)
    #expect(end.errors.contains("--\(flag.name) cannot be used: \(reason)"))
    #expect(try settings(["--\(flag.name)=\(flag.defaultText)"]).name == "default")
  }

  @Test func `weights and trusted proxies are checked, and the message says what is expected`() throws {
    let proxy = ["proxy", "--endpoints=a:1,b:2"]
    guard case .proxy(let line) = outcome(proxy + ["--endpoint-weights=10.0.0.1:2379=5,[::1]:2379=2"]) else {
      Issue.record("no proxy")
      return
    }
    let preference: EndpointSettings = line.proxyFeatures.preference
    #expect(preference.weights == ["10.0.0.1:2379": 5, "[::1]:2379": 2] && !preference.prefersNearest)
    for weights in ["5,1", "a:1=0", "a:1=x"] {
      #expect(try ending(proxy + ["--endpoint-weights=\(weights)"]).errors.contains("must be HOST:PORT=WEIGHT"))
    }
    #expect(try settings(["--trusted-proxies=10.0.0.0/8,::1"]).clientPorts.trustedProxies.count == 2)
    for text in ["proxy.local", "10.0.0.0/33", "10.0.0.0/", "::1/129"] {
      #expect(try ending(["--trusted-proxies=\(text)"]).errors.contains("invalid trusted-proxies"))
    }
    let block = try #require(AddressBlock("10.128.0.0/9"))
    #expect(block.contains([10, 200, 1, 1]) && !block.contains([10, 100, 1, 1]) && !block.contains([0]))
  }

  @Test func `the sub-commands have flags of their own, read as pflag reads them`() throws {
    func gateway(_ words: String...) -> ProxyCommandLine? {
      if case .proxy(let settings) = outcome(["gateway", "start"] + words) {
        return settings
      }
      return nil
    }
    let standard = try #require(gateway())
    #expect(standard.older.listenAddress == "127.0.0.1:23790" && standard.given.endpoints == ["127.0.0.1:2379"])
    #expect(standard.given.timings.failureWait == .seconds(60) && !standard.older.insecureDiscovery)
    let given = try #require(
      gateway("--endpoints", "a:1,b:2", "word", "--endpoints=c:3", "--retry-delay=0", "--insecure-discovery"))
    #expect(
      given.given.endpoints == ["a:1", "b:2", "c:3"] && given.given.timings.failureWait == .zero
        && given.older.insecureDiscovery)
    #expect(try ending(["gateway", "start", "--retry-delay=-1s"]).code == 1)
    #expect(try ending(["gateway", "start", "--foo"]).errors.hasPrefix("Error: unknown flag: --foo\n"))
    #expect(
      try ending(["gateway", "start", "-x"]).errors.hasPrefix("Error: unknown shorthand flag: 'x' in -x\n"))
    #expect(try ending(["gateway"]).code == 0)
    // As cobra: flags may stand before the verb, too.
    for words in [
      ["--endpoints=a:1,b:2", "start"], ["--endpoints", "a:1,b:2", "start", "--insecure-discovery"],
      ["--insecure-discovery", "start", "x", "--endpoints", "a:1,b:2"],
    ] {
      guard case .proxy(let settings) = outcome(["gateway"] + words) else {
        #expect(Bool(false), "\(words)")
        continue
      }
      #expect(settings.given.endpoints == ["a:1", "b:2"])
    }
    guard
      case .proxy(let mixed) = outcome(["grpc-proxy", "--endpoints", "a:1", "start", "--namespace=n"])
    else { return #expect(Bool(false), "grpc-proxy") }
    #expect(mixed.given.endpoints == ["a:1"] && mixed.proxyFeatures.namespace == "n")
    let forgotten = try ending(["gateway", "--endpoints=a:1"])
    #expect(
      forgotten.code == 1 && forgotten.errors.hasPrefix("Error: unknown flag: --endpoints (it belongs to"))
    #expect(try ending(["gateway", "--help", "start"]).output.contains("--retry-delay"))
    guard
      case .proxy(let proxy) = outcome(["grpc-proxy", "start", "--namespace", "n"])
    else {
      Issue.record("no proxy")
      return
    }
    #expect(
      proxy.proxyFeatures.namespace == "n" && proxy.older.sendBytes == 1_572_864
        && proxy.clientPorts.maxConcurrentStreams == .max)
    for (words, text) in [
      (["--resolver-prefix", "p"], "invalid resolver-ttl 0\n"),
      (["--resolver-ttl", "1"], "invalid resolver-prefix \"\"\n"),
    ] {
      let end = try ending(["grpc-proxy", "start"] + words)
      #expect(end.code == 1 && end.errors == text)
    }
    #expect(
      try ending(["grpc-proxy", "start", "--max-concurrent-streams=4294967296"]).errors.hasPrefix(
        "Error: invalid argument \"4294967296\" for \"--max-concurrent-streams\" flag: strconv.ParseUint: parsing "
          + "\"4294967296\": value out of range\n"))
  }

  @Test func `numbers are read as Go reads them with base 0`() throws {
    for (text, value) in [("0x10", 16), ("010", 8), ("0o10", 8), ("0b11", 3), ("1_000", 1000), ("0", 0)] {
      #expect(try settings(["--max-wals=\(text)"]).maxWALs == value)
    }
    for text in ["", "_1", "1__0", "0x", "1.5", "+5", " 5"] {
      #expect(try ending(["--max-wals", text]).code == 2)
    }
    #expect(try settings(["--quota-backend-bytes=-1"]).quotaBytes == nil)
    #expect(try settings(["--quota-backend-bytes=0"]).quotaBytes == 2 * 1024 * 1024 * 1024)
    #expect(try settings(["--snapshot-count=18446744073709551615"]).snapshotCount == Int.max)
  }
}
