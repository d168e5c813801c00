"""docs/deploy.md, as a reader follows it on a workstation and four hosts: a secured cluster and its readonly proxy from one secret.

usage: secured_guide.py [CASE ...]
"""
import itertools
import os
import pathlib
import re
import shlex
import signal

from support import fleet
from support.clusters import PATIENT_ETCDCTL, STEADY
from support.fleet import GATEWAY, PATIENCE_SECONDS, Host, enter
from support.fronts import FrontProcess
from support.lib import OURS, ROOT, Score, run, scratch, until
from support.workstation import Workstation, blocks, manual_text, zone_records
from support.zones import Names

PAGE, VARIANT = "deploy.md", "deploy.md#use-a-discovery-url"
MOST_COMMANDS = 10
MEMBERS = ["m1", "m2", "m3"]
AS_SHOP = "etcdctl --certs-dir shop --endpoints proxy.example.com:2379 "
CURL = "curl -sS --max-time 20 --cacert shop/ca.crt --cert shop/tls.crt --key shop/tls.key https://proxy.example.com:2379"
# The reader's shell has no data directory among its variables, and the host's volume is its home directory.
SHELL = ["env", "-u", "ETCD_DATA_DIR", "-u", "DEFAULT_ETCD_DATA_DIR", "-C", "/var/lib/etcd"]


class Reader(Workstation):
    """Leaves the command of a host running, as in a terminal of its own."""

    def __init__(self, score):
        # The hosts get the addresses of the page.
        fleet.NUMBERS = itertools.count(1)
        hosts = [Host(name, []) for name in [*MEMBERS, "proxy"]]
        for host in hosts:
            host.home = str(host.volume)
        super().__init__(score, hosts)
        os.symlink(OURS, os.path.join(self.tools, "etcd"))
        # Blocks of the page, and what the reader types instead.
        self.changes = {}
        self.typed = []

    def here(self, block):
        return super().here("export %s\n%s" % (" ".join("%s=%s" % pair for pair in PATIENT_ETCDCTL.items()), block))

    def step(self, where, block):
        block = self.changes.get(block, block)
        self.typed += block.splitlines()
        if where in ("here", "application"):
            return super().step(where, block)
        for name in where.split():
            patience = ["ETCD_ELECTION_TIMEOUT=" + STEADY[1]] if name in MEMBERS else []
            self.machines[name].command = [*SHELL, *patience, *shlex.split(block)]
            self.machines[name].start()
        return 0, "", ""

    def log(self, name):
        return pathlib.Path(self.machines[name].log).read_text()

    def refused(self, title, pattern, command):
        code, out, err = self.application(command)
        self.score.check(title, code != 0 and re.search(pattern, err), out + err)

    def check_effort(self):
        commands = [line for line in self.typed if not re.fullmatch(r"scp (-r )?[\w.]+ root@\w+:", line)]
        self.score.check("there are at most ten command lines besides copying files", 0 < len(commands) <= MOST_COMMANDS, commands)
        chained = [line for line in commands if re.search(r"[;&|`]|\$\(", line.replace("umask 077;", ""))]
        self.score.equal("no line hides a second command", chained, [])
        self.score.equal("they need no cfssl", {line.split()[0] for line in commands}, {"(umask", "etcd", "etcdctl", "export"})
        self.score.equal("one file is made by hand", re.findall(r"> *([\w./]+)", "\n".join(commands)), ["join.secret"])
        self.score.equal("and the workstation has no other", sorted(os.listdir(self.work)), ["edge", "join.secret", "shop"])

    # Orders of the page that its reader does not see.

    def logs(self, *words):
        for name in MEMBERS:
            assert until(lambda name=name: " ".join(words) in self.log(name), PATIENCE_SECONDS), self.log(name)[-3000:]

    def proxy_reports(self, metric):
        assert until(lambda: "\n%s 1\n" % metric in self.here(CURL + "/metrics")[1], PATIENCE_SECONDS), self.log("proxy")[-3000:]

    def is_secured(self):
        self.refused("the proxy rejects a write", "etcdproxy: readonly", AS_SHOP + "put /shop/hours closed")
        self.refused("the application cannot read other keys", "permission denied", AS_SHOP + "get /other")
        self.refused("a client without a certificate reads nothing", "permission denied",
                     "etcdctl --cacert shop/ca.crt --endpoints proxy.example.com:2379 get /shop/hours")
        self.score.equal("curl reads with the same files", self.here(CURL + "/kv/shop/hours")[1], "9-17")
        self.score.equal("the proxy's host lacks the secret", list(self.machines["proxy"].volume.rglob("*.secret")), [])
        for host in (self.machines[name] for name in MEMBERS):
            self.score.equal("the peer port of %s is closed" % host, host.get("/members/events", 2380)[0], 426)
            status, body = host.get("/version")
            self.score.check("its client port serves nothing without TLS", status == 400 and "etcdctl cert" in body, (status, body))
            self.refused("and the application cannot write there", "permission denied",
                         "etcdctl --certs-dir shop --endpoints %s put /shop/hours closed" % host.endpoint)

    def interrupt(self, *names):
        for name in names:
            self.machines[name].kill(signal.SIGINT)

    def resumes(self):
        for name in MEMBERS:
            self.machines[name].start()
        self.score.check("root writes again after the outage", until(lambda: self.here("etcdctl put /shop/hours 10-18")[0] == 0, PATIENCE_SECONDS))
        self.score.check("and the proxy catches up", until(lambda: "10-18" in self.application(AS_SHOP + "get /shop/hours")[1], PATIENCE_SECONDS))


def publish(zone, *more):
    Names("listen-address=" + GATEWAY, "local=/example.com/", *zone_records(zone), *more)


def srv(score):
    publish(manual_text(PAGE))
    reader = Reader(score)
    reader.follow([PAGE], [VARIANT])
    reader.check_effort()
    [summary] = [block for block in blocks(pathlib.Path(ROOT, "README.md").read_text()) if "--join" in block]
    score.equal("the README shows the same commands", {line.split("#")[0].strip() for line in summary.splitlines()} - {"", *reader.typed}, set())


def discovery_url(score):
    """Each block of the variant but the first replaces the block of the guide that begins with the same two words."""
    publish(re.search(r"^proxy\..*", manual_text(PAGE), re.M)[0], "host-record=discovery.example.com," + GATEWAY)
    service = "http://discovery.example.com:2379"
    registry = FrontProcess([OURS, "--serve-discovery", "--data-dir", scratch("registry"), "--listen-client-urls=http://0.0.0.0:2379",
                             "--advertise-client-urls", service], 2379)
    assert until(lambda: run(["curl", "-sf", service + "/health"])[0] == 0, PATIENCE_SECONDS), registry.tail()
    reader = Reader(score)
    token, *replacements = blocks(manual_text(VARIANT))
    code, url, err = reader.step("here", token)
    assert code == 0, err
    for replacement in replacements:
        [original] = [block for block in blocks(manual_text(PAGE)) if block != replacement and block.split()[:2] == replacement.split()[:2]]
        reader.changes[original] = replacement.replace("DISCOVERY_URL", url.strip())
    reader.follow([PAGE], [VARIANT])
    reader.check_effort()


if __name__ == "__main__":
    enter()
    Score("secured_guide").run([srv, discovery_url])
