import EtcdBase

extension Renderer {
  /// Nil if the remedy does not apply in the present state of the cluster.
  func step(_ remedy: Remedy) -> Finding.Step? {
    let text: String
    switch remedy {
    case .run(let command): return step(running: command)
    case .when(let occasion, let inner):
      guard var step = step(inner) else { return nil }
      step.text = clause(occasion) + ", " + step.text
      return step

    case .bringBack(let members): text = "bring back \(list(members))"
    case .stop(let members): text = "stop \(list(members))"
    case .restartThisMember: text = "restart this member"
    case .readLog(let deployment):
      text = "if a member exits again, look for the reason in \(log(of: deployment))"
    case .startAddedMember(let isWitness):
      text = "start the member at that address" + (isWitness ? " with --witness" : "")
    case .awaitPhase: text = "wait for it to finish. The member then serves clients automatically"
    case .checkReplication:
      text = "if this persists, check the member's log, disk and CPU, and its connection to the leader"
    case .checkPeerURLs(let urls):
      text = "check that the network and its firewalls let the members reach \(list(urls))"
    case .correctClientURL(let member):
      text =
        "open the port, or correct --advertise-client-urls of \(member). Clients get this URL from the member list"
    case .dropEndpoint: text = "remove it from --endpoints, here and in the configuration of your clients"
    case .chooseCluster:
      text =
        "run the doctor on each cluster, and remove the endpoints of the wrong one. Until then, clients may write to either cluster"
    case .fixConnections(let members):
      text = "fix the connections to \(list(members)), as the other findings describe"
    case .stopForeignMembers(let members):
      text =
        "if too few members have this cluster's data, stop \(list(members)) and run the doctor again to see how to recover"
    case .tuneElections:
      text =
        "check the network between the members. If it is slow, raise --heartbeat-interval and --election-timeout on all members"
    case .awaitLearner: text = "wait until the learner has caught up, then promote it"
    case .addDataMember:
      text =
        usesJoin
        ? "raise the cluster size, and start a second data member with --join"
        : "add a second data member as a learner, and promote it"
    case .keepRunning(let member): text = "do not stop \(member) until this finding is gone"
    case .retryAsRoot: text = "run the doctor again, with --user root if authentication is enabled"

    case .renewCertificate(let use, let file):
      let place = file.isEmpty ? "its file" : file
      text =
        use == .clientCA || use == .peerCA
        ? "append the new CA certificate to \(place) on every member, then renew the certificates. Only Go etcd needs a restart in between"
        : "write the renewed certificate to \(place), and its key to the key file. No restart is needed"
    case .installCertificate(let member, let urls, let file, let isPeer):
      let place = file ?? "the file of \(isPeer ? "--peer-cert-file" : "--cert-file")"
      text =
        "on \(member), write a valid certificate for \(list(urls)) to \(place), and its key to the key file. No restart is needed"
    case .presentCertificate(let member, isPeer: false):
      text = "give etcdctl a certificate that \(member) accepts, with --cert and --key"
    case .presentCertificate(let member, isPeer: true):
      text =
        "replace the peer certificate that \(member) rejects. Its log names the peer and the reason. No restart is needed"
    case .upgrade(isMinor: true):
      text = "finish the upgrade. Until then, the cluster is limited to the features of the oldest version"
    case .upgrade(isMinor: false): text = "upgrade the older members when convenient"
    case .upgradeUnsupported:
      text = "upgrade every older member to 0.6.0, or stop all members and upgrade them together"
    case .finishMigration:
      text = "finish the migration soon, so that the cluster version is 3.7 or no member runs Go etcd 3.7"
    case .setFlag(let flag, let value, let members): text = "restart \(list(members)) with --\(flag)=\(value)"

    case .giveSecret(let member):
      text = "run this release on \(member), with the --join-secret-file of the other members"
    case .openPeerPort:
      text = "if it cannot use the secret, open the port with `etcdctl cluster peer-port open`"
    case .closePeerPort:
      text = "once every member has the secret, close it with `etcdctl cluster peer-port close`"
    case .retryWithSecret:
      text = "run the doctor again at a member, with --join-secret-file and no other credentials"
    case .retryWithPassword(let members):
      text =
        "the join secret does not act as root at \(list(members)), so run the doctor again with --user root. To reach a member without TLS, "
        + "write http:// in front of every endpoint. If root has no password yet, set one with `etcdctl user passwd root`"
    case .enableAuthentication:
      text =
        "create the user root if it is missing, with `etcdctl user add root`, and run `etcdctl auth enable`"

    case .freeDiskSpace: text = "free up disk space or enlarge the volume. No restart is needed"
    case .fixVolume:
      text =
        "check whether the volume is frozen, detached or read-only. The member catches up automatically when its disk works again"
    case .saveRemovedFiles:
      text =
        "if the log says that a file was removed, do not restart the member. Save its state with `etcdctl snapshot save --consistency=s`, "
        + "then put the file back or replace the member"
    case .fasterDisk(let isWitness):
      text =
        "put \(isWitness ? "--data-dir" : "--wal-dir") on a faster disk, or on one that nothing else writes to"
    case .speedUpDisks(let members):
      text = "give \(list(members)) a faster disk, because a slow disk on the leader can cause elections"
    case .inspectDisk(let directory):
      text = "check the disk of \(directory) for errors, starting with the kernel log of its host"
    case .raiseQuota:
      text = "if the current keys need the space, delete some or raise --quota-backend-bytes on all members"
    case .compactTenant:
      text =
        "compact as that tenant, through its proxy. If the tenant was removed, delete the keys under its prefix"
    case .keepMoreHistory:
      text =
        "if tenants need a longer history, raise --quota-backend-bytes on all members, or lower write-bytes-per-second for the busiest tenants"
    case .compactAutomatically:
      text = "to limit the history of all keys, restart each member with --auto-compaction-retention=1h"
    case .fixBackups: text = "fix the cause of that error. Backups are retried automatically"
    case .awaitBackup:
      text = "wait until the backup location has been checked, or the first snapshot has been written"
    case .speedUpBackups: text = "check the throughput of the backup location, and the member's log"
    case .encryptBackups(let members):
      text = "set --backup-encryption-key-file on \(ClusterFacts.list(members)) too"
    case .removeUnencryptedBackups:
      text =
        "delete these folders once you no longer need to restore from them. Those of the current timeline normally expire after --backup-retention"
    case .findBackupForUndelete(let revision):
      text =
        "revision \(revision) has been compacted. If the deletion was a mistake, undelete the keys from an earlier backup with --from"

    case .restoreBackup:
      text = "restore a backup with `\(usesJoin ? "etcdctl cluster" : "etcdutl snapshot") restore`"
    case .restoreDirectory:
      text =
        "check that the member's volume is mounted, and start it with the data directory that it had in this cluster"
    case .replaceLater(let member, let hazard?):
      text = "resolve the other findings before you replace \(member), because \(hazard.text)"
    case .replaceLater(let member, nil):
      if usesJoin { return step(running: .rejoin(member)) }
      text = "run the doctor to see how to replace \(member)"
    case .resolveHistoriesFirst:
      text = "first resolve the conflict between the histories. Replacing a member now could lose data"
    case .findCorrectCopy:
      text = "compare the members with each other or with a backup, and replace those whose data is wrong"
    case .overwriteDamagedKeys:
      text =
        "if the log says that only values are damaged, you can instead disarm the alarm, overwrite or delete those keys, and compact"
    case .reportBug:
      text =
        "keep the quarantined copy, and report this as a bug. The copy was intact, so the disk is probably not the cause"
    case .readQuarantineNotes(let notes):
      text =
        "to restore or remove a copy, follow the instructions in \(list(notes))"
        + (usesJoin ? ", or use `etcdctl cluster set-aside`" : "")
    case .chooseHistory: text = "decide which data to keep before you delete any data directory"
    case .readHistoryLog(let member):
      text = "read the log of \(member), which describes both histories and how to keep either one"
    case .healSplit:
      text =
        "restore the connections between the members, and run the doctor again. Do not replace a member yet, because each side may have "
        + "acknowledged writes that the other lacks"
    case .mountVolumes:
      text =
        "if some members started with missing or wrong volumes, stop them, mount the right volumes, and start all members"
    case .adoptClusterSettings(let member):
      let settings = usesJoin ? "--join settings" : "--initial-cluster-token and --initial-cluster"
      text =
        "first check which of the two clusters has your data. If it is this one, give \(member) the \(settings) of the others, "
        + (usesJoin
          ? "restart it, and set its data aside with `etcdctl cluster rejoin`"
          : "move its data directory away, and restart it")
        + ". Otherwise stop these members, and add them to the cluster of \(member)"
    case .stopStaleMember(let member): text = "stop \(member) now, because it may serve the old data to clients"
    case .restoreSameBackup(let member):
      if usesJoin { return step(running: .rejoin(member)) }
      text =
        "move the data directory of \(member) aside, restore the same snapshot or backup for it as for the others, with the same --bump-revision, and start it"
    case .resetWitness(let member):
      text =
        "move the data directory of the witness \(member) aside, and start the witness again. It holds no keys"
    case .addAgain(let member, let id):
      if usesJoin { return step(running: .rejoin(member)) }
      text =
        "remove member \(id.hex) from that cluster if it is listed there, add \(member) again with `etcdctl member add`, and start it with "
        + "an empty data directory"
    case .undoForcedCluster(let member):
      if usesJoin { return step(.discardOtherCluster) }
      text = "stop \(member), move its data directory aside, and start the former members again"
    case .startDataMembers: text = "start all data members, or mount the volume of the witness"
    case .useAddedSettings:
      text =
        "start with the settings that etcdctl printed when it added or replaced this member, including --initial-cluster-state existing"
    case .checkDirectories(let record):
      text =
        "check that both volumes are mounted, and that --data-dir and --wal-dir are correct. To start with this combination anyway, remove \(record)"
    case .restoreWithWAL(let wal):
      text =
        "move the data directory and the content of \(wal) aside, and repeat the restore with --wal-dir \(shellQuoted(wal)). "
        + "If Go etcd has written this WAL after the restore, start that again instead, write a v3 key, and stop it cleanly"
    case .finishRestore: text = "repeat the restore, or remove that path to start with an empty store"
    case .mountWAL where usesJoin:
      text =
        "check --wal-dir: is its disk mounted? If it is lost, set the remaining data aside with `etcdctl cluster rejoin`"
    case .mountWAL(let directory):
      text =
        "check --wal-dir: is its disk mounted? To start empty, remove \(directory). To keep these keys, restore a copy of the db file "
        + "as a snapshot, with --skip-hash-check"

    case .forceNewCluster(let member, let lostWrites):
      text = forcing(member ?? "the member with the best data", lostWrites: lostWrites)
    case .forceWithStore:
      text =
        "\(forceThisMember) to keep the keys in the store. The lost entries may have changed members or v2 keys"
    case .forceWithReadableData:
      text = "\(forceThisMember) to keep the data that can still be read"
    case .forceFromCopy where usesJoin:
      text =
        "to keep its keys, set them aside with `etcdctl cluster rejoin`, and pass the copy to `etcdctl cluster restore` with --set-aside"
    case .forceFromCopy:
      text =
        "to keep its keys, copy the data directory with `etcdutl backup` and its flag --with-v3, and start the copy with --force-new-cluster"
    case .dropForceFlag:
      text = "for a normal start, take the flag out of the settings (ETCD_FORCE_NEW_CLUSTER, force-new-cluster)"
    case .rearmForceFlag(let marker):
      text =
        usesJoin
        ? "use `etcdctl cluster recover`"
        : "remove \(marker) or start once without the flag, and then start with the flag again"

    case .checkJoinName:
      text = "if this persists, check that the name resolves to the same addresses on all machines"
    case .discardOtherCluster:
      text =
        "pass the names of the members that have the other data to `etcdctl cluster rejoin` with --force, which sets that data aside"
    case .replaceRunningCluster:
      text =
        "pass the names of the running members to `etcdctl cluster rejoin` with --force, and restart this member"
    case .readCopy(let path):
      text =
        "to read those keys and write them again, restore \(path)/member/snap/db with `etcdutl snapshot restore` and its flags --salvage and --bump-revision 0, "
        + "and start a separate etcd on the result"
    case .addDropped(let name, let urls, let isWitness):
      return Finding.Step(
        "stop \(name), and start it with an empty data directory and the settings that this command prints",
        run: etcdctl(
          "member", "add", name, isWitness ? "--witness" : "--learner",
          "--peer-urls=" + urls.joined(separator: ",")))
    case .giveUpDropped(let size):
      return Finding.Step("to do without it, confirm the size", run: etcdctl("cluster", "resize", String(size)))
    case .startFormerMembers:
      text = "start the members of that cluster, or restore a snapshot with `etcdctl cluster restore`"
    case .changeBackupDirectory: text = "use another --backup-dir"
    case .alignJoinSettings: text = "run this release with the same --join settings on every member"
    case .rename: text = "give each member its own --name"
    case .correctPeerURL: text = "check its --initial-advertise-peer-urls"
    case .addMachines: text = "start more machines with --join, or lower the size with `etcdctl cluster resize`"
    }
    return Finding.Step(text)
  }

