"""Ties each kind of remedy that has a command (a case of `RemedyCommand`) to a test that runs the command as printed."""
import re
from pathlib import Path

from support.faults import library
from support.lib import ROOT, scratch, until

COMMANDS = {
    "start": r"systemctl start \S+", "restart": r"systemctl restart \S+", "synchronizeClock": "timedatectl set-ntp true",
    "replace": "member replace .+", "add": "member add .+", "promote": r"member promote \w+", "moveLeader": r"move-leader \w+",
    "removeUnstarted": r"member remove \w+", "removeLearner": r"member remove \w+", "removeWitness": r"member remove \w+",
    "recoverSpace": "space recover", "defragment": "defrag", "disarm": "alarm disarm",
    "undelete": "undelete (?!--from=).+", "undeleteFromBackups": "undelete --from=.+", "restoreFromBackups": "snapshot restore --from=.+",
    "initialize": "cluster init(?! --force).*", "forceInitialization": "cluster init --force.*",
    "recover": r"cluster recover \S+(?!.*--confirm).*", "restoreCluster": "cluster restore(?!.*--confirm).*",
    "restoreCopy": r"cluster restore --set-aside=(?!.*--confirm).*", "rejoin": r"cluster rejoin \S+ --confirm.*",
    "deleteCopy": r"cluster set-aside delete \S+ \S+ --confirm.*",
}


def proves(score, kind, command, is_resolved):
    """Checks that a command, which the test has run as printed, is of this kind and has resolved its finding."""
    score.check(kind + ": the command is of this kind", re.search("(^| )%s$" % COMMANDS[kind], command or ""), command)
    score.check(kind + ": the command resolves the finding", until(is_resolved, 60), command)


def kinds():
    """The cases of `RemedyCommand`."""
    source = Path(ROOT, "Sources/Member/Operations/Diagnosis/Findings/RemedyCommand.swift").read_text()
    declaration = re.sub(r"\([^)]*\)", "", re.sub("//.*", "", source.split("\n}")[0]))
    return {name for names in re.findall(r"\bcase (\w+(?:,\s+\w+)*)", declaration) for name in re.findall(r"\w+", names)}


def proven_kinds():
    scripts = Path(ROOT, "Tests/Conformance").glob("*/*.py")
    return {kind for script in scripts for kind in re.findall(r'(?m)^[^#\n]*\bproves\((?:score, )?"(\w+)"', script.read_text())}


def as_service(env, unit):
    """The environment in which a member detects that it runs as this systemd unit; see service_unit.c."""
    groups = Path(scratch("cgroup"))
    groups.write_text("0::/system.slice/%s.service\n" % unit)
    return dict(env, LD_PRELOAD=(library("service_unit") + " " + env.get("LD_PRELOAD", "")).strip(), CGROUP_FILE=str(groups))
