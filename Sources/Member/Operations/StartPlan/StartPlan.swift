import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdJoin
import EtcdRecovery

// StartPlan: decides what a start of `etcd` does with its data directory. `StartFacts.plan` has every rule, and `Launch` carries out the result.
//
// A process runs in stages, each with one plan. With `--join`, it begins in the lobby, where it answers other processes but takes no part in
// Raft. A stage that ends with a `Handover` executes the program again, which makes a new plan.
//
// No plan discards or overwrites data on its own authority. `force`, `installRestore` and `setAside` follow an operator's order, and `repair`
// replaces a copy only after it has fetched another one.

package enum StartPlan: Equatable {
  /// Run as a member with the data that is there.
  case serve
  /// Create the WAL of a new member, in a new or a running cluster.
  case bootstrap
  /// Make this member a cluster of one. Its copy becomes the truth, whatever its damage.
  case force(Force)
  case repair(Damage)
  /// Stay in the lobby.
  case wait(Wait)
  /// The same, with a proxy on the client ports.
  case standBy(Wait)
  /// Store this pledge, and then wait.
  case pledge(Takeover)
  /// Move the data into a `removed.TIME` directory, and then wait.
  case setAside(leavesCluster: Bool)
  /// Complete a switch to restored data that was committed and then interrupted.
  case installRestore
  case proxy
  case refuse(String)
  /// The member's data is lost or incomplete, so the error also says how to replace the member. With `--join`, the lobby follows.
  case refuseData(String)

  package enum Force: Equatable {
    /// `--force-new-cluster`. Unlike in the other cases, nobody has checked yet that the other members are gone.
    case flag
    case unfinished
    case recovery(OrderedRecovery)
  }

  /// What the lobby waits for.
  package enum Wait: Equatable {
    /// A bootstrap, or a place in a running cluster.
    case admission
    /// A sign that this member's cluster has neither removed nor replaced it.
    case membership
    /// A sign that restored data would not run beside the old cluster.
    case restoreCheck
    /// A sign that `--force-new-cluster` would not form a second cluster.
    case forceCheck
    /// The pledges of the others.
    case takeover(OrderedTakeover)
    /// The outcome of the takeovers to which this process has pledged.
    case outcome
  }
}

extension StartFacts {
  package var plan: StartPlan {
    if let contradiction { return .refuse(contradiction) }
    if isProxy { return .proxy }
    return settings.join.isOn ? planWithJoin : planOfMember
  }

  /// As in Go etcd, the data directory decides, and `--proxy` only if it is empty.
  package var isProxy: Bool { use == .nothing ? settings.proxy != "off" : use == .proxy && !settings.isWitness }

  // MARK: The lobby

  private var planWithJoin: StartPlan {
    if handover?.startsMember == true, hasData || assignment != nil { return planOfMember }
    let mayStartMember = handover?.preventsStart != true && !hasCommittedRestore
    // The other members have been dropped already.
    if mayStartMember, hasUnfinishedForce { return planOfMember }
    let isNewToJoin = hasData && !isRecordOfData
    if isNewToJoin, handover == .removed {
      return .refuse(
        "this member was removed, and cannot write to \(settings.dataDirectory). Move its data aside, and it joins again"
      )
    }
    if let recordProblem { return .refuse(recordProblem) }
    // The first start with `--join` has nothing to check.
    if isNewToJoin, mayStartMember, !needsRestoreCheck, !hasNewForceFlag { return planOfMember }
    if hasCommittedRestore { return .installRestore }
    let wait = wait(isPledged: !validRecord.pledges.isEmpty)
    return switch handover {
    case .pledged(let takeover): .pledge(takeover)
    case .rejoin(let leavesCluster) where hasData: .setAside(leavesCluster: leavesCluster)
    case .standby: .standBy(wait)
    default: .wait(wait)
    }
  }

  /// The lobby asks again when it has stored or released a pledge, or has dismissed `--force-new-cluster`.
  package func wait(isPledged: Bool) -> StartPlan.Wait {
    if case .takeover(let order) = handover { return .takeover(order) }
    let wantsForce = hasData && hasNewForceFlag
    if isPledged, !wantsForce { return .outcome }
    guard hasData else { return .admission }
    if case .failed = handover { return .membership }
    if needsRestoreCheck { return .restoreCheck }
    return wantsForce ? .forceCheck : .membership
  }

  // MARK: The member

