import EtcdBase
import EtcdWire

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

extension V2Store {
  /// Applies a replicated request of a client. As etcd 3.4: etcdserver/apply_v2.go.
  package func apply(_ request: V2Request) -> V2Outcome {
    do throws(V2Error) {
      switch request.method {
      case "POST":
        try checkPlace(request.path)
        return .event(
          try create(
            request.path, isDirectory: request.dir, value: request.val, unique: true,
            lifetime: lifetime(request)))
      case "PUT": return .event(try put(request))
      case "DELETE": return .event(try delete(request))
      case "QGET":
        let event = try get(request.path, recursive: request.recursive, nodeLimit: Limits.V2.listedNodes)
        return event.map { .event($0) } ?? .readable
      case "SYNC":
        deleteExpired(cutoff: request.time)
        return .done
      default: return .unknownMethod
      }
    } catch {
      return .failure(error)
    }
  }

  private func put(_ request: V2Request) throws(V2Error) -> V2Event {
    try checkPlace(request.path)
    let lifetime = lifetime(request)
    if request.prevExist == false {
      return try create(request.path, isDirectory: request.dir, value: request.val, lifetime: lifetime)
    }
    if request.prevIndex > 0 || !request.prevValue.isEmpty {
      return try compareAndSwap(
        request.path, previousValue: request.prevValue, previousIndex: request.prevIndex, value: request.val,
        lifetime: lifetime)
    }
    if request.prevExist == true { return try update(request.path, value: request.val, lifetime: lifetime) }
    return try set(request.path, isDirectory: request.dir, value: request.val, lifetime: lifetime)
  }

  /// Refuses writes below `/0`, where members store their own data, and keys that are too deep to be read back.
  /// Either would stop the next start. Requests of clients are checked before. An entry from the peer port is not.
  private func checkPlace(_ path: String) throws(V2Error) {
    let path = path.cleanPath
    if path.startsWithBytes(of: "/0/") { throw failure(.rootIsReadOnly, "/") }
    if path.utf8.count > Limits.V2.pathDepth, V2Path.parts(path).count > Limits.V2.pathDepth {
      throw failure(.invalidForm, "a key may lie \(Limits.V2.pathDepth) directories deep")
    }
  }

  private func delete(_ request: V2Request) throws(V2Error) -> V2Event {
    try checkPlace(request.path)
    if request.prevIndex > 0 || !request.prevValue.isEmpty {
      return try compareAndDelete(
        request.path, previousValue: request.prevValue, previousIndex: request.prevIndex)
    }
    return try delete(request.path, isDirectory: request.dir, recursive: request.recursive)
  }

  private func lifetime(_ request: V2Request) -> V2Lifetime {
    V2Lifetime(
      expiry: request.expiration == 0 ? nil : request.expiration, isRefresh: request.refresh ?? false)
  }
}
