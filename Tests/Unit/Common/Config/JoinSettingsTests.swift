import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct JoinSettingsTests {
  private func outcome(_ line: String, environment: [String] = [], file: String = "") -> ConfigOutcome {
    var input = ConfigInput(
      arguments: line.split(separator: " ").map(String.init), environment: environment,
      now: WallTime(nanoseconds: 0, offsetSeconds: 0),
      readFile: { _ in .success(file.bytes) }, defaultHost: { .none(reason: "") })
    (input.hostName, input.hostAddress) = ({ "host-1" }, { "fd00::1" })
    return configure(input)
  }

  @Test(arguments: [
    ("", "http://0.0.0.0:2380", "http://[fd00::1]:2380"),
    ("--listen-peer-urls http://10.0.0.1:7", "http://10.0.0.1:7", "http://10.0.0.1:7"),
    ("--initial-advertise-peer-urls http://a:7", "http://0.0.0.0:7", "http://a:7"),
    ("--peer-cert-file c --peer-key-file k", "https://0.0.0.0:2380", "https://[fd00::1]:2380"),
  ])
  func `the name and the URLs come from the host`(flags: String, listen: String, advertise: String) {
    guard case .run(let settings, _) = outcome("--join e --join-secret-file s " + flags) else {
      Issue.record("refused")
      return
    }
    #expect(
      [settings.name, settings.dataDirectory, settings.initialCluster] == ["host-1", "default.etcd", ""])
    #expect([settings.listenPeerURLs.text, settings.advertisePeerURLs.text] == [listen, advertise])
  }

  @Test(arguments: ["5", "large"])
  func `a script's own cluster size does not stop a member`(value: String) {
    for result in [
      outcome("--name a", environment: ["ETCD_CLUSTER_SIZE=" + value]),
      outcome("--config-file f", file: "cluster-size: " + value),
    ] {
      guard case .run(let settings, let notes) = result else {
        Issue.record("refused")
        continue
      }
      #expect(!settings.join.isOn)
      #expect(notes.count { $0.message == "--cluster-size has no effect without --join" } == 1)
    }
  }

  @Test func `with --join, the cluster size must be a number`() {
    for result in [
      outcome("--join-secret-file s", environment: ["ETCD_CLUSTER_SIZE=large", "ETCD_JOIN=e"]),
      outcome("--join e --join-secret-file s", environment: ["ETCD_CLUSTER_SIZE=large"]),
      outcome("--config-file f", file: "{cluster-size: large, join: e, join-secret-file: s}"),
    ] {
      guard case .exit(1, _, let errors) = result else {
        Issue.record("accepted")
        continue
      }
      #expect(errors.contains("for ETCD_CLUSTER_SIZE") || errors.contains(".cluster-size"), "\(errors)")
    }
  }

  @Test(arguments: [
    ("--join e", "--join needs --join-secret-file"),
    ("--join e --peer-auto-tls", "--join needs --join-secret-file"),
    ("--cluster-size 3", "needs --join"), ("--join e --cluster-size 0", "from 1 to 9"),
    ("--join a,b", "invalid --join"),
    (
      "--join ht://u:secret@a", #""ht://u:***@a": URL scheme must be http, https, unix, or unixs: ht://u:***@a"#
    ),
    ("--join http://a", "invalid --join"), ("--join e --witness", "cannot be used with --witness"),
    ("--join e --initial-cluster a=http://a:1", "cannot be used with --initial-cluster"),
    ("--join e --join-replace-after 1s", "at least 3s"), ("proxy --join e:x", "invalid --join"),
  ])
  func `a mistake is refused with its reason`(line: String, reason: String) {
    guard case .exit(let code, let output, let errors) = outcome(line) else {
      Issue.record("accepted")
      return
    }
    #expect(code != 0 && (output + errors).contains(reason), "\(errors)")
  }
}
