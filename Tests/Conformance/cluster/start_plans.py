"""What a start does with its data directory, and what `--check-config` predicts. The table is in `start_plans_cases.py`.

usage: start_plans.py [starts|plans|plans_beside_a_member]
       ROWS=PATTERN start_plans.py ...    only the rows whose name contains this regular expression
"""
import collections
import contextlib
import fcntl
import functools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import traceback
import zlib
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from start_plans_cases import ROWS, Row
from support import damage, logfiles
from support.lib import OURS, OURUTL, Score, need, run, scratch, until
from support.nodes import PATIENCE_SECONDS, Node, group
from support.witnesses import REFUSAL, post

need(OURS, "our etcd")
CHOSEN = [row for row in ROWS if re.search(os.environ.get("ROWS", ""), str(row))]
# The values of the key in a member and in the snapshot.
KEPT, SAVED = "kept", "saved"
SNAPSHOT = scratch("snapshot")


# Fixtures: each is made once by real processes, and copied for each row.

@dataclass
class Fixture:
    node: Node
    volume: pathlib.Path
    # The flags with which it was made.
    flags: str = ""
    value: str | None = KEPT
    peers: list["Fixture"] = field(default_factory=list)

    def unpack(self) -> Node:
        self.node.move()
        copy(self.volume, self.node.volume)
        return self.node


def copy(source: pathlib.Path, target: pathlib.Path) -> None:
    subprocess.run(["cp", "-aT", "--sparse=always", source, target], check=True)


def pack(node: Node, flags: str = "", value: str | None = KEPT, peers: list[Fixture] = []) -> Fixture:
    node.kill()
    return Fixture(node, node.volume, flags, value, peers)


def restore(node: Node, data: pathlib.Path, *flags: str) -> None:
    code, out, err = run([OURUTL, "snapshot", "restore", SNAPSHOT, "--data-dir", str(data), *node.identity(), *node.initial_cluster(), *flags])
    assert code == 0, out + err


def put_key(members: list[Node]) -> None:
    members[0].await_that("it served", lambda: members[0].read() is not None)
    members[0].ctl("put", "key", KEPT)
    for member in members:
        member.await_that("it had the key", lambda: member.read() == KEPT)


def await_file(node: Node, name: str, text: str = "") -> None:
    """A member saves its small files in the background."""
    path = node.data / name
    node.await_that("%s had %r" % (name, text), lambda: path.exists() and text in path.read_text())


@functools.cache
def single_fixtures() -> dict[str, Fixture]:
    node = Node("single")
    node.launch("")
    node.await_that("it served", lambda: node.read() is not None)
    node.ctl("put", "key", SAVED)
    node.ctl("snapshot", "save", SNAPSHOT)
    put_key([node])
    proxies = {}
    for mode, flags in (("writable", "--proxy on"), ("readonly", "--proxy readonly")):
        proxy = proxies[mode + "_proxy"] = Node(mode)
        proxy.group = [node]
        proxy.launch(flags)
        await_file(proxy, "proxy/" + mode)
        await_file(proxy, "proxy/cluster")
        proxy.stop()
    node.stop()
    made = {"single": pack(node)}
    made |= {name: pack(proxy, peers=[made["single"]]) for name, proxy in proxies.items()}
    node.move()
    made["empty"] = pack(node, value=None)
    node.move()
    restore(node, node.data)
    return made | {"restored": pack(node, value=SAVED)}


@functools.cache
def static_fixtures() -> dict[str, Fixture]:
    """Two members and a witness. `third` is one of these three."""
    first, third, witness = nodes = group("first", "third", "witness")
    for node in nodes:
        node.launch("--witness" if node is witness else "")
    put_key([first, third])
    await_file(third, "member/peers")
    await_file(witness, "witness/peers")
    for node in nodes:
        node.stop()
    made = {node.name: pack(node, "--witness" if node is witness else "") for node in nodes}
    for fixture in made.values():
        fixture.peers = [other for other in made.values() if other is not fixture]
    return made


