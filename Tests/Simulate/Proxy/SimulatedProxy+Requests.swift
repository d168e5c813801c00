import EtcdBase
import EtcdMVCC
import EtcdMirror
import EtcdWatchers
import EtcdWire

// Clients' requests: reads are answered from the mirror where it can, everything else is passed on.

/// A client's read that waits for a confirmation.
private final class ConfirmedRead: MirrorReader {
  private unowned let proxy: SimulatedProxy
  private let process: Int
  private let number: Int

  init(_ proxy: SimulatedProxy, _ number: Int) {
    self.proxy = proxy
    process = proxy.process
    self.number = number
  }

  func mirrorReplied(_ outcome: MirrorOutcome) {
    guard proxy.process == process else { return }
    switch outcome {
    case .current: proxy.serve(number, isOld: false)
    case .old: proxy.serve(number, isOld: true)
    case .passOn: proxy.passOn(number)
    }
  }
}

extension SimulatedProxy {
  func canServe(_ watch: WatchCreateRequest) -> Bool { mirror.canServe(watch, now: now) }

  func begin(_ number: Int) {
    let access: MirrorAccess
    switch world.operations[number].request {
    case .range(let range): access = mirror.access(to: range, now: now)
    case .txn(let txn) where txn.isReadOnly: access = mirror.access(to: txn, now: now)
    default: access = .passOn
    }
    switch access {
    case .now(let isOld): serve(number, isOld: isOld)
    case .afterConfirmation(let revision):
      mirror.wait(ConfirmedRead(self, number), revision: revision, now: now)
      turn()
    case .passOn: passOn(number)
    }
  }

  fileprivate func passOn(_ number: Int) {
    world.count(.readPassedOn)
    world.operations[number].proxy = nil
    if isCut { return }
    world.agenda.add(.request(number), at: world.now + world.clientLatency())
  }

  fileprivate func serve(_ number: Int, isOld: Bool) {
    let operation = world.operations[number]
    do throws(RPCStatus) {
      let revision: Int64
      switch operation.request {
      case .range(let range):
        var response = try mirror.store.range(range)
        response.header = mirror.header
        world.answer(number, .range(response), by: name, isOld: isOld)
        revision = mirror.header.revision
        check(revision, isSerializable: range.serializable, isOld)
      case .txn(let txn):
        var none: [Change] = []
        let rules = TxnRules(skipsTopLevelRanges: false, needsReply: true)
        world.answer(
          number, .txn(try mirror.store.txn(txn, rules: rules, into: &none).response), by: name, isOld: isOld)
        check(mirror.header.revision, isSerializable: txn.isSerializable, isOld)
      default: break
      }
      world.count(isOld ? .oldRead : .mirroredRead)
    } catch {
      // The mirror has cut its history meanwhile. The cluster may still have it.
      passOn(number)
    }
  }

  /// The state of a process never goes back, and is not older than allowed.
  private func check(_ revision: Int64, isSerializable: Bool, _ isOld: Bool) {
    expect(revision >= shown, "\(name) shows \(revision) after \(shown)")
    shown = revision
    guard isSerializable || isOld else { return }
    let age = isOld ? max(options.maxStaleness, options.outageStaleness) : options.maxStaleness
    if age == .always { return }
    let oldest = world.truth.revision(at: world.now - age.nanoseconds)
    expect(revision >= oldest, "\(name) shows \(revision); \(oldest) was the newest \(age.seconds) s ago")
  }
}
