import EtcdBase

/// Flags of a server. `make lint` requires that every flag is named in this folder, or listed in UndrawnFlags.txt with a reason.
struct Options {
  static let tokenKeyPath: String = "/etc/simulated/token.key"

  private var values: [String: String] = [:]

  subscript(name: String) -> String? {
    get { values[name] }
    set { values[name] = newValue }
  }

  var arguments: [String] { values.sorted { $0.key < $1.key }.map { "--\($0.key)=\($0.value)" } }
  var yaml: String { values.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)\n" }.joined() }

  mutating func keep(only names: String...) { values = values.filter { names.contains($0.key) } }

  /// Gives the flag one of the values in one of `odds` runs.
  mutating func draw(_ name: String, _ choices: String..., odds: Int = 3) {
    if chance.oneIn(odds) { values[name] = chance.pick(choices) }
  }

  /// The flags that all members of a run share, apart from those that follow from the `Plan`.
  static func drawnForMembers() -> Options {
    var options = Options()
    options.draw("snapshot-count", "20", "100", "600", odds: 1)
    options.draw("snapshot-catchup-entries", "1", "10", "100", odds: 1)
    options.draw("max-snapshots", "1", "2")
    options.draw("max-wals", "1", "2", "0")
    options.draw("wal-dir", "/var/wal/etcd", odds: 4)
    options.draw("pre-vote", "false", odds: 5)
    options.draw("initial-election-tick-advance", "false")
    options.draw("strict-reconfig-check", "true")
    options.draw("max-learners", "2")
    options.draw("preferred-cluster-version", "3.6", "3.7", odds: 2)
    options.draw("initial-cluster-version", "3.4", odds: 10)
    options.draw("raft-read-timeout", "10s")
    options.draw("raft-write-timeout", "10s")
    options.draw("downgrade-check-time", "1s")
    options.drawStorage()
    options.drawClientPort()
    options.draw("max-txn-ops", "64")
    options.draw("max-request-bytes", "30000", odds: 6)
    options.draw("watch-progress-notify-interval", "200ms", "2s", odds: 2)
    options.draw("auth-token-ttl", "3", odds: 4)
    // A JWT expires by the wall clock, which faults move by hours.
    options.draw("auth-token", "jwt,sign-method=HS256,ttl=1000h,priv-key=\(tokenKeyPath)", odds: 5)
    // A member refuses a lifetime that would not apply to its tokens.
    if options["auth-token"] != nil { options["auth-token-ttl"] = nil }
    options.draw("initial-cluster-token", "simulated")
    options.draw("metrics", "extensive")
    options.draw("listen-metrics-urls", "http://0.0.0.0:9379")
    options["bcrypt-cost"] = "4"
    let gates = [
      "CompactHashCheck", "InitialCorruptCheck", "LeaseCheckpoint",
      "LeaseCheckpoint=true,LeaseCheckpointPersist", "PriorityRequest",
      "SetMemberLocalAddr", "StopGRPCServiceOnDefrag", "FastLeaseKeepAlive", "TxnModeWriteWithSharedBuffer",
    ].filter { _ in chance.oneIn(4) }
    if !gates.isEmpty { options["feature-gates"] = gates.map { $0 + "=true" }.joined(separator: ",") }
    return options
  }

  private mutating func drawStorage() {
    draw("quota-backend-bytes", "300000", odds: 10)
    draw("backend-batch-interval", "10ms", "1s")
    draw("backend-batch-limit", "1", "10")
    draw("compaction-batch-limit", "1", "5")
    draw("compaction-sleep-interval", "20ms")
    draw("compact-hash-check-time", "3s")
    draw("corrupt-check-time", "4s")
    draw("bootstrap-defrag-threshold-megabytes", "1")
    draw("auto-defrag-threshold-megabytes", "1")
    guard chance.oneIn(4) else { return }
    draw("auto-compaction-mode", "revision", odds: 4)
    self["auto-compaction-retention"] = self["auto-compaction-mode"] == nil ? "10s" : "50"
  }

  /// Flags that members and `etcd proxy` have in common.
  mutating func drawClientPort() {
    draw("threads", "1", "2", "3")
    draw("max-concurrent-streams", "20", odds: 6)
    draw("max-open-requests-per-client", "40", odds: 8)
    draw("max-requests-per-second-per-client", "400", odds: 8)
    draw("grpc-keepalive-min-time", "1s")
    draw("grpc-keepalive-interval", "5s")
    draw("grpc-keepalive-timeout", "5s")
  }

  /// Flags of `etcd proxy` that change no guarantee, and that a reload applies.
  mutating func drawReloadable() {
    draw("refresh-interval", "2s", "30s")
    draw("failure-wait", "500ms", "5s")
    draw("dial-timeout", "300ms", "2s")
    draw("drain-delay", "0s", "1s")
    draw("drain-timeout", "1s", "5s")
    draw("nearest-first", "true", "false")
  }
}
