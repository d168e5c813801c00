import EtcdBase
import EtcdForwarding
import EtcdMirror

/// Asks members whether anonymous clients may watch some keys. All clients that arrive during a check of the same keys share the next one.
final class PermissionChecks {
  private let link: ClusterLink
  /// Has an entry for each check under way.
  private var waitingForNext: [KeyRange: [(ReadRights.Verdict) -> Void]] = [:]

  init(_ link: ClusterLink) { self.link = link }

  func check(_ keys: KeyRange, _ done: @escaping (ReadRights.Verdict) -> Void) {
    if waitingForNext[keys] == nil { ask(keys, for: [done]) } else { waitingForNext[keys]?.append(done) }
  }

  private func ask(_ keys: KeyRange, for callers: [(ReadRights.Verdict) -> Void]) {
    waitingForNext[keys] = []
    link.askPermission(toWatch: keys) { [weak self] verdict in
      for done in callers { done(verdict) }
      guard let next = self?.waitingForNext.removeValue(forKey: keys), !next.isEmpty else { return }
      self?.ask(keys, for: next)
    }
  }
}
