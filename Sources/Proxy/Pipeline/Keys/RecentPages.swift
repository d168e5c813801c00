import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdProxyHistory
import EtcdUpstream

/// The last page of each query that was read a moment ago. It never answers a request: a read that has returned the same keys only saves
/// hashing and encoding them again. Users who cannot share a read thus share its body.
final class RecentPages {
  private struct Name: Hashable {
    let query: Key
    let namespace: ObjectIdentifier?
  }

  private let link: ClusterLink
  private var pages: [Name: KeyPage] = [:]
  private var byteCount: Int = 0
  private lazy var expiry: Timer = Timer(link.loop) { [weak self] in self?.removeAll() }

  init(_ link: ClusterLink) { self.link = link }

  func page(_ built: KeyPage.Builder, for query: KeyQuery, _ head: CallHead?) -> KeyPage {
    let isKept: Bool = built.heldBytes >= Limits.KeyReads.smallestKeptPageBytes
    let name: Name? =
      isKept ? Name(query: Key(query.name), namespace: head.map { ObjectIdentifier($0.rules) }) : nil
    let earlier: KeyPage? = name.flatMap { pages.removeValue(forKey: $0) }
    let page = KeyPage(
      built, for: query, history: (link.members.history.decision.followed ?? ClusterIdentity()).name,
      earlier: earlier)
    guard let name else { return page }
    byteCount -= earlier.map { $0.byteCount + name.query.bytes.count } ?? 0
    if byteCount >= Limits.KeyReads.keptPageBytes { removeAll() }
    pages[name] = page
    byteCount += page.byteCount + name.query.bytes.count
    if !expiry.isRunning { expiry.once(after: Limits.KeyReads.keptPageTime) }
    return page
  }

  private func removeAll() {
    pages = [:]
    byteCount = 0
  }
}
