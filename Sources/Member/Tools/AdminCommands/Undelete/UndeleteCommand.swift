import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdOfflineCommands

// undelete: writes deleted and overwritten keys back into a running cluster. Etcd has no such command.
//
// `UndeletePlanner` compares the old state with the present one and makes an `UndeletePlan`. `UndeleteWriter` carries it out.

extension Command {
  package static let undelete: Command = Command(
    use: "undelete [options] <prefix>", short: "Restores deleted or overwritten keys",
    long: """
      Shows the keys with this prefix that are gone or were overwritten since --at or --rev, and writes their old values back.
      --deletion undoes one deletion. Without these flags it undoes the newest one below the prefix.
      The prefix '' means all keys.

      A key that was created again stays unless you give --overwrite. A key that changes while the command runs always stays. On a
      terminal the command asks before it writes. It is safe to run it again. At the end it reports what is still missing or
      different, with the command that restores it.

      The old values come from the store's history. If that is compacted, name a backup with --from.
      """,
    flags: [
      .text(
        "at",
        "Go back to this time, such as 2026-12-01T03:00:00Z or '2026-12-01 03:00' (local time), or by an age such as 10m or 1d"
      ),
      .integer("rev", "Go back to this revision"),
      .integer("deletion", "Write only the keys that were deleted at this revision"),
      .text(
        "from",
        "Backups to read compacted revisions from: a --backup-dir directory, s3://BUCKET/PREFIX or a snapshot file"
      ),
      .bool("only-deleted", "Leave overwritten keys as they are"),
      .bool("overwrite", "Also replace the values of keys that were created again"),
      .bool("dry-run", "List every key of the plan, and write nothing"),
      .text("range-end", "Restore the range from <prefix> up to, but not including, this key; '' means no end"),
      .bool("single-key", "Only the key <prefix> itself"),
      .bool("drop-leases", "Write keys whose lease has ended too, without a lease"),
      .bool(
        "other-cluster",
        "--from is of another cluster, or from before a restore: write only missing keys, from it alone"),
      .text(
        "history",
        "If --from has backups of several clusters: the system or timeline to use, as `backup list` shows it"),
      Invocation.yesFlag,
    ] + Command.backupFlags, isOurs: true, run: runUndelete)
}

private func runUndelete(_ invocation: Invocation) throws(Failure) {
  let options: UndeleteOptions = try UndeleteOptions(invocation)
  let printer: Printer = try invocation.printer()
  try printer.require(.simple, .json)
  // Refused transactions are part of the work, and the report names what matters of them.
  invocation.logsFailedAttempts = false
  let plan: UndeletePlan = try Failure.describing { try UndeletePlanner(invocation, options).plan() }
  let report: UndeleteReport = UndeleteReport(plan, printer, try UndeleteAdvice(invocation))
  let isDryRun: Bool = invocation.flags.bool("dry-run")
  let asks: Bool = invocation.needsConfirmation && !isDryRun && plan.writeCount > 0
  try report.showPlan(listsAll: isDryRun, isAsking: asks)
  if asks, !Terminal.confirms("Write \(keysText(plan.writeCount)) back?") {
    throw Failure(.error, "nothing was written")
  }
  try report.showResults(isDryRun: isDryRun) { () throws(Failure) in
    try UndeleteWriter(invocation, plan, dropsLeases: options.dropsLeases, report).run()
  }
}

/// `1 key`, `83 keys`.
func keysText(_ count: some BinaryInteger) -> String { count == 1 ? "1 key" : "\(count) keys" }

/// The arguments and flags of `undelete`, checked.
struct UndeleteOptions {
  enum Moment: Equatable {
    case newestDeletion
    case revision(Int64)
    /// The keys that were deleted at this revision.
    case deletion(Int64)
    /// Nanoseconds since 1970.
    case time(Int64)
  }

  /// Never a single key: that is a range of one.
  let range: KeyRange
  let moment: Moment
  let writesOverwritten: Bool
  let replacesRecreated: Bool
  let dropsLeases: Bool
  let isOtherCluster: Bool

