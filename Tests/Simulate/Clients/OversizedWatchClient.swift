import EtcdBase
import EtcdWire

/// Requests watches of a key that is longer than members accept. Such a watch must not disturb those of other clients.
struct OversizedWatchClient {
  private let caller: Caller = Caller("the oversized watcher", user: "root") { $0.traits.shares }

  func run() {
    let keyBytes = world.plan.memberOptions["max-request-bytes"] == nil ? 2_200_000 : 600_000
    let create = WatchCreateRequest(key: Keys.all.start + Bytes(repeating: UInt8(ascii: "x"), count: keyBytes))
    while true {
      caller.wait(atMost: chance.span(upTo: .seconds(40))) { !world.hasTraffic }
      guard world.hasTraffic else { break }
      let stream = caller.open("Watch/Watch")
      stream.send(WatchRequest(requestUnion: .createRequest(create)))
      while !stream.isOver, !stream.hasMessage, !world.isOver { caller.wait(atMost: .seconds(1)) }
      say("\(stream.attempt): the watch ends: \(stream.failure?.description ?? "")")
      counts.add("oversized watches")
      stream.cancel()
      caller.failOver()
    }
    caller.disconnect()
  }
}
