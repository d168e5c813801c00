import Base
import V2Tree
import Wire

/// The result of an applied v2 request.
package enum V2Outcome: Sendable, Equatable {
  case event(V2Event)
  case failure(V2Error)
  /// The directory may be read now. It is too large for every member to read it while applying.
  case readable
  /// Done, without a result: a member's attributes, the version, SYNC.
  case done
  /// `etcdserver: unknown method`
  case unknownMethod
}

/// Applies replicated v2 requests to the tree, and those about members to the membership. As etcd 3.4:
/// etcdserver/apply_v2.go.
package struct V2Applier {
  private let store: V2Store
  private let membership: ClusterMembership?

  package init(store: V2Store, membership: ClusterMembership?) {
    self.store = store
    self.membership = membership
  }

  package func apply(_ request: V2Request) -> V2Outcome {
    do throws(V2Error) {
      switch request.method {
      case "POST":
        try checkPlace(request.path)
        return .event(
          try store.create(
            request.path, isDirectory: request.dir, value: request.val, unique: true,
            lifetime: lifetime(request)))
      case "PUT": return try put(request)
      case "DELETE": return .event(try delete(request))
      case "QGET":
        let event = try store.get(request.path, recursive: request.recursive, nodeLimit: Limits.V2.listedNodes)
        return event.map { .event($0) } ?? .readable
      case "SYNC":
        store.deleteExpired(cutoff: request.time)
        return .done
      default: return .unknownMethod
      }
    } catch {
      return .failure(error)
    }
  }

  private func put(_ request: V2Request) throws(V2Error) -> V2Outcome {
    let isPlain = request.prevExist == nil && request.prevIndex == 0 && request.prevValue.isEmpty
    if isPlain, let outcome = putMembership(request) { return outcome }
    try checkPlace(request.path)
    let lifetime = lifetime(request)
    if request.prevExist == false {
      return .event(
        try store.create(request.path, isDirectory: request.dir, value: request.val, lifetime: lifetime))
    }
    if request.prevIndex > 0 || !request.prevValue.isEmpty {
      return .event(
        try store.compareAndSwap(
          request.path, previousValue: request.prevValue, previousIndex: request.prevIndex, value: request.val,
          lifetime: lifetime))
    }
    if request.prevExist == true {
      return .event(try store.update(request.path, value: request.val, lifetime: lifetime))
    }
    return .event(
      try store.set(request.path, isDirectory: request.dir, value: request.val, lifetime: lifetime))
  }

  /// Refuses writes below `/0`, where members store their own data, and keys that are too deep to be read back.
  /// Either would stop the next start. Requests of clients are checked before. An entry from the peer port is not.
  private func checkPlace(_ path: String) throws(V2Error) {
    let path = path.cleanPath
    if path.startsWithBytes(of: "/0/") { throw store.failure(.rootIsReadOnly, "/") }
    if path.utf8.count > Limits.V2.pathDepth, V2Path.parts(path).count > Limits.V2.pathDepth {
      throw store.failure(.invalidForm, "a key may lie \(Limits.V2.pathDepth) directories deep")
    }
  }

  /// Handles a request that a member made about itself, or the leader about the version. Unreadable ones are ignored.
  /// Go panics there.
  private func putMembership(_ request: V2Request) -> V2Outcome? {
    if let id = MembershipPath.attributesOwner(request.path) {
      var record = MemberRecord(id: id, peerURLs: [])
      if let json = try? JSONValue(parsing: request.val), record.readAttributes(json) {
        membership?.updateAttributes(of: id, name: record.name, clientURLs: record.clientURLs)
      }
      return .done
    }
    guard request.path == MembershipPath.version else { return nil }
    if let version = SemanticVersion(request.val) { membership?.setVersion(version, isHeld: request.quorum) }
    return .done
  }

  private func delete(_ request: V2Request) throws(V2Error) -> V2Event {
    try checkPlace(request.path)
    if request.prevIndex > 0 || !request.prevValue.isEmpty {
      return try store.compareAndDelete(
        request.path, previousValue: request.prevValue, previousIndex: request.prevIndex)
    }
    return try store.delete(request.path, isDirectory: request.dir, recursive: request.recursive)
  }

  private func lifetime(_ request: V2Request) -> V2Lifetime {
    V2Lifetime(
      expiry: request.expiration == 0 ? nil : request.expiration, isRefresh: request.refresh ?? false)
  }
}
