"""A process with `--join` keeps its program when it changes stage, whatever happens to the file. Only SIGUSR2 runs the installed file."""
import os
import pathlib
import re
import shlex
import shutil
import signal

from support.clusters import PATIENT_ETCDCTL
from support.lib import OURCTL, OURS, Score, need, run, scratch, until
from support.nodes import PATIENCE_SECONDS, SECRET, Node, group
from support.own_releases import EARLIER
from support.processes import WITHOUT_PROC, open_files

need(OURS, "our etcd")
KEY = "--join-secret-file=%s" % SECRET
FLAGS = "--join --discovery-fallback proxy"


class Installation:
    """The file from which some nodes are started."""

    def __init__(self, source: str, nodes: list[Node]) -> None:
        self.path = pathlib.Path(scratch("bin")) / "etcd"
        self.path.parent.mkdir()
        self.install(source)
        for node in nodes:
            node.binary = str(self.path)

    def install(self, source: str) -> None:
        """As a package manager does."""
        os.replace(shutil.copy(source, self.path.with_suffix(".new")), self.path)

    def inode(self) -> int:
        return self.path.stat().st_ino


def running_inode(node: Node) -> int:
    return os.stat("/proc/%d/exe" % node.process.pid).st_ino


def check_program(score: Score, stage: str, nodes: list[Node], inode: int) -> None:
    for node in nodes:
        score.equal("%s: the program of %s" % (stage, node), running_inode(node), inode)
        score.equal("%s: %s keeps its name" % (stage, node), pathlib.Path("/proc/%d/comm" % node.process.pid).read_text(), "etcd\n")


def await_voters(voters: list[Node]) -> None:
    for node in voters:
        node.await_voters(voters)


def await_proxy(node: Node) -> None:
    node.await_that("it served as a proxy", lambda: node.read() is not None and not (node.data / "member/wal").exists())


def await_set_aside(node: Node, count: int) -> None:
    node.await_that("it set its data aside", lambda: len(node.copies()) == count)


def order(node: Node, *words: str) -> None:
    """Runs `etcdctl cluster …` until it shows a plan, and then the confirmation that the plan prints."""
    text = ""

    def confirmations() -> list[str]:
        return re.findall(r"(?m)^ +(.*etcdctl .*--confirm.*)$", text)

    def has_plan() -> bool:
        nonlocal text
        text = node.attempt("cluster", *words, KEY)[1]
        return bool(confirmations()) or node.has_exited()

    until(has_plan, PATIENCE_SECONDS)
    assert confirmations(), text
    # The confirmation may begin with variables.
    command = [OURCTL if word == "etcdctl" else word for word in shlex.split(confirmations()[-1])]
    assert any(node.endpoint in word for word in command), text
    code, out, err = run(["env", *command], env=PATIENT_ETCDCTL)
    assert code == 0, out + err


def upgrade(score: Score, what: str, node: Node, installation: Installation) -> None:
    count = node.logged().count("upgrade complete")
    node.process.send_signal(signal.SIGUSR2)
    node.await_that("its upgrade ended", lambda: node.logged().count("upgrade complete") > count or "upgrade refused" in node.logged())
    check_program(score, what, [node], installation.inode())
    node.await_that("it served again", lambda: node.read() is not None)


def stages(score: Score, prefix: list[str], spoil) -> None:
    a, b, c = nodes = group("a", "b", "c")
    installation = Installation(OURS, nodes)
    inode = installation.inode()
    for node in nodes:
        node.prefix = prefix
        node.launch(FLAGS + " --join-bootstrap manual")
    for node in nodes:
        node.await_that("it waited for consent", lambda: "cluster init" in node.ask("/cluster").get("waiting", ""))
    spoil(installation)

    a.attempt("cluster", "init", KEY)
    await_voters([a])
    for node in (b, c):
        await_proxy(node)
    check_program(score, "from the lobby to a member or a proxy", nodes, inode)
    a.ctl("cluster", "resize", "3")
    await_voters(nodes)
    check_program(score, "from a proxy to a member", nodes, inode)
    first_files = {node: open_files(node) for node in nodes}

    snapshot = scratch("snapshot")
    a.ctl("put", "key", "saved")
    a.ctl("snapshot", "save", snapshot)

    def restore(what: str, voters: list[Node]) -> None:
        """A child process prepares the data, and would fail if it ran the installed file."""
        a.ctl("put", "key", "later")
        if prefix == WITHOUT_PROC:
            text = a.attempt("cluster", "restore", snapshot, KEY)[1]
            score.check(what + " is refused", "Restart this member first" in text, text)
            return
        order(a, "restore", snapshot)
        await_voters(voters)
        score.equal(what + " has taken effect", [node.read() for node in voters], ["saved"] * len(voters))
        check_program(score, what, voters, inode)

    restore("a restore", nodes)
    copies = len(b.copies())

    order(a, "rejoin", "b")
    await_set_aside(b, copies + 1)
    await_voters(nodes)
    check_program(score, "a rejoin", nodes, inode)
    check_descriptors(score, b, first_files[b])

    a.ctl("cluster", "resize", "2")
    await_set_aside(c, copies + 1)
    await_proxy(c)
    await_voters([a, b])
    check_program(score, "a removal", nodes, inode)

    for node in (b, c):
        node.kill()
    order(a, "recover", "a", "--force")
    await_voters([a])
    check_program(score, "a recovery", [a], inode)
    check_descriptors(score, a, first_files[a])

    installation.install(OURS)
    inode = installation.inode()
    upgrade(score, "SIGUSR2", a, installation)
    spoil(installation)
    restore("a restore after the upgrade", [a])
    check_descriptors(score, a, first_files[a])


