import EtcdBase

/// The usage of one prefix, at the revision of its `UsageMeter`.
final class PrefixAccount {
  let prefix: Bytes
  var bytes: Int = 0
  var keys: Int = 0
  /// The first key that is not counted yet; nil once the first scan has finished.
  var unscanned: Bytes?
  /// The revision in the prefix's compaction record; nil without a record.
  var record: Int64?
  /// The prefix has had a record while this account existed.
  var wasRegistered: Bool = false
  var askedAt: Instant
  /// The longest other prefix that this one begins with.
  fileprivate var parent: PrefixAccount?

  init(_ prefix: Bytes, now: Instant) { (self.prefix, unscanned, askedAt) = (prefix, prefix, now) }

  /// Counts a change of a key here and in the enclosing prefixes, except where the scan has yet to reach the key.
  func add(bytes: Int, keys: Int, for key: Bytes) {
    for account in sequence(first: self, next: { $0.parent })
    where account.unscanned.map({ compareBytes(key, $0) < 0 }) ?? true {
      account.bytes += bytes
      account.keys += keys
    }
  }
}

/// Finds accounts by their prefix, or by a key under it. Prefixes may nest.
struct PrefixAccounts {
  private var byPrefix: [Key: PrefixAccount] = [:]
  /// Empty after a change, until the next search.
  private var sorted: [PrefixAccount] = []

  var all: some Collection<PrefixAccount> { byPrefix.values }

  subscript(prefix: Bytes) -> PrefixAccount? {
    get { byPrefix[Key(prefix)] }
    set { (byPrefix[Key(prefix)], sorted) = (newValue, []) }
  }

  /// The account with the longest prefix of `key`. It is the last one that sorts before the key, or encloses that one.
  mutating func innermost(of key: ByteSpan) -> PrefixAccount? {
    if sorted.isEmpty { sort() }
    let end = sorted.lowerBound { $0.prefix.withSpan { compareBytes($0, key) <= 0 } }
    return end == 0 ? nil : Self.enclosing(key, from: sorted[end - 1])
  }

  private mutating func sort() {
    sorted = byPrefix.values.sorted { compareBytes($0.prefix, $1.prefix) < 0 }
    var previous: PrefixAccount?
    for account in sorted {
      account.parent = account.prefix.withSpan { Self.enclosing($0, from: previous) }
      previous = account
    }
  }

  private static func enclosing(_ key: ByteSpan, from first: PrefixAccount?) -> PrefixAccount? {
    var next = first
    while let account = next, !key.starts(with: account.prefix) { next = account.parent }
    return next
  }
}
