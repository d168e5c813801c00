import EtcdRecovery

extension StartFacts {
  /// The lines of `--check-config`. If the member must ask its cluster first, the second one tells what follows a positive answer.
  package var forecast: [String] {
    let asksFirst = [.wait(.membership), .wait(.restoreCheck), .wait(.forceCheck)].contains(plan)
    return ["plan: \(plan)"] + (asksFirst ? ["then: \(planOfMember)"] : [])
  }
}

extension StartPlan: CustomStringConvertible {
  /// A keyword, a colon and an explanation.
  package var description: String {
    switch self {
    case .serve: "serve: run as a member with the data in the directory"
    case .bootstrap: "bootstrap: the directory has no WAL, so create a member without data"
    case .force: "force: drop all other members, and continue as a new cluster with this member's data"
    case .repair(let damage): "repair: replace the data with another member's copy, because \(damage.reason)"
    case .wait(let wait), .standBy(let wait): "wait: \(wait.text)"
    case .pledge: "wait: \(Wait.outcome.text)"
    case .setAside: "set-aside: keep the data in another directory, and join as a new member"
    case .installRestore: "install: complete an interrupted restore, and set the earlier data aside"
    case .proxy: "proxy: run as a proxy, without a member's data"
    case .refuse(let reason), .refuseData(let reason): "refuse: \(reason)"
    }
  }
}

extension StartPlan.Wait {
  fileprivate var text: String {
    switch self {
    case .admission: "there is no data, so join a cluster or bootstrap one"
    case .membership: "ask the cluster, and set the data aside if this member was removed or replaced"
    case .restoreCheck: "check that the restored data would not run beside the old cluster"
    case .forceCheck: "check that --force-new-cluster would not form a second cluster"
    case .takeover: "stop the other members for a restore or recovery"
    case .outcome:
      "a restore or recovery has stopped this member, which sets its data aside if that has taken effect"
    }
  }
}
