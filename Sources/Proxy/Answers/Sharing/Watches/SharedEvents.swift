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

  /// Encoded events, each with its field's tag, and the index in `bytes` at which each ends. An event that is not selected takes no bytes.
  struct Encoded {
    var bytes: ArraySlice<UInt8>
    var ends: ArraySlice<Int>
  }

  package let reply: WatchResponse
  /// The namespaces of these events are prefixes of the same keys, so their length tells them apart.
  private var complete: [(selection: Selection, prefixBytes: Int, events: Encoded)] = []
  /// How many watchers may get these events in one step.
  let watchersPerStep: Int
  /// Further receivers count as coalesced.
  var hasReceiver: Bool = false

  init(_ reply: WatchResponse) {
    self.reply = reply
    let fitting: Int = Limits.GRPCProxy.eventBytesPerStep / max(1, reply.encodedSize)
    watchersPerStep = max(1, min(fitting, Limits.GRPCProxy.watchersPerStep))
  }

  /// The selected events from index `first` on, with the keys of a client in this namespace.
  func encoded(_ selection: Selection, from first: Int, in namespace: Namespace = Namespace([])) -> Encoded {
    let all: Encoded = encoded(selection, namespace)
    return first == 0 ? all : Encoded(bytes: all.bytes[all.ends[first - 1]...], ends: all.ends[first...])
  }

  private func encoded(_ selection: Selection, _ namespace: Namespace) -> Encoded {
    let prefixBytes = namespace.prefix.count
    if let known = complete.firstIndex(where: { $0.selection == selection && $0.prefixBytes == prefixBytes }) {
      return complete[known].events
    }
    let made = encode(selection, namespace)
    complete.append((selection, prefixBytes, made))
    return made
  }

  private func encode(_ selection: Selection, _ namespace: Namespace) -> Encoded {
    var out = ByteWriter()
    var ends: [Int] = []
    for var event in reply.events {
      defer { ends.append(out.count) }
      if selection.contains(event.type == .delete ? .noDeletes : .noPuts) { continue }
      if !selection.contains(.previousPair) { event.prevKv = nil }
      if !namespace.isEmpty { namespace.out(&event) }
      out.append(0x5A as UInt8)  // field 11, a message
      out.append(varint: UInt64(event.encodedSize))
      event.append(to: &out)
    }
    return Encoded(bytes: out.bytes[...], ends: ends[...])
  }
}

extension SharedEvents.Encoded {
  /// Splits the events into fragments of at most `limit` bytes. A larger event gets a fragment of its own.
  func fragments(limit: Int) -> [Swift.Range<Int>] {
    if bytes.count <= limit { return [bytes.indices] }
    var fragments: [Swift.Range<Int>] = []
    var begin = bytes.startIndex
    var last = begin
    for end in ends where end > last {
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