@functools.cache
def join_fixtures() -> dict[str, Fixture]:
    """A single member with `--join`, and three such members with a standby."""
    alone = Node("joined")
    *members, standby = nodes = group("j0", "j1", "j2", "standby", size=3)
    for node in [alone, *nodes]:
        node.launch("--join")
    put_key([alone])
    put_key(members)
    for member in [alone, *members]:
        await_file(member, "member/join", '"history":"')
        await_file(member, "member/snap/history", '"closed":true,"index"')
    await_file(members[2], "member/peers")
    await_file(standby, "member/join", '"knownCluster":"')
    for node in [standby, alone, *members]:
        node.stop()
    packed = [pack(member, "--join") for member in members]
    return {"joined": pack(alone), "joined_third": pack(members[2], peers=packed[:2]), "standby": pack(standby, peers=packed)}


def fixture_named(name: str) -> Fixture:
    return (single_fixtures() | static_fixtures() | join_fixtures())[name]


def write_record(path: pathlib.Path, record: dict) -> None:
    text = json.dumps(record, separators=(",", ":"))
    path.write_text('{"record":%s,"crc":%d}\n' % (text, logfiles.crc32c(0, text.encode())))


class Changes:
    """Each method is a word that may follow the fixture in the table."""

    def __init__(self, fixture: Fixture, cleanup: contextlib.ExitStack) -> None:
        self.fixture, self.node, self.cleanup = fixture, fixture.node, cleanup
        self.data, self.member = self.node.data, self.node.data / "member"

    def peers(self) -> None:
        """The other members run, and have a leader."""
        for peer in self.fixture.peers:
            node = peer.unpack()
            node.launch(peer.flags)
            self.cleanup.callback(discard, node)
        first = self.fixture.peers[0].node
        first.await_that("it served", lambda: first.read() == KEPT)

    def removed(self) -> None:
        first = self.fixture.peers[0].node
        member_id = next(line.split(",")[0] for line in first.ctl("member", "list").splitlines() if self.node.peer_url in line)
        # A cluster refuses the change until its members have been connected for five seconds.
        first.await_that("it removed the member", lambda: first.attempt("member", "remove", member_id)[0] == 0)

    def locked(self) -> None:
        descriptor = os.open(self.member, os.O_RDONLY)
        self.cleanup.callback(os.close, descriptor)
        fcntl.flock(descriptor, fcntl.LOCK_EX)

    def wiped(self) -> None:
        shutil.rmtree(self.data)

    def restored_alone(self) -> None:
        """`snapshot restore` has replaced the data with a cluster of one."""
        self.wiped()
        restore(self.node, self.data, "--initial-cluster", "%s=%s" % (self.node.name, self.node.peer_url))

    def proxy_folder(self) -> None:
        (self.data / "proxy").mkdir()

    def no_proxy_mode(self) -> None:
        """As in the directory of a Go proxy."""
        (self.data / "proxy/writable").unlink()

    def no_wal(self) -> None:
        shutil.rmtree(self.member / "wal")

    def separate_wal(self) -> None:
        (self.member / "wal").rename(self.node.separate_wal)

    def foreign_wal(self) -> None:
        self.no_wal()
        copy(fixture_named("third").volume / "data/member/wal", self.member / "wal")

    def earlier_wal(self) -> None:
        """The WAL of the member from which the snapshot was taken."""
        self.no_wal()
        copy(fixture_named("single").volume / "data/member/wal", self.member / "wal")

    def damaged_wal(self) -> None:
        path = str(max(self.member.glob("wal/*.wal")))
        _, place, length = next(record for record in damage.log_records(path) if record[0] == logfiles.ENTRY)
        damage.flip(path, place + length - 1)

    def damaged_store(self) -> None:
        os.truncate(self.member / "snap/db", 2 * damage.PAGE)

    def damage_note(self) -> None:
        """As a running member leaves it when it finds damage in its store."""
        (self.member / "damage").write_text(json.dumps({"reason": "a row is wrong", "isLogLost": False}))

    def force_marker(self) -> None:
        """The previous start had `--force-new-cluster`."""
        (self.member / "forced-new-cluster").touch()

    def interrupted_force(self) -> None:
        write_record(self.member / "pending-bump", {"amount": 100})

    def unreadable_bump(self) -> None:
        (self.member / "pending-bump").write_text("{")

    def unreadable_record(self) -> None:
        (self.member / "join").write_text("{")

    def pledge(self) -> None:
        """The member has stopped for a recovery on a host that is now unreachable."""
        record = json.loads((self.member / "join").read_text())["record"]
        record["pledges"] = [{"ticket": 7, "coordinator": {"name": "other-host"}, "cluster": record.get("cluster")}]
        write_record(self.member / "join", record)

    def interrupted_offline_restore(self) -> None:
        (self.data / "member.part").mkdir(parents=True)

    def prepared_restore(self) -> None:
        """As `etcdctl cluster restore` leaves it before the commit point."""
        restore(self.node, self.data / "upload.part/data", "--wal-dir", str(self.data / "upload.part/wal"))

    def committed(self) -> None:
        write_record(self.data / "upload.part/committed", True)

    def set_aside(self) -> None:
        """The switch to the restored data was interrupted after its first step."""
        (self.data / "removed.20260101T000000Z").mkdir()
        self.member.rename(self.data / "removed.20260101T000000Z/member")


