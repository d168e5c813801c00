import Base
import Event

/// Connections to removed endpoints. They get no new calls. Open calls may continue for `Limits.Client.removedEndpointTime`.
package final class DrainingChannels {
  private struct Place {
    let channel: Channel
    let since: Instant
  }

  private unowned let loop: EventLoop
  private var places: [Place] = []
  private var timer: Timer?

  package init(_ loop: EventLoop) { self.loop = loop }

  package var channels: [Channel] { places.map(\.channel) }

  /// The channels for a new list of endpoints. Also updates `ring`. Reuses the channels of `former`, and draining ones, for
  /// endpoints in both lists.
  package func channels(
    of endpoints: [String], after former: [Channel], _ ring: inout EndpointRing, make: (Int) -> Channel
  ) -> [Channel] {
    let places = endpoints.map { text in former.firstIndex { $0.endpoint.text == text } }
    ring.replace(by: places)
    return endpoints.indices.map { index in
      let kept = places[index].map { former[$0] } ?? reuse(endpoints[index])
      guard let kept else { return make(index) }
      kept.index = index
      if kept.isReady { ring.connected(index) }
      return kept
    }
  }

  /// Drains the channels of `former` that are not among the `current` ones.
  package func add(_ former: [Channel], without current: [Channel]) {
    for channel in former where !current.contains(where: { $0 === channel }) { add(channel) }
  }

  private func add(_ channel: Channel) {
    guard channel.isReady, channel.callCount > 0 else { return channel.close() }
    places.append(Place(channel: channel, since: loop.now))
    guard timer == nil else { return }
    timer = Timer(loop, every: .milliseconds(250)) { [unowned self] in sweep() }
  }

  /// Returns a draining channel to use, if the endpoint has a ready one.
  private func reuse(_ endpoint: String) -> Channel? {
    guard let place = places.firstIndex(where: { $0.channel.endpoint.text == endpoint && $0.channel.isReady })
    else { return nil }
    return places.remove(at: place).channel
  }

  /// Removes a channel that has ended; false if it is none of these.
  package func remove(_ channel: Channel) -> Bool {
    guard let place = places.firstIndex(where: { $0.channel === channel }) else { return false }
    places.remove(at: place)
    return true
  }

  private func sweep() {
    let isOver = { [now = loop.now] (place: Place) in
      place.channel.callCount == 0 || now - place.since >= Limits.Client.removedEndpointTime
    }
    let over = places.filter(isOver)
    places.removeAll { place in over.contains { $0.channel === place.channel } }
    for place in over { place.channel.close() }
    if places.isEmpty { timer = nil }
  }

  /// Closes all draining channels. Open calls fail.
  package func close() {
    timer = nil
    let all = channels
    places = []
    for channel in all { channel.close() }
  }
}
