"""Broken states against every health check. No check that covers the broken part may say healthy, and each must say so once it is mended.

usage: health_table.py [case ...]

Authentication is on, so that the console can be read as root and as another user. The alerts are evaluated by promtool on the members' real metrics.
"""
import contextlib
import json
import os
import re
import shutil
import signal
import time

from support.browser import Browser
from support.clusters import Cluster
from support.damage import flip_text, store_path
from support.faults import Faults
from support.fronts import fetch
from support.lib import OURCTL, OURS, ROOT, Score, free_port, need, run, scratch, scratch_folder, until
from support.mounts import may_mount, mounted
from support.user_setup import enable_users
from support.witnesses import WitnessCluster

need(OURS, "our etcd")
need(shutil.which("promtool") or "promtool", "Debian's prometheus")
RULES = os.path.join(ROOT, "configs", "prometheus", "alerts.yml")
MEMBER = ["/health", "/readyz"]
CLUSTER = ["endpoint health", "doctor", "console as root", "console as another user", "alerts"]
# Alerts about the machine that runs the test.
UNRELATED = "etcdDiskNearlyFull|etcdDiskLowSpace|etcdClocksDiffer"
# The warnings that the earlier rows of a case or a busy machine cause.
EXPECTED = "[Tt]he leader changed|slowest fsyncs"


