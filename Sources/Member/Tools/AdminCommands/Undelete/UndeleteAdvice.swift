import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdOfflineCommands

/// Says what an `undelete` leaves missing or different, with the command that restores it.
struct UndeleteAdvice {
  private let call: EtcdctlCall
  /// The arguments that name the keys and the source. Each command repeats them. Keys may be any bytes.
  private let flags: [Argument]
  private let prefix: Argument

  init(_ invocation: Invocation) throws(Failure) {
    call = try EtcdctlCall(invocation)
    prefix = invocation.arguments[0]
    let kept: [String] =
      ["range-end", "single-key", "from", "other-cluster", "history", "drop-leases"]
      + Command.backupFlags.map(\.name)
    flags = kept.filter(invocation.flags.isChanged).compactMap { name in
      if name == "range-end" {
        return Argument("--range-end=".bytes + UndeleteOptions.rangeEnd(in: invocation.words))
      }
      if invocation.flags.bool(name) { return Argument("--\(name)") }
      let text: String = invocation.flags.text(name)
      return text.isEmpty ? nil : Argument("--\(name)=\(text)")
    }
  }

  private func command(_ more: String...) -> String {
    let separator: [Argument] = prefix.bytes.first == UInt8(ascii: "-") ? ["--"] : []
    let words: [Argument] = flags + more.map { Argument($0) } + separator + [prefix]
    return call("undelete") + words.map { " " + shellQuoted($0.bytes) }.joined()
  }

  /// - Parameter counts: the keys by their fate, after writing.
  func lines(_ plan: UndeletePlan, _ counts: [KeyFate: Int]) -> [String] {
    var lines: [String] = []
    let state: String = plan.isOneDeletion ? "--deletion=\(plan.revision + 1)" : "--rev=\(plan.revision)"
    let different: Int = [.createdAnew, .keptOverwritten, .changedMeanwhile].reduce(0) {
      $0 + counts[$1, default: 0]
    }
    if different > 0 {
      lines.append(
        "Still different from revision \(plan.revision): \(keysText(different)), written since. To replace the newer values with the old ones:"
      )
      lines.append("  " + command(state, "--overwrite"))
    }
    if let count: Int = counts[.leaseEnded] {
      lines.append(
        "Still missing: \(keysText(count)) whose lease has ended. To write them without a lease, so that they never expire:"
      )
      lines.append("  " + command(state, "--drop-leases"))
    }
    if let revision: Int64 = plan.uncheckedRevision {
      let remedy: String =
        flags.contains { $0.text.hasPrefix("--from=") } ? "" : " To check that, add --from with a backup."
      lines.append(
        "Not checked: keys that were deleted up to revision \(revision) may still be missing, because the history is compacted.\(remedy)"
      )
    }
    guard let (earlier, isPartial) = plan.earlier else { return lines }
    let bound: String = isPartial ? "at least " : ""
    if earlier.inSeries > 0 {
      lines.append(
        "Still missing: \(bound)\(keysText(earlier.inSeries)) of earlier deletions, from revision \(earlier.start) on. To restore those too:"
      )
      lines.append("  " + command("--rev=\(earlier.start - 1)", "--only-deleted"))
    }
    if let last: Int64 = earlier.lastBefore {
      lines.append(
        "Still missing: \(bound)\(keysText(earlier.beforeSeries)) deleted up to revision \(last). To restore those of that revision:"
      )
      lines.append("  " + command("--deletion=\(last)"))
    }
    return lines
  }
}