def discard(node: Node) -> None:
    node.kill()
    shutil.rmtree(node.volume)


@contextlib.contextmanager
def prepared(state: str) -> Iterator[Fixture]:
    name, *words = state.split()
    fixture = fixture_named(name)
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(discard, fixture.unpack())
        changes = Changes(fixture, cleanup)
        for word in words:
            getattr(changes, word)()
        yield fixture


# Observations

def checksum(path: pathlib.Path) -> tuple[int, int]:
    """The size, and a checksum of the blocks that are not all zero. Most of a WAL is such blocks."""
    crc, zeros = 0, bytes(1 << 16)
    with open(path, "rb", buffering=0) as file:
        while block := file.read(len(zeros)):
            if block != zeros:
                crc = zlib.crc32(block, zlib.crc32(b"%d" % file.tell(), crc))
        return file.tell(), crc


def all_files(node: Node) -> dict[str, tuple[int, int] | None]:
    return {str(path.relative_to(node.volume)): checksum(path) if path.is_file() else None for path in node.volume.rglob("*")}


def data_files(node: Node) -> dict[str, tuple[int, int]]:
    """The WAL, the store, the Raft snapshots, and the records that say whose they are."""
    paths = [path for pattern in ("*.wal", "db", "*.snap", "history*") for path in node.volume.rglob(pattern) if path.suffix != ".part"]
    # Without data, each start draws a new member ID and saves it in the join record.
    if paths:
        paths += node.volume.rglob("join")
    return {str(path.relative_to(node.volume)): checksum(path) for path in paths}


def differences(before: dict, after: dict) -> list[str]:
    return sorted({name for name, _ in before.items() ^ after.items()})


def observe(fixture: Fixture) -> tuple[str, str]:
    """The outcome so far, and the reason for waiting."""
    node = fixture.node
    if node.has_exited():
        return "refuse" if node.process.returncode == 1 else "exit %d" % node.process.returncode, ""
    if (node.data / "witness").exists():
        is_serving = node.ask("/health").get("health") == "true" and REFUSAL in str(post(node, "/v3/kv/range", {"key": "a2V5"}))
        return "serve" if is_serving else "start", ""
    value = node.read()
    if value is None:
        reason = node.ask("/cluster").get("waiting", "")
        return "set-aside" if node.copies() else "wait" if reason else "start", reason
    if node.copies():
        return "install" if value == SAVED else "set-aside", ""
    if fixture.value is None and value == "":
        return "bootstrap", ""
    if value != fixture.value:
        return "serve the value %r" % value, ""
    if not any(node.volume.rglob("*.wal")):
        return "proxy", ""
    if (node.data / "member/repaired").exists():
        return "repair", ""
    if "forcing restart of member" in node.logged():
        count = len(node.ask("/v3/cluster/member/list", {}).get("members", []))
        return "force" if count == 1 else "start", ""
    return "serve", ""


