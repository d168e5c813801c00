import EtcdBase
import EtcdPlatform
import Glibc
import Testing

@testable import EtcdProcess

@Suite struct LogRelayTests {
  @Test func `a blocked output blocks no caller, and dropped lines are counted`() {
    let relay = LogRelay()
    let (gate, written) = (Mailbox<Int>(), Mailbox<String>())
    relay.start()
    for number in 1...5 {
      relay.submit(byteCount: Limits.Input.queuedLogBytes / 2) { dropped in
        _ = gate.waitForAll()
        written.post("line \(number) after \(dropped)")
      }
    }
    gate.close()
    var lines: [String] = []
    while lines.count < 2 { lines += written.waitForAll() ?? [] }
    #expect(lines == ["line 1 after 0", "line 2 after 0"])
    relay.submit(byteCount: 1) { written.post("line 6 after \($0)") }
    #expect(written.waitForAll() == ["line 6 after 3"])
  }

  @Test func `a caller stops waiting for an output that is slow at every line`() {
    let (relay, written) = (LogRelay(), AtomicCount())
    relay.start()
    let firstQueued = (1...200).first { number in
      relay.submit(byteCount: 1) { _ in
        usleep(50_000)
        written.add(1)
      }
      return written.value < number
    }
    #expect(firstQueued != nil)
  }
}
