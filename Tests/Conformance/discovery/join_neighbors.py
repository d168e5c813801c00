"""Clusters with the same `--join` command line and secret on one network, whose name resolves differently in each namespace.

usage: join_neighbors.py [CASE ...]
"""
import signal
import subprocess

from support.fleet import DEFAULT_JOIN, KEY, PLAIN_CLIENTS, SECRET, Fleet, Host, Load, await_voters, enter
from support.lib import Score
from support.own_releases import EARLIER


class Namespaces:
    """`prod` and `staging`, with three hosts each."""

    def __init__(self, target):
        self.fleet = Fleet()
        self.prod, self.staging = (
            [Host("m%d" % number, ["env", "LOCALDOMAIN=%s.test" % space, "etcd", "--join", target, KEY, PLAIN_CLIENTS]) for number in range(3)]
            for space in ("prod", "staging"))
        self.publish()

    def publish(self):
        self.fleet.file.write_text("".join("%s peers.%s.test %s.%s.test\n" % (host.address, space, host.name, space)
                                           for space in ("prod", "staging") for host in getattr(self, space)))
        self.fleet.dns.process.send_signal(signal.SIGHUP)


def start(hosts):
    for host in hosts:
        host.start()
    return await_voters(hosts)


def check_apart(score, spaces):
    for name in ("prod", "staging"):
        getattr(spaces, name)[0].must("put", "owner", name)
    for name in ("prod", "staging"):
        hosts = await_voters(getattr(spaces, name))
        score.equal(name + " has its own data", {host.must("get", "owner", "--print-value-only") for host in hosts}, {name + "\n"})
        score.equal(name + " has set nothing aside", [copy for host in hosts for copy in host.copies()], [])
        score.check(name + " reports no conflict", all(finding["severity"] != "problem" for host in hosts for finding in host.status()["plan"]))


def reused_addresses(score, target="peers:2380"):
    spaces = Namespaces(target)
    for old, new in zip(start(spaces.prod), spaces.staging):
        old.kill(signal.SIGTERM)
        old.number, new.number = new.number, old.number
    spaces.publish()
    spaces.prod[0].start()
    start(spaces.staging)
    spaces.prod[2].wipe()
    for host in spaces.prod[1:]:
        host.start()
    await_voters(spaces.prod)
    check_apart(score, spaces)


def url_lists(score):
    reused_addresses(score, "http://m0:2380,http://m1:2380,http://m2:2380")


def copied_volumes(score):
    spaces = Namespaces("peers:2380")
    start(spaces.prod)[0].must("put", "key", "copied")
    for original, copy in zip(spaces.prod, spaces.staging):
        original.kill(signal.SIGTERM)
        subprocess.run(["cp", "-a", "--sparse=always", original.volume / "member", copy.volume], check=True)
    for host in spaces.prod[:2]:
        host.start()
    spaces.prod[0].await_ready()
    score.equal("the copies form a cluster while one original is down", start(spaces.staging)[2].must("get", "key"), "key\ncopied\n")
    spaces.prod[2].start()
    check_apart(score, spaces)


def repair_after_move(score):
    fleet = Fleet()
    hosts = fleet.form()
    hosts[0].must("put", "key", "value")
    before = {line.split(",")[0] for line in hosts[0].must("member", "list").splitlines()}
    for host in hosts:
        host.kill(signal.SIGTERM)
        host.new_address()
    fleet.publish()
    with open(hosts[2].volume / "member/snap/db", "r+b") as store:
        store.write(bytes(16384))
    hosts[2].start()
    hosts[2].await_text("It was not repaired")
    for host in hosts[:2]:
        host.start()
    score.equal("the damaged member has the data again", await_voters(hosts)[2].must("get", "key"), "key\nvalue\n")
    score.equal("under its old ID", {line.split(",")[0] for line in hosts[0].must("member", "list").splitlines()}, before)
    member, name, _ = hosts[0].must("cluster", "set-aside", "list", "--join-secret-file", SECRET).splitlines()[-1].split(", ")
    hosts[0].must("cluster", "set-aside", "delete", member, name, "--confirm", "--join-secret-file", SECRET)
    score.equal("its quarantine can be deleted", [*hosts[2].volume.rglob("*.broken"), *hosts[2].volume.rglob("quarantine.*")], [])


def rolling_upgrade(score):
    """Each restart brings a new address, and each release admits a member of the other. With the default client URLs, the cluster stays plain."""
    earlier = [EARLIER, *DEFAULT_JOIN[1:]]
    fleet = Fleet(command=earlier)
    hosts, load = fleet.form(), Load()
    for command in (DEFAULT_JOIN, earlier):
        if command is earlier:
            hosts[0].must("cluster", "peer-port", "open", KEY)
        for host in hosts:
            host.kill(signal.SIGTERM)
            if host is hosts[0]:
                host.wipe()
            host.command = command
            host.new_address()
            fleet.publish()
            host.start()
            await_voters(hosts)
            load.await_progress()
    load.check(score, hosts)


if __name__ == "__main__":
    enter()
    Score("join_neighbors").run([reused_addresses, url_lists, copied_volumes, repair_after_move, rolling_upgrade])