  init(_ invocation: Invocation) throws(Failure) {
    let flags: FlagValues = invocation.flags
    try invocation.expectArguments(1, "undelete command needs one argument as prefix; '' means all keys")
    range = try Self.range(invocation)
    moment = try Self.moment(flags, now: invocation.loop.wallNanoseconds)
    dropsLeases = flags.bool("drop-leases")
    isOtherCluster = flags.bool("other-cluster")
    // Only the revisions of the same cluster tell an overwritten key from one that was created anew.
    replacesRecreated = flags.bool("overwrite")
    writesOverwritten =
      (flags.isChanged("at") || flags.isChanged("rev")) && !flags.bool("only-deleted")
      && (!isOtherCluster || replacesRecreated)
    for name in ["other-cluster", "history"] + Command.backupFlags.map(\.name)
    where flags.isChanged(name) && !flags.isChanged("from") {
      throw .badArguments("--\(name) needs --from")
    }
  }

  private static func range(_ invocation: Invocation) throws(Failure) -> KeyRange {
    let given: Bytes = invocation.arguments[0].bytes
    let (key, prefixEnd): (Bytes, Bytes) = RangeEnd.range(ofPrefix: given)
    let isSingle: Bool = invocation.flags.bool("single-key")
    if isSingle, given.isEmpty { throw .badArguments("--single-key needs a key") }
    guard invocation.flags.isChanged("range-end") else {
      return KeyRange(key, isSingle ? key + [0] : prefixEnd)
    }
    if isSingle { throw .badArguments("--range-end and --single-key exclude each other") }
    let end: Bytes = rangeEnd(in: invocation.words)
    if end.isEmpty { return KeyRange(key, RangeEnd.open) }
    guard compareBytes(key, end) < 0 else {
      throw .badArguments("--range-end must be greater than the first key")
    }
    return KeyRange(key, end)
  }

  /// The flag's value is text, but a key may be any bytes.
  static func rangeEnd(in words: [Argument]) -> Bytes {
    let (flag, joined): (Bytes, Bytes) = ("--range-end".bytes, "--range-end=".bytes)
    var (end, rest): (Bytes, ArraySlice<Argument>) = ([], words[...])
    while let word: Bytes = rest.popFirst()?.bytes, word != "--".bytes {
      if word == flag { end = rest.popFirst()?.bytes ?? [] }
      if word.starts(with: joined) { end = Bytes(word.dropFirst(joined.count)) }
    }
    return end
  }

  static func moment(_ flags: FlagValues, now: Int64) throws(Failure) -> Moment {
    if flags.isChanged("deletion") {
      guard flags.integer("deletion") > 1 else { throw .badArguments("--deletion must be a revision above 1") }
      for other in ["at", "rev"] where flags.isChanged(other) {
        throw .badArguments("--\(other) and --deletion exclude each other")
      }
      return .deletion(flags.integer("deletion"))
    }
    switch (flags.isChanged("at"), flags.isChanged("rev")) {
    case (true, true): throw .badArguments("--at and --rev exclude each other")
    case (false, false): return .newestDeletion
    case (false, true):
      guard flags.integer("rev") > 0 else { throw .badArguments("--rev must be positive") }
      return .revision(flags.integer("rev"))
    case (true, false): return .time(try time(flags.text("at"), now: now))
    }
  }

  private static func time(_ text: String, now: Int64) throws(Failure) -> Int64 {
    if let age: TimeSpan = TypedTime.age(text), age > .zero {
      let time: Int64 = max(0, now - age.nanoseconds)
      // The members know whole seconds for much longer than fractions.
      return age.nanoseconds % 1_000_000_000 == 0 ? time / 1_000_000_000 * 1_000_000_000 : time
    }
    guard let time: Int64 = TypedTime.nanoseconds(text), time >= 0 else {
      throw .badArguments(
        "--at \(text): a time such as 2026-12-01T03:00:00Z or 2026-12-01T04:00:00+01:00 is expected, or an age such as 10m"
      )
    }
    guard time <= now else {
      throw .badArguments(
        "--at \(text) is in the future: it is \(CivilTime(nanoseconds: now).text(decimals: 0))")
    }
    return time
  }
}
