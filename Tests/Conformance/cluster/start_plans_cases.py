"""The table of `start_plans.py`: what a start does with a data directory, its flags, and the handover of the previous stage.

A row begins with the name of a fixture and of the changes to it. `start_plans.py` defines both. The outcomes are:

  serve      serves the data that it had
  bootstrap  serves an empty cluster
  wait       neither serves nor changes its data, and reports the reason
  repair     fetches the data of a peer, and serves it
  install    serves the data of a committed restore, and keeps its earlier data
  force      serves its data as the only member of a new cluster
  set-aside  moves its data to `removed.TIME`
  proxy      forwards to a cluster, and has no data
  refuse     exits with 1, and leaves its data unchanged
"""
import json
from dataclasses import KW_ONLY, dataclass


@dataclass
class Row:
    state: str
    flags: str
    outcome: str
    # A regular expression that the log or the reason for waiting must contain.
    says: str = ""
    _: KW_ONLY
    # What the previous stage of the process has handed over.
    after: str | None = None
    # A file in the data directory that must exist, or must not exist, afterwards.
    has: str | None = None
    lacks: str | None = None
    # The plans that `--check-config` prints, if the outcome depends on other processes, or on what only opening the data finds.
    plan: str | None = None
    # The exit code of `--check-config`.
    check: int = 0

    def __str__(self) -> str:
        return "%s [%s]%s" % (self.state, self.flags, " after " + self.after if self.after else "")


def handover(word: str, value: object = None) -> str:
    """The text of MEMBER_JOIN_STAGE."""
    return word if value is None else "%s %s" % (word, json.dumps({"value": value}))


FORCE = "--force-new-cluster"
JOIN_FORCE = "--join " + FORCE
SECRET = "--join-secret-file"
MARKER = "member/forced-new-cluster"
RECOVER = handover("recover", {"bump": 100})
DAMAGED = handover("damaged", "a row is wrong")
FAILED = handover("failed", "the last start failed")
REJOIN = handover("rejoin", False)

