/// What has happened in the present run.
var counts: Report = Report()

/// Counts of faults and checks, which show that a run has tested something.
struct Report {
  static let simulatedSeconds: String = "simulated seconds"

  var trace: UInt64 = 0
  private(set) var counts: [String: Int] = [:]

  init() {}

  init(text: String) {
    let lines = text.split(separator: "\n")
    trace = lines.first.flatMap { UInt64($0) } ?? 0
    for fields in lines.dropFirst().map({ $0.split(separator: "=") }) {
      add(String(fields[0]), Int(fields[1]) ?? 0)
    }
  }

  var text: String { (["\(trace)"] + counts.map { "\($0.key)=\($0.value)" }).joined(separator: "\n") }

  mutating func add(_ name: String, _ count: Int = 1) { counts[name, default: 0] += count }
  mutating func add(_ other: Report) { counts.merge(other.counts, uniquingKeysWith: +) }
}
