import EtcdBackend
import EtcdBase
import EtcdMVCC

/// Counts the keys and bytes under prefixes, in slices that never wait for the disk.
///
/// The meter follows the store's history, as a watcher that is catching up does. Applying a write therefore costs nothing extra, and
/// large deletions and expired leases need no special handling. It pins its revision against compactions, and scans again if rows that it
/// needs are gone nevertheless, as after a leader's snapshot.
///
/// Invariant: whenever `step` returns true, each account holds the totals at `revision` of its keys before `unscanned`.
final class UsageMeter {
  private struct Change {
    let row: Revision
    let key: Bytes
    /// Nil for a deletion.
    let valueSize: Int?
    let isCreate: Bool
    let account: PrefixAccount
  }

  private let store: Store
  let wait: DiskWait = DiskWait()
  private(set) var accounts: PrefixAccounts = PrefixAccounts()
  private(set) var revision: Int64
  /// While the meter advances: the next row to count, and the revision at which it stops.
  private var pass: (next: Revision, goal: Int64, slices: Int)?
  /// The value sizes that one transaction has put so far. It may change a key twice, which the index does not reveal.
  private var puts: (main: Int64, sizes: [Key: Int]) = (0, [:])
  /// The accounts whose scans take turns, so that a large prefix does not delay small ones.
  private var scanning: ArraySlice<PrefixAccount> = []
  private var pin: Int
  private var generation: Int

  init(_ store: Store) {
    self.store = store
    (revision, generation, pin) = (store.currentRevision, store.generation, store.pin(store.currentRevision))
  }

  deinit { store.unpin(pin) }

  var hasWork: Bool { pass != nil || !scanning.isEmpty || revision < store.completeRevision }

  /// Starts to measure the prefix if necessary. Nil if too many are measured.
  func account(of prefix: Bytes, now: Instant) -> PrefixAccount? {
    if let account = accounts[prefix] {
      account.askedAt = now
      return account
    }
    if accounts.all.count >= Limits.Ledger.prefixes {
      dropAccounts(idleFor: Limits.Ledger.configuredTime, now: now)
    }
    guard accounts.all.count < Limits.Ledger.prefixes else { return nil }
    let account = PrefixAccount(prefix, now: now)
    accounts[prefix] = account
    scanning.append(account)
    return account
  }

  func dropAccounts(idleFor time: TimeSpan, now: Instant) {
    for account in accounts.all.filter({ now - $0.askedAt >= time }) { accounts[account.prefix] = nil }
    scanning.removeAll { now - $0.askedAt >= time }
  }

  /// Does one slice of work. Returns true if the accounts may be read.
  func step() -> Bool {
    if generation != store.generation || !store.hasRows(from: revision) { restart() }
    let damagedReads = store.damagedReads
    follow()
    // A damaged value reads as empty, but may have been counted with its size.
    if store.damagedReads != damagedReads { restart() }
    guard pass == nil else { return false }
    var budget = Limits.Ledger.sliceRows
    while budget > 0, !wait.isPending, let account = scanning.popFirst() {
      scan(account, &budget)
      if account.unscanned != nil { scanning.append(account) }
    }
    return true
  }

  private func restart() {
    generation = store.generation
    arrive(at: store.currentRevision)
    scanning = ArraySlice(accounts.all)
    for account in scanning { (account.bytes, account.keys, account.unscanned) = (0, 0, account.prefix) }
  }

  private func arrive(at main: Int64) {
    store.unpin(pin)
    (revision, pin, pass, puts) = (main, store.pin(main), nil, (0, [:]))
  }

  /// The work of reading a row, counted in small rows.
  static func cost(_ valueSize: Int?) -> Int { 1 + (valueSize ?? 0) / Limits.Range.rowBytes }

  // MARK: The first scan

  private func scan(_ account: PrefixAccount, _ budget: inout Int) {
    guard let start = account.unscanned else { return }
    if start == account.prefix { readRecord(of: account) }
    let (found, next) = store.rows(
      in: KeyRange(start, RangeEnd.ofPrefix(account.prefix)), at: revision, count: budget)
    account.unscanned = next
    var isStopped = false
    // After a missing row, the loop only requests further ones, so that they are fetched together.
    for (key, row) in found {
      let size = budget > 0 ? store.valueSize(at: row, wait) : nil
      budget -= Self.cost(size)
      if let size, !isStopped {
        account.bytes += key.count + size
        account.keys += 1
      } else if !isStopped {
        (account.unscanned, isStopped) = (key, true)
      }
      if wait.requestedBytes >= Limits.DiskReads.aheadBytes { budget = 0 }
    }
    // Deleted keys may have used up the slice.
    budget = next == nil ? budget - 1 : 0
  }

  private func readRecord(of account: PrefixAccount) {
    account.record = CompactionRecord.revision(of: account.prefix, in: store)
    if account.record != nil { account.wasRegistered = true }
  }

  // MARK: Changes

  private func follow() {
    let (start, goal, slices) = pass ?? (Revision(main: revision + 1), store.completeRevision, 0)
    guard goal > revision else { return }
    var budget = min(Limits.Ledger.sliceRows + 8 * slices, Limits.Ledger.longestSliceRows)
    var (changes, next) = readChanges(from: start, through: goal, budget: budget)
    var isStopped = false
    for change in changes {
      if change.row.main != puts.main, !isStopped { puts = (change.row.main, [:]) }
      let replaced = budget > 0 ? replacedBytes(change) : nil
      budget -= Self.cost(replaced)
      if let replaced, !isStopped {
        count(change, replaced: replaced)
      } else if !isStopped {
        (next, isStopped) = (change.row, true)
      }
      if wait.requestedBytes >= Limits.DiskReads.aheadBytes { budget = 0 }
    }
    if let next { pass = (next, goal, slices + 1) } else { arrive(at: goal) }
  }

  /// One slice of the changes under measured prefixes, and the row to continue at.
  private func readChanges(from start: Revision, through goal: Int64, budget: Int) -> ([Change], Revision?) {
    var (changes, next, left): ([Change], Revision?, Int) = ([], nil, budget)
    let missing = store.scanSizes(from: start, through: goal, wait) { row, key, size, isCreate in
      guard left > 0 else {
        next = row
        return false
      }
      left -= Self.cost(size)
      if let account = accounts.innermost(of: key) {
        changes.append(Change(row: row, key: Bytes(key), valueSize: size, isCreate: isCreate, account: account))
      } else if key.first == 0, let record = CompactionRecord(Bytes(key), row),
        let account = accounts[record.prefix]
      {
        readRecord(of: account)
      }
      return true
    }
    return (changes, next ?? missing)
  }

  /// The size of the key-value pair that a change has replaced; nil while its row is being fetched.
  private func replacedBytes(_ change: Change) -> Int? {
    if change.isCreate { return 0 }
    if let size = puts.sizes[Key(change.key)] { return change.key.count + size }
    guard let row = store.row(of: change.key, at: change.row.main - 1) else { return 0 }
    return store.valueSize(at: row, wait).map { change.key.count + $0 }
  }

  private func count(_ change: Change, replaced: Int) {
    let added = change.valueSize.map { change.key.count + $0 } ?? 0
    change.account.add(bytes: added - replaced, keys: added.signum() - replaced.signum(), for: change.key)
    puts.sizes[Key(change.key)] = change.valueSize
  }
}
