import EtcdBase
import EtcdEvent
import EtcdPlatform
import Testing

@Suite struct LoopThreadTests {
  @Test func `starting a timer from another thread stops the process`() async {
    let result = await #expect(processExitsWith: .failure, observing: [\.standardErrorContent]) {
      let loop = EventLoop()
      let timer = TransferBox(Timer(loop) {})
      loop.post {
        Thread(name: "stranger") { timer.value.once(after: .seconds(1)) }.join()
        loop.stop()
      }
      loop.run()
    }
    let output = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
    #expect(output.contains("another thread"))
  }
}
