import EtcdBase
import EtcdDiagnosis
import EtcdJoin
import EtcdRecovery

/// Why the previous stage of this process has ended. It is not stored, so neither an order nor a bug that looks like damage has an effect
/// on a start by the supervisor.
package enum Handover: Equatable, Sendable {
  /// The directory or the cluster has changed, so the lobby must look again.
  case recheck
  case standby
  /// A peer has said that the member was removed.
  case removed
  /// The process with this title runs on a clone of the volume.
  case cloned(String)
  /// The member could not start or go on with its data, for this reason.
  case failed(String)
  /// The member has stopped for the takeover of another process.
  case pledged(Takeover)
  /// An operator's order; see `RecoveryOrder.leavesCluster`.
  case rejoin(leavesCluster: Bool)
  /// An operator's order to restore or recover, for which the others must stop first.
  case takeover(OrderedTakeover)
  /// The lobby lets the member start, and has found its peers there.
  case admitted(PeerRoutes)
  /// The lobby has just switched to restored data.
  case restored
  /// An operator's order, which needs no further check.
  case recover(OrderedRecovery)
  /// The member has found stored data that breaks a rule.
  case damaged(String)
  /// A memory fault or an abort, which either a damaged page or a bug can cause. The text is the number of the signal.
  case crashed(String)

  var startsMember: Bool {
    switch self {
    case .admitted, .restored, .recover, .damaged, .crashed: true
    default: false
    }
  }

  /// The member must not start with its present data.
  package var preventsStart: Bool {
    switch self {
    case .failed, .pledged, .rejoin, .takeover: true
    default: false
    }
  }

  package var isFault: Bool { if case .crashed = self { true } else { damage != nil } }
  /// A crash is none: only the verification of the store decides.
  var damage: Damage? { if case .damaged(let reason) = self { Damage(reason) } else { nil } }
  package var routes: PeerRoutes? { if case .admitted(let routes) = self { routes } else { nil } }
  package var order: OrderedTakeover? { if case .takeover(let order) = self { order } else { nil } }

  /// Release 0.6.0 uses the first four words too, and passes them on in an upgrade.
  package var encoded: (word: String, value: JSONValue?) {
    switch self {
    case .recheck: ("lobby", nil)
    case .standby: ("proxy", nil)
    case .removed: ("removed", nil)
    case .admitted(let routes): ("member", routes.json)
    case .cloned(let title): ("cloned", title.json)
    case .failed(let reason): ("failed", reason.json)
    case .pledged(let takeover): ("pledged", takeover.json)
    case .rejoin(let leavesCluster): ("rejoin", leavesCluster.json)
    case .takeover(let order): ("takeover", order.json)
    case .restored: ("restored", nil)
    case .recover(let recovery): ("recover", recovery.json)
    case .damaged(let reason): ("damaged", reason.json)
    case .crashed(let signal): ("crashed", signal.json)
    }
  }

  /// Nil for an unknown word, or a value of the wrong type.
  package init?(word: String, value: JSONValue) {
    let candidates: [Handover?] = [
      .recheck, .standby, .removed, .restored, .admitted(PeerRoutes(json: value) ?? PeerRoutes()),
      value.string.map(Self.cloned), value.string.map(Self.failed), Takeover(json: value).map(Self.pledged),
      value.bool.map(Self.rejoin), OrderedTakeover(json: value).map(Self.takeover),
      OrderedRecovery(json: value).map(Self.recover), value.string.map(Self.damaged),
      value.string.map(Self.crashed),
    ]
    guard let found = candidates.compactMap(\.self).first(where: { $0.encoded.word == word }) else {
      return nil
    }
    self = found
  }
}
