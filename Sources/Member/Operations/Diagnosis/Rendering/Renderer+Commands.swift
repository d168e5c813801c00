import EtcdBase

extension Renderer {
  /// Nil if the cluster would refuse the command. The step has only a text where the command does not fit the deployment.
  func step(running command: RemedyCommand) -> Finding.Step? {
    typealias Step = Finding.Step
    guard hasQuorum || !command.needsQuorum else { return nil }
    switch command {
    case .start(let member, let deployment): return control("start", member, deployment)
    case .restart(let member, let deployment): return control("restart", member, deployment)
    case .synchronizeClock(let member, .systemd):
      return Step("on the machine of \(member)", run: "timedatectl set-ntp true")
    case .synchronizeClock(let member, let deployment):
      return Step(
        "enable time synchronization (NTP) on the \(deployment == .kubernetes ? "node" : "host") that runs \(member)"
      )
    case .replace(let member, let argument, let isServing, let isWitness, let endpoints):
      // A witness never runs with --join, so it cannot rejoin by itself.
      if usesJoin, !isWitness { return step(running: .rejoin(member)) }
      return Step(
        "replace \(member)",
        run: etcdctl(["member", "replace"] + (isServing ? ["--force"] : []) + [argument], at: endpoints))
    case .removeUnstarted(let id, let endpoints):
      return Step("or remove it", run: etcdctl("member", "remove", id.hex, at: endpoints))
    case .removeLearner(let id, let endpoints):
      return Step(
        "remove the learner, so that it can be added again",
        run: etcdctl("member", "remove", id.hex, at: endpoints))
    case .removeWitness(let id, let endpoints):
      return Step("or remove the witness", run: etcdctl("member", "remove", id.hex, at: endpoints))
    case .add(let member, let urls, let endpoints):
      return Step(
        "to join the running cluster, start with the settings that this command prints",
        run: etcdctl("member", "add", member, "--peer-urls=" + urls.joined(separator: ","), at: endpoints))
    case .promote(let id): return Step("", run: etcdctl("member", "promote", id.hex))
    case .moveLeader(let member, let id, let url, let isTemporary):
      return Step(
        "transfer leadership to \(member)"
          + (isTemporary ? " (for a minute, unless you lower the leader's --leader-priority)" : ""),
        run: etcdctl("move-leader", id.hex, at: [url]))
    case .recoverSpace(let hasRecentDeletions):
      let caution =
        hasRecentDeletions ? "first undelete any keys that were deleted by mistake (see below), then " : ""
      return Step(caution + "remove old revisions", run: etcdctl("space", "recover"))
    case .defragment(let url): return Step("", run: etcdctl("defrag", at: [url]))
    case .disarm: return Step("when the data is correct, disarm the alarm", run: etcdctl("alarm", "disarm"))
    case .undelete(let arguments): return Step("if that was a mistake", run: etcdctl() + " " + arguments)
    case .undeleteFromBackups(let arguments, let member, let target, let isEncrypted):
      let needs: [String] =
        (isEncrypted ? ["--encryption-key-file"] : [])
        + (target.hasPrefix("s3://") ? ["the member's S3 settings"] : [])
      return Step(
        "if that was a mistake, run this where the backups of \(member) can be read"
          + (needs.isEmpty ? "" : ", adding " + list(needs)),
        run: etcdctl("undelete", "--from=" + target) + arguments.drop { $0 != " " })
    case .restoreFromBackups(let member, let flags):
      return Step(
        "alternatively, restore it into the data directory of \(member), on that machine only",
        run: etcdctl(["snapshot", "restore"] + flags))
    case .initialize where etcdctl.helmRelease != nil:
      return Step(
        "if this is a new cluster, wait for the chart's bootstrap job. If there is none, " + helmBootstrap)
    case .forceInitialization where etcdctl.helmRelease != nil:
      return Step(
        helmBootstrap + ", and force the bootstrap only while the chart's bootstrap job is waiting",
        run: etcdctl.recovery(["init", "--force"]))
    case .initialize: return Step("if this is a new cluster, bootstrap it", run: etcdctl.recovery(["init"]))
    case .forceInitialization: return Step("force the bootstrap", run: etcdctl.recovery(["init", "--force"]))
    case .recover(let member):
      return Step(
        "review and confirm the plan to continue with the data of \(member), which may lack the latest writes",
        run: etcdctl.recovery(["recover", member]))
    case .restoreCluster:
      return Step("review and confirm the plan to restore that cluster", run: etcdctl.recovery(["restore"]))
    case .restoreCopy(let name):
      return Step(
        "to return to that copy instead, and give up the writes since the recovery, review and confirm this plan",
        run: etcdctl.recovery(["restore", "--set-aside=" + name]))
    case .rejoin(let member):
      return Step(
        "set the data of \(member) aside while its process is running, so that it joins as a new member",
        run: etcdctl.recovery(["rejoin", member, "--confirm"]))
    case .deleteCopy(let member, let name):
      return Step(
        "after a recovery, \(name) may have writes that the cluster lacks. When you no longer need it, delete it, because "
          + "a member with \(Limits.Join.copiesSetAside) such copies cannot rejoin",
        run: etcdctl.recovery(["set-aside", "delete", member, name, "--confirm"]))
    }
  }

  private var helmBootstrap: String {
    "upgrade the Helm release \(etcdctl.helmRelease ?? "") once with the value initialClusterState=new"
  }

  private func control(_ verb: String, _ member: String, _ deployment: Deployment) -> Finding.Step {
    switch deployment {
    case .systemd(let unit):
      Finding.Step("on the machine of \(member)", run: "systemctl \(verb) \(shellQuoted(unit))")
    case .container: Finding.Step("\(verb) the container of \(member)")
    case .kubernetes:
      Finding.Step(
        "check the status and the events of the pod of \(member). If the pod hangs, delete it but keep its volume"
      )
    case .process: Finding.Step("\(verb) the etcd process of \(member) with its usual flags")
    case .unknown: Finding.Step("\(verb) \(member)")
    }
  }
}

extension Finding.Step {
  /// Private to this file, so that every command is a `RemedyCommand` and has a test.
  init(_ text: String, run command: String) {
    self.init(text)
    self.command = command
  }
}
