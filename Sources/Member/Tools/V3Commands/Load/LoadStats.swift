/// Statistics of a load. Times are in seconds. As etcd 3.4: pkg/report/report.go.
struct LoadStats: Equatable {
  /// Requests that succeeded, per second of the whole run.
  var rate = 0.0
  var slowest = 0.0
  var deviation = 0.0
  /// Number of failed requests by error text.
  var errors: [String: Int] = [:]

  init(seconds latencies: [Double], errors: [String: Int], total: Double) {
    self.errors = errors
    let count = Double(latencies.count)
    rate = count / total
    slowest = latencies.max() ?? 0
    let average = latencies.reduce(0, +) / count
    deviation = (latencies.reduce(0) { $0 + ($1 - average) * ($1 - average) } / count).squareRoot()
  }
}

/// The output of `check perf`. As etcd 3.4: etcdctl/ctlv3/command/check.go.
struct PerfVerdict: Equatable {
  private(set) var lines: [String] = []
  private(set) var isPassed = true

  /// - Parameter limit: the target rate, in puts per second. To pass, a run must reach 90 % of it, with no request
  /// slower than 0.5 s and a standard deviation of at most 0.1 s.
  init(_ stats: LoadStats, limit: Int) {
    lines = Self.errorLines(stats.errors)
    isPassed = stats.errors.isEmpty
    let rate = stats.rate.isFinite ? Int(stats.rate) + 1 : 0
    judge(
      stats.rate / Double(limit) > 0.9, "Throughput is \(rate) writes/s",
      or: "FAIL: Throughput too low: \(rate) writes/s")
    let slowest = DecimalText.fixed(stats.slowest, digits: 6)
    judge(
      stats.slowest <= 0.5, "Slowest request took \(slowest)s", or: "Slowest request took too long: \(slowest)s"
    )
    let deviation = DecimalText.fixed(stats.deviation, digits: 6)
    // NaN: no request succeeded.
    let isEven: Bool = stats.deviation.isNaN || stats.deviation <= 0.1
    judge(isEven, "Stddev is \(deviation)s", or: "Stddev too high: \(deviation)s")
    lines.append(isPassed ? "PASS" : "FAIL")
  }

  static func errorLines(_ errors: [String: Int]) -> [String] {
    if errors.isEmpty { return [] }
    return ["FAIL: too many errors"]
      + errors.sorted { $0.key < $1.key }.map { "FAIL: ERROR(\($0.key)) -> \($0.value)" }
  }

  private mutating func judge(_ isGood: Bool, _ good: String, or bad: String) {
    lines.append(isGood ? "PASS: \(good)" : bad)
    if !isGood { isPassed = false }
  }
}
