// Runs the decisions of `--join` on simulated machines, with faults that follow from a seed. See docs/internals/simulation.md.
//
//   simulate-join --seeds 1-100 [--minutes M] [--loud]
import EtcdBase
import Glibc

let words = Array(CommandLine.arguments.dropFirst())
let options = Dictionary(zip(words, words.dropFirst())) { $1 }
let ends = (options["--seeds"] ?? "").split(separator: "-").compactMap { UInt64($0) }
guard let first = ends.first, let last = ends.last, first <= last,
  let minutes = Int64(options["--minutes"] ?? "5")
else {
  print("usage: simulate-join --seeds A[-B] [--minutes M] [--loud]")
  exit(2)
}
// The code under test asserts its own invariants, and aborts.
signal(SIGABRT) { _ in World.reportFinding() }
var counts: [String: Int] = [:]
var seconds = 0.0
for seed in first...last {
  let world = World(seed: seed, minutes: minutes, isLoud: words.contains("--loud"))
  world.run()
  counts.merge(world.counts, uniquingKeysWith: +)
  seconds += Double(world.now.nanoseconds) / 1e9
}
print("join: seeds \(first)-\(last), \(Int(seconds / 3_600)) simulated hours, nothing found")
print(counts.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }.joined(separator: ", "))