ROWS = [
    # Member, witness or proxy: the directory decides, and --proxy only if the directory is empty.
    Row("empty", "", "bootstrap"),
    Row("single", "", "serve"),
    Row("single", "--proxy on", "serve", "--proxy on is ignored"),
    Row("single", "--proxy readonly", "refuse", "cannot start as --proxy readonly", check=1),
    Row("single", "--witness", "refuse", "belongs to a member with data", check=1),
    Row("single proxy_folder", "", "refuse", "Both member and proxy directories exist", check=1),
    Row("witness peers", "--witness", "serve"),
    Row("witness", "", "refuse", "belongs to a witness", check=1),
    Row("writable_proxy wiped peers", "--proxy on", "proxy", has="proxy/writable"),
    Row("writable_proxy peers", "", "proxy"),
    Row("writable_proxy", "--witness", "refuse", "belongs to a proxy", check=1),
    Row("writable_proxy no_proxy_mode", "", "refuse", "may have been readonly", check=1),
    Row("readonly_proxy peers", "--proxy readonly", "proxy", lacks="proxy/writable"),
    Row("readonly_proxy", "", "refuse", "that was readonly", check=1),

    # Without a WAL, a member bootstraps only if nothing shows that it had data.
    Row("empty", "--initial-cluster-state existing", "refuse", "cannot fetch cluster info", check=1),
    Row("third wiped peers", "", "refuse", "has already been bootstrapped", check=1),
    Row("single no_wal", "", "refuse", "but there is no log"),
    Row("empty interrupted_offline_restore", "", "refuse", "left by a restore that was interrupted"),
    Row("standby", "", "refuse", "has waited to join the cluster", check=1),

    # The store and the WAL must belong together, and to one process.
    Row("restored", "", "serve"),
    Row("restored", "--wal-dir", "refuse", "or start without --wal-dir"),
    Row("restored no_wal", "", "refuse", "but there is no log"),
    Row("single separate_wal", "--wal-dir", "serve"),
    Row("single separate_wal wiped", "--wal-dir", "refuse", "has no store"),
    Row("single foreign_wal", FORCE, "refuse", "but the store in .* belongs to data directory"),
    Row("restored earlier_wal", "", "refuse", "is from before that restore", plan="serve"),
    Row("single force_marker locked", "", "refuse", "another etcd process is using", has=MARKER, plan="serve"),

    # Damage is repaired from a peer, or else refused.
    Row("third damage_note peers", "", "repair", "a row is wrong", lacks="member/damage"),
    Row("third damage_note", "", "refuse", "It was not repaired", plan="repair"),
    Row("third damaged_store peers", "", "repair", plan="serve"),
    Row("third damaged_wal peers", "", "repair", plan="serve"),
    Row("third peers", "", "repair", "a row is wrong", after=DAMAGED),
    Row("third peers", "", "serve", "crashed with signal 11 .* store is intact", after=handover("crashed", "11")),
    Row("third damage_note no_wal", "", "refuse", "a row is wrong"),
    Row("single damage_note", "", "refuse", "a row is wrong"),
    Row("single damaged_wal", "", "refuse", "restore the keys in this member's store", plan="serve"),

    # A start is forced once, and not beside a running peer. It accepts damage.
    Row("empty", FORCE, "bootstrap", has=MARKER),
    Row("third", FORCE, "force", "bumped the revision", has=MARKER),
    Row("third peers", FORCE, "refuse", "--force-new-cluster is refused", lacks=MARKER, plan="force"),
    Row("third damage_note", FORCE, "force", lacks="member/damage"),
    Row("single force_marker", FORCE, "serve", "--force-new-cluster is ignored", has=MARKER),
    Row("single force_marker", "", "serve", lacks=MARKER),
    Row("third interrupted_force force_marker", "", "force", "completing an interrupted forced start", lacks="member/pending-bump"),
    Row("single unreadable_bump", "", "refuse", "a forced start was interrupted", plan="force"),
    Row("single", FORCE + " --auth-token unknown", "refuse", "invalid auth options", lacks=MARKER, plan="", check=1),
    Row("third", "", "force", "bumped the revision from 2 to 102", after=RECOVER, lacks=MARKER),
    Row("witness", "--witness", "refuse", "which holds no keys", after=RECOVER),

    # With --join and without data, the other processes decide.
    Row("empty", "--join", "bootstrap", "bootstrapping a cluster of", plan="wait"),
    Row("empty", "--join --join-bootstrap manual", "wait", "cluster init", after=handover("member")),
    Row("standby", "--join", "wait", "has seen the cluster"),
    Row("standby peers", "--join --discovery-fallback proxy", "proxy", after=handover("proxy"), lacks="proxy"),
    Row("standby unreadable_record", "--join", "refuse", "Remove it to start as a new member"),

    # With --join and with data, a member starts unless there is a reason to stay out.
    Row("single", "--join", "serve"),
    Row("joined", "--join", "serve", has="member/join", plan="wait serve"),
    Row("joined", SECRET, "serve", lacks="member/join"),
    Row("joined", "", "refuse", "has closed its peer ports.*--join-secret-file", has="member/join", check=1),
    Row("restored", "--join", "serve", after=handover("lobby")),
    Row("joined_third restored_alone peers", "--join", "wait", "would form a second cluster", plan="wait serve"),
    Row("joined unreadable_record", "--join", "refuse", "cannot be read. Unless the cluster has been restored"),
    Row("joined no_wal", "--join", "wait", "but there is no log", plan="wait refuse"),
    Row("joined damage_note", "--join", "wait", "a row is wrong", plan="wait refuse"),
    Row("joined_third damage_note peers", "--join", "repair", plan="wait repair"),
    Row("joined_third peers removed", "--join", "set-aside", "confirmed that member .* was removed", plan="wait serve"),
    Row("joined", "--join", "wait", "this member was removed", after=handover("removed")),
    Row("single", "--join", "refuse", "this member was removed, and cannot write", after=handover("removed")),
    Row("joined", "--join", "wait", "clone.*other-host", after=handover("cloned", "other-host")),
    Row("single", "--join", "wait", "the last start failed", after=FAILED),
    Row("joined", "--join", "set-aside", "an operator asked for it", after=REJOIN),

    # A pledge to a restore or recovery keeps a member out, unless its start is forced.
    Row("joined pledge", "--join", "wait", "stopped for .*other-host"),
    Row("joined pledge", SECRET, "refuse", "has stopped for a restore or recovery on other-host", check=1),
    Row("standby pledge", JOIN_FORCE, "wait", "stopped for .*other-host"),
    Row("joined pledge", f"{SECRET} {FORCE}", "force"),
    Row("joined pledge", JOIN_FORCE, "force", plan="wait force"),
    Row("joined pledge", "--join", "force", "bumped the revision from 2 to 102", after=RECOVER),

    # Forced starts with --join.
    Row("joined_third peers", JOIN_FORCE, "serve", "--force-new-cluster is ignored, because", has=MARKER, plan="wait force"),
    Row("joined", JOIN_FORCE, "wait", "the last start failed", after=FAILED),
    Row("joined_third interrupted_force pledge", "--join", "force", "completing an interrupted forced start"),
    Row("joined interrupted_force", "--join", "set-aside", "an operator asked for it", after=REJOIN),

    # A committed restore comes before everything else. One that is not committed is discarded.
    Row("joined prepared_restore", "--join", "serve", lacks="upload.part", plan="wait serve"),
    Row("joined prepared_restore committed", SECRET, "refuse", "interrupted after its commit", has="upload.part/committed", check=1),
    Row("joined prepared_restore committed set_aside", "", "refuse", "interrupted after its commit", check=1),
    Row("joined prepared_restore committed", "--join", "install", lacks="upload.part"),
    Row("joined prepared_restore committed set_aside", "--join", "install", lacks="upload.part"),
    Row("joined prepared_restore committed interrupted_force pledge", JOIN_FORCE, "install", lacks="upload.part"),
]
