import EtcdBase
import EtcdCLI
import EtcdOfflineCommands
import EtcdWire

/// Prints the plan and the results of `undelete`, key by key, and counts them.
final class UndeleteReport {
  private let plan: UndeletePlan
  private let advice: UndeleteAdvice
  private let isJSON: Bool
  private let isHex: Bool
  /// Of the keys that were to be written.
  private var results: [KeyFate: Int] = [:]
  private var hasJSONKeys: Bool = false

  init(_ plan: UndeletePlan, _ printer: Printer, _ advice: UndeleteAdvice) {
    self.advice = advice
    self.plan = plan
    isJSON = printer.format == .json
    isHex = printer.isHex
  }

  func count(_ fate: KeyFate) -> Int { results[fate, default: 0] }

  /// With `-w json`, only a person who is asked gets this text, on standard error.
  func showPlan(listsAll: Bool, isAsking: Bool) throws(Failure) {
    guard isAsking || !isJSON else { return }
    func show(_ line: String) { if isJSON { Output.errorLine(line) } else { Output.line(line) } }
    plan.notes.forEach(show)
    show("Compared with revision \(plan.revision), from \(plan.backup ?? "the store's history"):")
    var listed: [KeyFate: Int] = [:]
    try Failure.describing {
      try plan.forEach { step in
        listed[step.fate, default: 0] += 1
        if listsAll || listed[step.fate, default: 0] <= Limits.Undelete.listedKeys {
          show(line(step.pair.key, step.fate))
        }
      }
    }
    if !listsAll, listed.values.contains(where: { $0 > Limits.Undelete.listedKeys }) {
      show("  ... (--dry-run lists all)")
    }
    var parts: [String] = KeyFate.allCases.compactMap { fate in plan.counts[fate].map { "\($0) \(fate.text)" } }
    if plan.createdCount > 0 { parts.append("\(plan.createdCount) created since (kept)") }
    show(parts.isEmpty ? "no difference" : parts.joined(separator: ", "))
  }

  /// Runs `write`, which calls `add`. The sums are printed after a failure too.
  func showResults(isDryRun: Bool, _ write: () throws(Failure) -> Void) throws(Failure) {
    if isJSON {
      let head: JSONValue = JSONValue([
        "revision": .integer(plan.revision), "backup": plan.backup.map { .string($0) },
      ])
      Output.write(head.serialized().dropLast() + ",\"keys\":[".bytes)
    }
    defer { showSums(isDryRun: isDryRun) }
    if isJSON {
      try Failure.describing {
        try plan.forEach { if isDryRun || !$0.fate.isToBeWritten { showJSON($0.pair.key, $0.fate) } }
      }
    }
    if !isDryRun { try write() }
    if count(.refused) > 0 { throw Failure(.error, "the cluster refused \(keysText(count(.refused)))") }
  }

  func add(_ key: Bytes, _ fate: KeyFate, reason: String? = nil) {
    results[fate, default: 0] += 1
    if isJSON { return showJSON(key, fate, reason: reason) }
    if fate != .written { Output.line(line(key, fate) + (reason.map { ": " + $0 } ?? "")) }
  }

  private func showSums(isDryRun: Bool) {
    let all: [KeyFate: Int] = plan.counts.merging(results, uniquingKeysWith: +)
    defer { advice.lines(plan, all).forEach { Output.errorLine($0) } }
    if isJSON {
      let counts: [JSONValue.Member] =
        KeyFate.allCases.map { JSONValue.Member($0.rawValue, .integer(all[$0, default: 0])) }
        + [JSONValue.Member("createdSince", .integer(plan.createdCount))]
      return Output.line("],\"counts\":".bytes + JSONValue.object(counts).serialized() + "}".bytes)
    }
    if isDryRun { return Output.line("\(keysText(plan.writeCount)) would be written back") }
    let open: Int = plan.writeCount - results.values.reduce(0, +)
    let rest: [String] = KeyFate.allCases.filter { $0 != .written }.compactMap { fate in
      results[fate].map { "\($0) \(fate.text)" }
    }
    Output.line(
      (["\(keysText(count(.written))) written back"] + rest + (open > 0 ? ["\(open) not done"] : [])).joined(
        separator: ", "))
  }

  private func showJSON(_ key: Bytes, _ fate: KeyFate, reason: String? = nil) {
    if exchange(&hasJSONKeys, with: true) { Output.write(",") }
    let entry: JSONValue = JSONValue([
      "key": .string(Base64.encode(key)), "state": .string(fate.rawValue), "reason": reason.map { .string($0) },
    ])
    Output.write(entry.serialized())
  }

  /// A key is quoted if it has bytes that a terminal would not show.
  private func line(_ key: Bytes, _ fate: KeyFate) -> String {
    let quoted: String = goQuoted(key)
    let name: String =
      isHex
      ? key.map { "\\x" + hex([$0]) }.joined() : quoted.utf8.count == key.count + 2 ? String(utf8: key) : quoted
    return "  " + fate.text + String(repeating: " ", count: max(1, 26 - fate.text.count)) + name
  }
}

extension KeyFate {
  fileprivate var text: String {
    switch self {
    case .gone: "gone"
    case .overwritten: "overwritten"
    case .recreated: "created anew"
    case .createdAnew: "created anew (kept)"
    case .keptOverwritten: "overwritten (kept)"
    case .leaseEnded: "lease ended (skipped)"
    case .lock: "lock (skipped)"
    case .alreadyBack: "already back"
    case .written: "written back"
    case .changedMeanwhile: "changed meanwhile (kept)"
    case .refused: "refused"
    }
  }
}
