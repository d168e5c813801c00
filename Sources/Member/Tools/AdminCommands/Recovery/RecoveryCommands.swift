import EtcdCLI
import EtcdConfig

extension Command {
  /// The subcommands of `cluster` that work without a quorum.
  static let recovery: [Command] = [
    Command(
      use: "recover [NAME]", short: "Continues a cluster that has lost its quorum with the data of one member",
      long: """
        Shows the members that can be reached, and what each has. With a name and --confirm, that member becomes the only voter of a
        new timeline, and writes that had not reached it are lost. With --join, the other members set their data aside and rejoin.
        The command refuses while a quorum exists. A majority of the voters must stop for it, or it needs --force.
        """, flags: planFlags, run: recoverCluster),
    Command(
      use: "restore [FILE]", short: "Restores a cluster from its backups or from a snapshot",
      long: """
        Restores the process at the endpoint from its --backup-dir, or from a snapshot file that the command sends to it (- for the
        standard input). The data is prepared and verified first, while the cluster keeps serving. A majority of the members must then stop, or
        the command needs --force. The other members join the restored one.
        If any member has data, --confirm also needs --replace-history.
        """,
      flags: planFlags + [
        .text("at", "The point in time to restore, such as 2026-12-01T03:00:00Z (default: the latest state)"),
        .integer("revision", "The revision to restore, instead of a point in time"),
        .text(
          "history",
          "The system or timeline to restore, as `backup list` shows it (default: the most recently active timeline)"
        ),
        .bool("allow-unencrypted", "Also read backups that are not encrypted"),
        .bool(
          "skip-hash-check", "Accept a snapshot file without a hash, such as one copied from a data directory"),
        .text(
          "set-aside", "Restore this copy of the process at the endpoint, as `cluster set-aside list` names it"),
      ], run: restoreCluster),
    Command(
      use: "rejoin <NAME>...", short: "Makes members set their data aside and join as new ones",
      long: "The members keep their data as a copy, which `cluster set-aside list` shows.",
      flags: orderFlags + [
        .bool("force", "Proceed even if that stops the cluster, or if no other member has the data")
      ], run: rejoinMembers),
    Command(
      use: "set-aside <subcommand>", short: "Commands for the data that members have set aside or quarantined",
      commands: [
        Command(use: "list", short: "Lists the copies of all members", flags: accessFlags, run: listCopies),
        Command(
          use: "delete <NAME> <COPY>", short: "Deletes one copy of one member",
          flags: accessFlags + [confirmFlag], run: deleteCopy),
      ]),
  ]

  static let accessFlags: [CommandFlag] = [
    .text(
      "join-name", "Also accept a server certificate for this DNS name, as members do for the name in --join")
  ]
  private static let confirmFlag: CommandFlag = .bool(
    "confirm", "Carry the command out; without this flag, it only shows what it would do")
  private static let orderFlags: [CommandFlag] =
    accessFlags + [confirmFlag, .duration("wait", "How long to wait for the result", default: "5m0s")]
  private static let planFlags: [CommandFlag] =
    orderFlags + [
      .integer(
        "bump-revision",
        "Amount to add to the revision, so that watchers notice (default: enough to exceed all earlier timelines)"
      ),
      .text(
        "replace-history", "Proceed only if the members have this history, as a run without --confirm prints it"
      ),
      .bool(
        "force", "Proceed even if a majority of the former members cannot be stopped, and may keep running"),
    ]
}
