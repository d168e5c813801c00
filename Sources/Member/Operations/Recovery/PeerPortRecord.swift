import EtcdBase

/// Whether the peer port serves only callers that prove the join secret, and how the member knows that.
package enum PeerPortRecord: Equatable, Sendable {
  /// The directory began empty or with a restore, and neither the log nor a peer has told otherwise.
  case assumedClosed
  /// Nothing is recorded, as in a directory of Go etcd or 0.6.0. The leader closes the port once all members have the secret.
  case open
  /// As the `PeerPortEntry` at this index says. If it is not closed, the port is held open until an operator closes it.
  case logged(isClosed: Bool, index: UInt64)

  package var isClosed: Bool {
    switch self {
    case .assumedClosed: true
    case .open: false
    case .logged(let isClosed, _): isClosed
    }
  }

  package var isLogged: Bool { if case .logged = self { true } else { false } }

  /// 0 unless it is logged.
  package var index: UInt64 { if case .logged(_, let index) = self { index } else { 0 } }

  package func supersedes(_ other: PeerPortRecord) -> Bool {
    isLogged && (!other.isLogged || index > other.index)
  }

  /// The same state in a new timeline, where the index has no meaning.
  package var inNewTimeline: PeerPortRecord {
    if isClosed { return .assumedClosed }
    return isLogged ? .logged(isClosed: false, index: 0) : .open
  }

  /// A field that cannot be read counts as closed.
  package init(json: JSONValue?) {
    if let isClosed = json?["closed"]?.bool, let index = json?["index"]?.uint64 {
      self = .logged(isClosed: isClosed, index: index)
    } else {
      self = json == nil ? .open : .assumedClosed
    }
  }

  var json: JSONValue? {
    self == .open ? nil : JSONValue(["closed": .bool(isClosed), "index": isLogged ? .integer(index) : nil])
  }
}