  var planOfMember: StartPlan {
    if let mismatch { return .refuseData(mismatch) }
    if force == nil, let damage = damage ?? handover?.damage { return plan(for: damage) }
    if case .recovery = force, !hasWAL || settings.isWitness {
      return .refuseData("cannot recover the cluster from \(directory.path), which holds no keys")
    }
    guard hasWAL else { return remains.map(StartPlan.refuseData) ?? .bootstrap }
    return force.map(StartPlan.force) ?? .serve
  }

  /// It also applies to damage that is found only while the data is opened.
  package func plan(for damage: Damage) -> StartPlan {
    // A WAL that is missing altogether may be on a disk that is not mounted. A repair notes the loss before it moves a WAL.
    let isLossCertain = hasWAL || damage.isLogLost
    return isLossCertain && mayRepair ? .repair(damage) : .refuseData(damage.reason)
  }

  package var mayRepair: Bool { hasRepairSource && force == nil }

  package var force: StartPlan.Force? {
    if case .recover(let recovery) = handover { return .recovery(recovery) }
    if hasUnfinishedForce { return .unfinished }
    return hasNewForceFlag ? .flag : nil
  }

  /// The flag is easily left in an environment file, so it counts only if the previous start did not have it.
  private var hasNewForceFlag: Bool { settings.forceNewCluster && !hasForceMarker }

  // MARK: Flags that contradict the directory

  /// `--check-config`, a reload and an upgrade fail for this reason too.
  package var contradiction: String? {
    if let useProblem { return useProblem }
    if isProxy { return settings.proxy == "off" ? refusalOfImpliedProxy : nil }
    if settings.proxy == "readonly" { return "cannot start as --proxy readonly: \(reasonForMember)" }
    if isBridge { return Self.proxyBecomesMember }
    return refusalOfOtherRole ?? refusalWithoutSecret ?? (settings.join.isOn ? nil : refusalWithoutJoin)
  }

  package var warning: String? {
    settings.proxy == "on" && !isProxy
      ? "--proxy on is ignored and a member starts, because \(reasonForMember)" : nil
  }

  package static let proxyBecomesMember: String =
    "the new configuration would turn this proxy into a member; check proxy and data-dir"

  private var reasonForMember: String {
    "\(settings.dataDirectory) contains the data of a \(use.rawValue). To run a proxy, give it a --data-dir of its own"
  }

  /// Without `--proxy`, only the directory tells the mode. Go etcd assumes a writable proxy.
  private var refusalOfImpliedProxy: String? {
    // A member that finds its discovery token full becomes a writable proxy, and restarts with the same flags.
    let isFallback =
      !settings.discovery.url.isEmpty && settings.discoveryFallback == "proxy"
      && settings.isSet("initial-advertise-peer-urls")
    let isWritable = wasWritableProxy || isFallback
    if isWritable, !wasReadOnlyProxy { return nil }
    return
      "\(settings.dataDirectory) contains the data of a proxy that \(wasReadOnlyProxy ? "was" : "may have been") readonly, "
      + "but --proxy is off. Start it with --proxy readonly, or with --proxy on to allow writes"
  }

  private var refusalOfOtherRole: String? {
    let start = "the directory \(directory.path) belongs to a"
    return switch (use, settings.isWitness) {
    case (.proxy, _): "\(start) proxy; this member needs one of its own"
    case (.witness, false): "\(start) witness, which has no keys; start it with --witness"
    case (.member, true):
      "\(start) member with data; to make it a witness, remove the member and add it with `etcdctl member add --witness`"
    default: nil
    }
  }

  private var refusalWithoutJoin: String? {
    if hasCommittedRestore {
      return
        "a restore into \(directory.path) was interrupted after its commit. Start with --join, which completes it"
    }
    let advice = "Start with --join, or remove \(directory.member)/join"
    // A standby that has lost its flags would bootstrap an empty cluster at an address that clients use.
    if !hasData, settings.isNewCluster, let cluster = record.knownCluster {
      return
        "this data directory has waited to join the cluster \(cluster). \(advice) to bootstrap a new cluster"
    }
    guard hasData, !settings.forceNewCluster else { return nil }
    // Only the lobby can learn the outcome of a takeover.
    guard let pledge = record.pledges.first else { return recordProblem }
    return
      "this member has stopped for a restore or recovery on \(pledge.coordinator.name), and could form a second cluster. "
      + "\(advice) if that command has not taken effect"
  }
}
