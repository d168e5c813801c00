import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct SecretSettingsTests {
  private func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }

  @Test(arguments: [
    ("", true, true, true),
    ("--listen-client-urls https://0.0.0.0:1 --advertise-client-urls https://a:1", true, true, true),
    ("--listen-peer-urls https://0.0.0.0:2 --listen-metrics-urls https://0.0.0.0:3", true, true, true),
    ("--listen-metrics-urls http://0.0.0.0:3", true, true, true),
    ("--listen-peer-urls https://0.0.0.0:2 --peer-auto-tls", true, true, true),
    ("--advertise-client-urls http://a:1", true, true, false),
    (
      "--listen-client-urls https://0.0.0.0:1,unix://a:1 --advertise-client-urls https://a:1", true, true, true
    ),
    ("--listen-client-urls https://0.0.0.0:1,http://[::1]:2 --advertise-client-urls=", true, true, true),
    ("--listen-peer-urls https://0.0.0.0:2 --peer-cert-file c --peer-key-file k", false, true, true),
    (
      "--listen-client-urls https://0.0.0.0:1 --advertise-client-urls https://a:1 --auto-tls", true, false,
      false
    ),
    ("--proxy on", false, false, false),
  ])
  func `the secret secures each port without certificates`(
    flags: String, peers: Bool, clients: Bool, secured: Bool
  )
    throws
  {
    let read: Settings = try settings(words("--join-secret-file s " + flags))
    #expect(
      [read.securesPeersWithSecret, read.securesClientsWithSecret, read.bootstrapsSecured] == [
        peers, clients, secured,
      ])
  }

  @Test func `the URLs that --join derives do not ask for plain text`() throws {
    var input = ConfigInput(
      arguments: words("--join e.example --join-secret-file s --extra-hosts lb,10.0.0.9"), environment: [],
      now: WallTime(nanoseconds: 0, offsetSeconds: 0), readFile: { _ in .success([]) },
      defaultHost: { .none(reason: "") })
    input.hostName = { "host-1" }
    input.hostAddress = { "10.0.0.1" }
    input.hostAddresses = { ["10.0.0.1", "fd00::1"] }
    guard case .run(let read, _) = configure(input) else {
      Issue.record("refused")
      return
    }
    #expect(read.bootstrapsSecured)
    #expect(
      Set(read.certificateHosts.compactMap(certificateHost)) == [
        "lb", "10.0.0.9", "e.example", "host-1", "10.0.0.1", "fd00::1",
      ])
  }

  @Test func `the variable and the key work without --join`() throws {
    #expect(try settings([], environment: ["ETCD_JOIN_SECRET_FILE=s"]).securesPeersWithSecret)
    #expect(try settings(["--config-file=f"], file: "join-secret-file: s").securesPeersWithSecret)
  }

  @Test(arguments: [
    ("--trusted-secret-file t", "--trusted-secret-file needs --join-secret-file"),
    ("--extra-hosts a", "--extra-hosts needs --join-secret-file"),
    ("--join-secret-file s --extra-hosts a,https://b:1", #""https://b:1" is not a host name"#),
    ("--join-secret-file s --config-file f", "--join-secret-file would be ignored"),
  ])
  func `a mistake is refused with its reason`(line: String, reason: String) throws {
    let end = try ending(words(line), file: "name: a")
    #expect(end.code == 1 && end.errors.contains(reason), "\(end.errors)")
  }

  @Test func `a script's own list of hosts does not stop a member`() throws {
    #expect(
      try notes([], environment: ["ETCD_EXTRA_HOSTS=a b"]).contains(
        "--extra-hosts has no effect without --join-secret-file"))
  }
}
