import EtcdBase
import EtcdPlatform
import Glibc
import Testing

@Suite struct ThreadTests {
  @Test func `counts of many threads add up`() {
    let count = AtomicCount()
    let threads = (0..<4).map { _ in Thread(name: "count") { for _ in 0..<10_000 { count.add(1) } } }
    for thread in threads { thread.join() }
    #expect(count.value == 40_000)
  }

  @Test func `the kernel tells how long a thread has waited for a processor`() throws {
    let queue = RunQueue()
    let before = try #require(queue.waitedTime)
    // More threads than processors: each has to wait for the others.
    let end = AtomicCount()
    let others = (0..<(2 * processorCount)).map { _ in Thread(name: "busy") { while end.value == 0 {} } }
    var spins = 0
    let clock = ContinuousClock()
    let limit = clock.now + .seconds(20)
    while (queue.waitedTime ?? .zero) - before < .milliseconds(1), clock.now < limit { spins += 1 }
    end.add(1)
    for thread in others { thread.join() }
    #expect((queue.waitedTime ?? .zero) - before >= .milliseconds(1))
  }

  @Test func `a container's limit counts, not the machine's processors`() {
    func limit(_ groups: String, _ files: [String: String]) -> Int? {
      ProcessorLimit.of(groups: groups) { files[$0] ?? "" }
    }
    let root = "/sys/fs/cgroup/"
    #expect(limit("0::/\n", [root + "cpu.max": "max 100000\n"]) == nil)
    #expect(limit("0::/\n", [root + "cpu.max": "150000 100000\n"]) == 2)
    #expect(limit("0::/\n", [root + "cpu.max": "10000 100000\n"]) == 1)
    // A service in a narrower slice.
    let slice = [
      root + "a.slice/cpu.max": "300000 100000\n", root + "a.slice/etcd.service/cpu.max": "max 100000\n",
    ]
    #expect(limit("0::/a.slice/etcd.service\n", slice) == 3)
    // The first version, in a container that sees the path outside.
    let first = [root + "cpu/cpu.cfs_quota_us": "400000\n", root + "cpu/cpu.cfs_period_us": "100000\n"]
    #expect(limit("5:cpuacct,cpu:/docker/1\n4:memory:/docker/1\n0::/\n", first) == 4)
    #expect(
      limit("5:cpu:/\n", [root + "cpu/cpu.cfs_quota_us": "-1\n", root + "cpu/cpu.cfs_period_us": "100000\n"])
        == nil)
    #expect(limit("", [:]) == nil && limit("nonsense\n0:\n", [:]) == nil)
  }
}
