import EtcdBase
import EtcdPolicy
import EtcdWire

/// The events of one message from a member, encoded for its watchers. Each selection is encoded once, however many watchers share it.
package final class SharedEvents {
  /// Which events a watcher receives, and how much of them.
  struct Selection: OptionSet, Hashable {
    let rawValue: UInt8
    static let noPuts = Selection(rawValue: 1)
    static let noDeletes = Selection(rawValue: 2)
    static let previousPair = Selection(rawValue: 4)
  }

  /// Encoded events, each with its field's tag, and the end of each.
  struct Encoded {
    var bytes = Bytes()
    var ends: [Int] = []
  }

  package let reply: WatchResponse
  /// The namespaces of these events are prefixes of the same keys, so their length tells them apart.
  private var complete: [(selection: Selection, prefixBytes: Int, events: Encoded)] = []

  init(_ reply: WatchResponse) { self.reply = reply }

  /// The selected events from index `first` on, with the keys of a client in this namespace.
  func encoded(_ selection: Selection, from first: Int, in namespace: Namespace = Namespace([])) -> Encoded {
    if first > 0 { return encode(selection, reply.events[first...], namespace) }
    let prefixBytes = namespace.prefix.count
    if let known = complete.firstIndex(where: { $0.selection == selection && $0.prefixBytes == prefixBytes }) {
      return complete[known].events
    }
    let made = encode(selection, reply.events[...], namespace)
    complete.append((selection, prefixBytes, made))
    return made
  }

  private func encode(_ selection: Selection, _ events: ArraySlice<KVEvent>, _ namespace: Namespace) -> Encoded
  {
    var out = ByteWriter()
    var ends: [Int] = []
    for event in events where !selection.contains(event.type == .delete ? .noDeletes : .noPuts) {
      var event = event
      if !selection.contains(.previousPair) { event.prevKv = nil }
      if !namespace.isEmpty { namespace.out(&event) }
      out.append(0x5A as UInt8)  // field 11, a message
      out.append(varint: UInt64(event.encodedSize))
      event.append(to: &out)
      ends.append(out.count)
    }
    return Encoded(bytes: out.bytes, ends: ends)
  }
}

extension SharedEvents.Encoded {
  /// Splits the events into fragments of at most `limit` bytes. A larger event gets a fragment of its own.
  func fragments(limit: Int) -> [Swift.Range<Int>] {
    if bytes.count <= limit { return [0..<bytes.count] }
    var fragments: [Swift.Range<Int>] = []
    var begin = 0
    var last = 0
    for end in ends {
      if end - begin > limit, last > begin {
        fragments.append(begin..<last)
        begin = last
      }
      last = end
    }
    fragments.append(begin..<last)
    return fragments
  }
}
