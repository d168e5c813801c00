import EtcdBase
import EtcdReplica
import EtcdWire

/// Renews a lease through a proxy on one long stream, and notes which member answers. After the faults, that must be the member in the
/// proxy's zone, wherever the stream had gone meanwhile.
final class ZoneClient {
  private let proxy: ProxyHost
  private let caller: Caller = Caller("the zone's client", user: "root")
  private var answerer: UInt64?

  /// Nil unless the proxy can tell the distances from the noise.
  init?(_ proxy: ProxyHost) {
    guard proxy.machine.zone != nil, fabric.zoneDelay > fabric.latency * 4, proxy.movesRenewals else {
      return nil
    }
    self.proxy = proxy
  }

  func run() {
    caller.use(proxy)
    var stream: Stream?
    while world.hasTraffic {
      let open = stream ?? caller.open("Lease/LeaseKeepAlive")
      answerer = caller.answerer(on: open)
      stream = answerer == nil ? nil : open
      if answerer == nil {
        open.cancel()
        caller.disconnect()
      }
      caller.wait(atMost: .seconds(1))
    }
    stream?.cancel()
    caller.disconnect()
  }

  var problem: String? {
    guard let near = world.listedMembers.first(where: { $0.machine.zone == proxy.machine.zone }),
      !near.isWitness,
      near.replica?.isLearner == false, let answerer
    else { return nil }
    counts.add("checks of a stream's zone")
    return answerer == near.id ? nil : "\(proxy.name) does not send renewals to \(near.name)"
  }
}

extension Caller {
  /// Sends a renewal, and returns the member that has answered. No lease has a negative ID, so nothing but a member can answer.
  func answerer(on stream: Stream) -> UInt64? {
    stream.send(LeaseKeepAliveRequest(id: -1))
    wait(atMost: .seconds(3)) { stream.hasMessage || stream.isOver }
    return (stream.takeMessage() as LeaseKeepAliveResponse?)?.header?.memberID
  }
}
