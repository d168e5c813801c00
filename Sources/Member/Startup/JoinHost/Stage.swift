import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdJoin
import EtcdLifecycle
import EtcdPlatform
import EtcdStartPlan
import EtcdTelemetry

/// One run of the program in a process, which carries out one `StartPlan`. The next stage executes the `RunningProgram` again, so nothing in
/// memory survives, whatever damaged data did to it.
///
/// One variable carries the `Handover`, as its word and a JSON object. Between changes of stage it holds only a word, for an upgrade in place.
package struct Stage: Sendable {
  /// Nil in the first stage.
  package let handover: Handover?
  /// How often damage has ended a stage of this process.
  private let repairs: Int64

  /// Takes over what the previous stage has passed on.
  package init() {
    // Release 0.6.0 executes the installed file between its stages, and may have left an order here. A rollback must not carry it out.
    ProcessEnvironment["MEMBER_HANDOVER"] = nil
    let text = ProcessEnvironment[RunningProgram.stageVariable] ?? ""
    let (word, details) = text.cut(at: " ") ?? (text, "")
    let json = try? JSONValue(parsing: details.bytes)
    handover = Handover(word: word, value: json?["value"] ?? .null)
    repairs = json?["repairs"]?.int64 ?? 0
    Resolver.inherit(json?["addresses"].flatMap { [String: [String]](json: $0) } ?? [:])
  }

  /// Sets the handover for the program that an upgrade in place would execute.
  package func resumeAfterUpgrade(as next: Handover?) {
    ProcessEnvironment[RunningProgram.stageVariable] = next?.encoded.word
  }

  /// The caller keeps the listening sockets, and ends this program as the result says.
  package func enter(_ next: Handover) -> ProgramEnd {
    ProcessEnvironment[RunningProgram.stageVariable] = Self.text(next, repairs, Resolver.knownAddresses)
    return .nextStage
  }

  /// From now on damaged data leads to the next stage instead of a crash. The store is mapped, so a damaged page may cause a memory fault.
  package func restartOnDamage() {
    guard repairs < Limits.Repair.restarts else { return }
    RunningProgram.executeOnFault(afterCrash: Self.text(.crashed(RunningProgram.signalMark), repairs + 1)) {
      restart(damage: "the store is damaged: \($0)")
    }
  }

  /// Any thread may call it. Returns only if the program cannot be executed, or was too often.
  package func restart(damage: String) {
    if repairs < Limits.Repair.restarts {
      RunningProgram.execute(stage: Self.text(.damaged(damage), repairs + 1))
    }
  }

  private static func text(_ next: Handover, _ repairs: Int64, _ addresses: [String: [String]] = [:]) -> String
  {
    let details = JSONValue(["value": next.encoded.value, "repairs": repairs.json, "addresses": addresses.json])
    return next.encoded.word + " " + String(utf8: details.serialized())
  }
}