  private func clause(_ occasion: Remedy.Occasion) -> String {
    switch occasion {
    case .dataIsLost: "only if the data is lost"
    case .othersAreLost: "only if the missing members are permanently lost"
    case .majorityLostLogs: "only if a majority has lost its logs"
    case .noOtherCopy: "if there is no other member and no backup"
    case .othersHaveQuorum: "alternatively, if the other members have a quorum"
    case .diskIsUnreliable: "if the disk is unreliable"
    case .startingEmpty: "to give up the existing data and start a new cluster"
    case .keeping(let members): "to keep the data of \(list(members))"
    case .clusterIsGone: "if that cluster is gone for good"
    case .gone(let member): "if \(member) is gone for good"
    }
  }

  private func log(of deployment: Deployment) -> String {
    switch deployment {
    case .systemd(let unit): "the journal of the unit \(unit)"
    case .container: "the log of its container"
    case .kubernetes: "the log of its pod"
    case .process, .unknown: "its log"
    }
  }

  private var forceThisMember: String {
    usesJoin ? "use `etcdctl cluster recover`" : "start once with --force-new-cluster"
  }

  private func forcing(_ member: String, lostWrites: UInt64?) -> String {
    let steps =
      usesJoin
      ? "stop any clones, pass the names of all members except \(member) to `etcdctl cluster rejoin` with --force, and continue "
        + "from that member with `etcdctl cluster recover`"
      : "stop all members, start \(member) once with --force-new-cluster, and add the others again with `etcdctl member add` and empty data directories"
    return steps
      + (lostWrites.map { ". This loses up to \(ClusterFacts.count(Int(clamping: $0), "acknowledged write"))" }
        ?? "")
  }
}
