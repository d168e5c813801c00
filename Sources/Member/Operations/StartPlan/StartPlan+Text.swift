import EtcdRecovery

extension StartPlan: CustomStringConvertible {
  /// For `--check-config`: a keyword, a colon and an explanation.
  package var description: String {
    switch self {
    case .serve: "serve: run as a member with the data in the directory"
    case .bootstrap: "bootstrap: the directory has no WAL, so create a member without data"
    case .force: "force: drop all other members, and continue as a new cluster with this member's data"
    case .repair(let damage): "repair: replace the data with another member's copy, because \(damage.reason)"
    case .wait(.admission), .standBy(.admission): "wait: there is no data, so join a cluster or bootstrap one"
    case .wait(.membership), .standBy(.membership):
      "wait: ask the cluster, then serve the data, or set it aside if this member was removed or replaced"
    case .wait(.restoreCheck), .standBy(.restoreCheck):
      "wait: serve the restored data once no old member is running"
    case .wait(.forceCheck), .standBy(.forceCheck):
      "wait: ask the cluster, then force a new one with this member's data if it has no leader"
    case .wait, .standBy, .pledge:
      "wait: a restore or recovery has stopped this member, and may replace its data"
    case .setAside: "set-aside: keep the data in another directory, and join as a new member"
    case .installRestore: "install: complete an interrupted restore, and set the earlier data aside"
    case .proxy: "proxy: run as a proxy, without a member's data"
    case .refuse(let reason), .refuseData(let reason): "refuse: \(reason)"
    }
  }
}