def check_start(score: Score, row: Row, fixture: Fixture) -> None:
    node = fixture.node
    before = data_files(node)
    node.launch(row.flags, {"MEMBER_JOIN_STAGE": row.after} if row.after else {})
    outcome, reason = "start", ""

    def has_reason() -> bool:
        # A log line does not show that the process is still waiting for this reason.
        return bool(re.search(row.says, reason if row.outcome == "wait" else node.logged()))

    def is_decided() -> bool:
        nonlocal outcome, reason
        outcome, reason = observe(fixture)
        if outcome == row.outcome:
            return has_reason() or node.has_exited()
        return outcome not in ("start", "wait", "set-aside")

    until(is_decided, PATIENCE_SECONDS)
    detail = "with %r, but the outcome is: %s %s\n%s" % (row.says, outcome, reason, node.tail(8))
    if not score.check("%s: %s" % (row, row.outcome), outcome == row.outcome and has_reason(), detail):
        return
    if row.outcome in ("refuse", "wait"):
        score.equal("%s: changed data files" % row, differences(before, data_files(node)), [])
    if row.outcome in ("set-aside", "install"):
        after = data_files(node)
        earlier = {name: content for name, content in before.items() if "upload.part" not in name}
        kept = [content for name, content in after.items() if "removed." in name]
        score.equal("%s: data files that were not kept" % row, [name for name, content in earlier.items() if content not in kept], [])
    if row.has:
        score.check("%s: has %s" % (row, row.has), (node.data / row.has).exists())
    if row.lacks:
        score.check("%s: lacks %s" % (row, row.lacks), not (node.data / row.lacks).exists())


def check_plan(score: Score, name: str, node: Node, flags: str, word: str, expected_code: int) -> None:
    before = all_files(node)
    code, _, errors = run(node.command(flags + " --check-config"))
    score.check("%s: the check exits with %d" % (name, expected_code), code == expected_code, "but with %d: %s" % (code, errors))
    score.equal("%s: files that the check has changed" % name, differences(before, all_files(node)), [])
    score.check("%s: the plan is %s" % (name, word), re.findall(r"(?m)^(?:plan|then): ([a-z-]+): \S", errors) == word.split(), errors)


def check_rows(score: Score, rows: list[Row], check: Callable[[Row, Fixture], None]) -> None:
    """Most of a row's time is spent waiting for timeouts, so rows run concurrently unless they use the same ports."""
    queues = collections.defaultdict(list)
    for row in rows:
        queues[fixture_named(row.state.split()[0]).node.group[0]].append(row)

    def work_through(queue: list[Row]) -> None:
        for row in queue:
            try:
                with prepared(row.state) as fixture:
                    check(row, fixture)
            except Exception:
                score.check("%s ran to its end" % row, False, traceback.format_exc())

    with ThreadPoolExecutor() as pool:
        list(pool.map(work_through, queues.values()))


def starts(score: Score) -> None:
    check_rows(score, CHOSEN, lambda row, fixture: check_start(score, row, fixture))


def plans(score: Score) -> None:
    def check(row: Row, fixture: Fixture) -> None:
        check_plan(score, str(row), fixture.node, row.flags, row.outcome if row.plan is None else row.plan, row.check)

    check_rows(score, [row for row in CHOSEN if row.after is None], check)


def plans_beside_a_member(score: Score) -> None:
    """The process is frozen during the check. It keeps its locks and ports, and only the check could change a file."""
    for state, running, checked, word in (
            ("single", "", "", "serve"), ("single", "", "--force-new-cluster", "force"), ("joined", "--join", "--join", "wait serve"),
            ("writable_proxy peers", "", "", "proxy")):
        with prepared(state) as fixture:
            node = fixture.node
            node.launch(running)
            node.await_that("it served", lambda: node.read() == KEPT)
            node.process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
            check_plan(score, "running %s [%s]" % (state, checked), node, checked, word, 0)
            node.process.send_signal(signal.SIGCONT)
            score.check("running %s [%s]: it still serves" % (state, checked), until(lambda: node.read() == KEPT))


Score("start_plans").run([starts, plans, plans_beside_a_member])
