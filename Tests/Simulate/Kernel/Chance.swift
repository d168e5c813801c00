import EtcdBase

/// The source of every random decision of a run, including those of the servers.
var chance: SeededRandom = SeededRandom(seed: 0)

extension SeededRandom {
  mutating func oneIn(_ count: Int) -> Bool { below(count) == 0 }

  mutating func pick<Value>(_ values: [Value]) -> Value? { values.isEmpty ? nil : values[below(values.count)] }

  mutating func among<Value>(_ first: Value, _ others: Value...) -> Value {
    let place = below(others.count + 1)
    return place == 0 ? first : others[place - 1]
  }

  mutating func span(upTo longest: TimeSpan) -> TimeSpan {
    TimeSpan(nanoseconds: Int64(below(Int(longest.nanoseconds) + 1)))
  }
}