def check_descriptors(score: Score, node: Node, earlier: list[str]) -> None:
    score.check("%s leaks no descriptor" % node, until(lambda: len(open_files(node)) <= len(earlier)), (earlier, open_files(node)))


def replaced_program(score: Score) -> None:
    stages(score, [], lambda installation: installation.install("/bin/false"))


def removed_program_without_proc(score: Score) -> None:
    if run(WITHOUT_PROC + ["true"])[0] != 0:
        return print("SKIPPED: this user cannot hide /proc")
    stages(score, WITHOUT_PROC, lambda installation: installation.path.unlink())


def earlier_release(score: Score) -> None:
    """Members and a standby proxy are upgraded in place, and rolled back. After each, a member changes its stage."""
    if not os.path.exists(EARLIER):
        return print("SKIPPED: the last release is not built")
    *members, standby = nodes = group("a", "b", "c", "standby", size=3)
    installation = Installation(EARLIER, nodes)
    for node in nodes:
        node.launch(FLAGS)
    await_voters(members)
    await_proxy(standby)
    for what, source, rejoining in (("the upgrade", OURS, members[1]), ("the rollback", EARLIER, members[2])):
        members[0].ctl("put", "key", what)
        if source == EARLIER:
            members[0].ctl("cluster", "peer-port", "open", KEY)
        installation.install(source)
        for node in nodes:
            upgrade(score, what, node, installation)
            score.equal("%s: %s serves the key" % (what, node), node.read(), what)
        await_voters(members)
        order(members[0], "rejoin", rejoining.name)
        await_set_aside(rejoining, 1)
        await_voters(members)
        await_proxy(standby)
        check_program(score, "a rejoin after " + what, nodes, installation.inode())


def upgrade_during_a_change(score: Score) -> None:
    """The check of the upgrade is still running when the lobby ends."""
    [node] = group("a")
    installation = Installation(OURS, [node])
    node.launch("--join --join-bootstrap manual")
    node.await_that("it waited for consent", lambda: "cluster init" in node.ask("/cluster").get("waiting", ""))
    hanging = pathlib.Path(scratch("hanging"))
    hanging.write_text('#!/bin/sh\ntouch "$0.ran"\nexec sleep 60\n')
    hanging.chmod(0o755)
    installation.install(str(hanging))
    node.process.send_signal(signal.SIGUSR2)
    node.await_that("its check began", installation.path.with_suffix(".ran").exists)
    installation.install(OURS)
    node.attempt("cluster", "init", KEY)
    node.await_that("its upgrade ended", lambda: "upgrade complete" in node.logged())
    check_program(score, "the upgrade is repeated in the next stage", [node], installation.inode())


def order_of_earlier_release(score: Score) -> None:
    """0.6.0 executes the installed file for a recovery, and passes the order in a variable of its own."""
    if not os.path.exists(EARLIER):
        return print("SKIPPED: the last release is not built")
    [node] = group("a")
    installation = Installation(OURS, [node])
    node.launch("--join", {"MEMBER_HANDOVER": '{"recoveryBump": 100}'})
    await_voters([node])
    node.ctl("put", "key", "value")
    installation.install(EARLIER)
    upgrade(score, "the rollback", node, installation)
    score.check("the rollback does not carry out the order", "forcing restart" not in node.logged(), node.logged())


Score("stage_changes").run([replaced_program, removed_program_without_proc, earlier_release, upgrade_during_a_change, order_of_earlier_release])