class Checks:
    """The health checks of one cluster. Each method returns True if its check says healthy."""

    def __init__(self, score, cluster, backups=None):
        self.score, self.cluster, self.backups = score, cluster, backups
        self.members = list(getattr(cluster, "everyone", cluster.members))
        self.entry = self.subject = cluster.members[0]
        self.extra_endpoints = []
        for member in self.members:
            member.stop()
            member.faults = Faults()
            member.env = member.faults.env
            member.start()
        self.ids = {member: member.member_id for member in cluster.members}
        enable_users(self.entry, "root:r", "other:o")
        self.by_name = {"/health": lambda: self.page("/health"), "/readyz": lambda: self.page("/readyz"),
                        "endpoint health": lambda: self.ctl("endpoint", "health", "--cluster")[0] == 0,
                        "doctor": self.doctor,
                        "console as root": lambda: self.console("root", "r"), "console as another user": lambda: self.console("other", "o"),
                        "alerts": self.alerts, "backup verify": lambda: run([OURCTL, "backup", "verify", self.backups, "--max-age", "30s"])[0] == 0}

    def ctl(self, *words, timeout="2s"):
        endpoints = ",".join([self.entry.endpoint, *self.extra_endpoints])
        return run([OURCTL, "--endpoints", endpoints, "--user", "root:r", "--dial-timeout", timeout, "--command-timeout", timeout, *words], timeout=60)

    def doctor(self):
        code, out, _ = self.ctl("doctor")
        return code == 0 and not re.search("^(problem|unknown|warning)(?!.*(%s))" % EXPECTED, out, re.M)

    def leads(self, member):
        return "etcd_server_is_leader 1" in fetch(member.url + "/metrics", timeout=20)[1]

    def page(self, path):
        try:
            return fetch(self.subject.url + path, timeout=3)[0] == 200
        except OSError:
            return False

    def console(self, user, password):
        with Browser(self.entry.url) as page:
            assert page.shows("Your roles determine"), page.text
            page.fill("user", user)
            page.fill("password", password)
            page.click("Sign in", "dialog button")
            # Without a quorum nobody can sign in.
            if not until(lambda: page.rows(".state h1")[0].startswith(("The", "No")), 10):
                return False
            text = page.text
            warnings = re.search(r"(\d+) things? need", text)
            return "The cluster is healthy" in text or bool(warnings) and int(warnings[1]) <= len(re.findall(EXPECTED, text))

    def alerts(self):
        """No alert fires if the metrics stay as they are for 22 minutes."""
        with open(RULES) as rules:
            names = set(re.findall(r"etcd_\w+", rules.read()))
        series = []
        for member in self.members:
            try:
                lines = fetch(member.url + "/metrics", timeout=2)[1].splitlines()
            except OSError:
                lines = []
            for line in [line for line in lines if re.match(r"\w*", line)[0] in names and "_bucket" not in line] + ["up %d" % bool(lines)]:
                name, labels, value = re.fullmatch(r"(\w+)(?:\{(.*)\})? (\S+)", line).groups()
                labels = ",".join(filter(None, ['job="etcd",instance="%s"' % member.name, labels]))
                values = "%sx22" % value
                if name == "etcd_backup_last_success_timestamp_seconds" and float(value) > 0:
                    # promtool's clock starts at 0. A working backup renews the timestamp every 30 seconds.
                    values = "1+60x22" if time.time() - float(value) < 45 else "1x22"
                series.append({"series": "%s{%s}" % (name, labels), "values": values})
        quiet = {"expr": 'ALERTS{alertstate="firing",alertname!~"%s"}' % UNRELATED, "eval_time": "22m", "exp_samples": []}
        path = scratch("alerts.json")
        with open(path, "w") as file:
            json.dump({"rule_files": [RULES], "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [quiet]}]}, file)
        code, out, err = run(["promtool", "test", "rules", path])
        assert code == 0 or "ALERTS" in out + err, out + err
        return code == 0

    def row(self, state, subject, covering, fault):
        """`fault` is a context in which the state is broken."""
        self.subject = subject
        # The console never tells another user that all is well.
        healthy = [name for name in covering if name != "console as another user"]
        for name in healthy:
            holds = until(self.by_name[name], 90)
            self.score.check("before %s: %s says healthy" % (state, name), holds, "" if holds else self.ctl("doctor"))
        with fault:
            for name in covering:
                self.score.check("%s: %s does not say healthy" % (state, name), until(lambda name=name: not self.by_name[name](), 60))


@contextlib.contextmanager
def killed(*members):
    for member in members:
        member.kill()
    yield
    for member in members:
        member.start(wait=False)


@contextlib.contextmanager
def paused(member):
    member.process.send_signal(signal.SIGSTOP)
    yield
    member.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def disk_fault(member, name):
    member.faults.set(name, 1)
    yield
    member.faults.end(name)
    # A real write to a read-only disk ends the member.
    if not member.is_up():
        member.start(wait=False)


@contextlib.contextmanager
def as_leader(checks, member, fault):
    def move():
        endpoints = ",".join(other.endpoint for other in checks.cluster.members)
        run([OURCTL, "--endpoints", endpoints, "--user", "root:r", "move-leader", "%x" % checks.ids[member]])

    assert until(lambda: checks.leads(member) or move(), 60)
    with fault:
        yield


@contextlib.contextmanager
def alarm(checks, kind):
    token = checks.entry.call("Auth/Authenticate", name="root", password="r").token
    fields = {"memberID": checks.ids[checks.entry], "alarm": kind, "metadata": [("token", token)]}
    checks.entry.call("Maintenance/Alarm", action=1, **fields)
    yield
    checks.entry.call("Maintenance/Alarm", action=2, **fields)


@contextlib.contextmanager
def unstarted_voter(checks):
    url = "http://127.0.0.1:%d" % free_port()

    def listed_after(*words):
        """A change may take effect although its command timed out."""
        checks.ctl("member", *words)
        return checks.ctl("member", "list")[1]

    added = until(lambda: re.search(r"(\w+), unstarted", listed_after("add", "new", "--peer-urls", url)), 60)
    yield
    assert until(lambda: len(listed_after("remove", added[1]).splitlines()) == len(checks.members), 60)


@contextlib.contextmanager
def other_cluster(checks):
    checks.extra_endpoints = [Cluster([OURS]).members[0].endpoint]
    yield
    checks.extra_endpoints = []


@contextlib.contextmanager
def filled(place):
    def is_full():
        run(["sh", "-c", "dd if=/dev/zero bs=1M >> %s/filler" % place])
    for _ in range(3):
        until(is_full, 1)
    yield
    os.remove(place + "/filler")


@contextlib.contextmanager
def cut_off(member):
    member.cluster.cut_off.add(member)
    yield
    member.cluster.cut_off.clear()


def three(score):
    with mounted(800) if may_mount() else contextlib.nullcontext() as place:
        checks = Checks(score, Cluster([OURS] * 3, places={2: place and place + "/data"}))
        entry, second, third = checks.members
        checks.row("a member is killed", second, MEMBER + CLUSTER, killed(second))
        checks.row("a member is paused", second, MEMBER + CLUSTER, paused(second))
        checks.row("the quorum is lost", entry, MEMBER + CLUSTER, killed(second, third))
        checks.row("an idle follower's disk hangs", second, MEMBER + CLUSTER, as_leader(checks, entry, disk_fault(second, "hang")))
        checks.row("the leader's disk hangs", second, MEMBER + CLUSTER, as_leader(checks, second, disk_fault(second, "hang")))
        checks.row("a follower's disk is read-only", second, MEMBER + CLUSTER, as_leader(checks, entry, disk_fault(second, "readonly")))
        if place:
            checks.row("a follower's disk is full", third, MEMBER + CLUSTER, filled(place))
        checks.row("a voter was added and never started", entry, CLUSTER, unstarted_voter(checks))
        checks.row("the endpoints belong to two clusters", entry, ["doctor"], other_cluster(checks))
        checks.cluster.kill()


def witness(score):
    checks = Checks(score, WitnessCluster(relayed=True))
    entry, second, voter = checks.members
    checks.row("the witness is killed", voter, MEMBER + CLUSTER, killed(voter))
    checks.row("the witness is paused", voter, MEMBER + CLUSTER, paused(voter))
    checks.row("the witness's disk hangs", voter, MEMBER + CLUSTER, disk_fault(voter, "hang"))
    checks.row("the witness is cut off", voter, MEMBER + CLUSTER, cut_off(voter))
    checks.row("the second member is killed", second, MEMBER + CLUSTER, as_leader(checks, entry, killed(second)))
    checks.row("the second member is cut off", second, MEMBER + CLUSTER, as_leader(checks, entry, cut_off(second)))
    checks.row("the disk of the leader beside a witness hangs", second, MEMBER + CLUSTER, as_leader(checks, second, disk_fault(second, "hang")))
    checks.cluster.kill()


@contextlib.contextmanager
def moved_away(place):
    os.rename(place, place + ".away")
    yield
    os.rename(place + ".away", place)


@contextlib.contextmanager
def damaged_value(checks):
    assert checks.ctl("put", "key", "the-precious-value", timeout="20s")[0] == 0
    checks.entry.stop()
    flip_text(store_path(checks.entry), b"the-precious-value")
    checks.entry.start(wait=False)
    assert until(lambda: "CORRUPT" in checks.ctl("alarm", "list")[1], 60), checks.entry.tail()
    yield


def single(score):
    backups = scratch_folder("backups")
    checks = Checks(score, Cluster([OURS], ["--backup-dir", backups]), backups)
    member = checks.entry
    checks.row("the alarm NOSPACE is raised", member, ["/health", *CLUSTER], alarm(checks, 1))
    checks.row("the alarm CORRUPT is raised", member, MEMBER + CLUSTER, alarm(checks, 2))
    checks.row("the only member's disk hangs", member, MEMBER + CLUSTER, disk_fault(member, "hang"))
    checks.row("the backup location is gone", member, ["doctor", "console as root", "console as another user", "alerts", "backup verify"],
               moved_away(backups))
    checks.row("a value of the only member is damaged", member, MEMBER + CLUSTER, damaged_value(checks))


Score("health_table").run([three, witness, single])
