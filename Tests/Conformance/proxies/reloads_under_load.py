"""Each mode of `etcd proxy` is reloaded and upgraded while Go and Python clients use it. Every fifth configuration is invalid.

usage: reloads_under_load.py [CASE ...]       10 reloads and 5 upgrades, with a short drain timeout
       reloads_under_load.py CASE_full ...    50 reloads and 20 upgrades, with the default drain timeout
"""
import contextlib
import json
import pathlib
import signal
import socket

from support.clusters import Cluster
from support.fronts import FrontProcess
from support.lib import GOCTL, OURS, Client, Score, free_port, need, scratch, until, value
from support.proxies import ask
from support.steady_load import SteadyLoad

KINDS = {"plain": {}, "shared": {"share": True}, "tcp": {"tcp": True}, "mirror": {"mirror": "all"}}
# For each signal, the log lines of success and of refusal.
OUTCOMES = {signal.SIGHUP: ("configuration reloaded", "configuration not reloaded"), signal.SIGUSR2: ("upgrade complete", "upgrade refused")}
# The preface, SETTINGS and its acknowledgement, and GET /.
HTTP2_REQUEST = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes.fromhex("000000040000000000 000000040100000000 000006010500000001 828684010178")


class ConfiguredProxy:
    """A proxy with a configuration file. Each version of the file has other endpoints, limits, timeouts and logging than the one before."""

    def __init__(self, kind, members, drain_timeout):
        self.kind, self.members, self.drain_timeout = kind, members, drain_timeout
        self.file, self.data, self.version = pathlib.Path(scratch("config")), scratch("proxy"), 0
        self.port = free_port()
        self.status_port = free_port() if kind == "tcp" else self.port
        self.write(is_valid=True)
        self.server = FrontProcess([OURS, "proxy", "--config-file", str(self.file)], self.port)
        self.server.wait_port(self.status_port, 60)

    @property
    def access_log(self):
        return pathlib.Path("%s-%d.log" % (self.file, self.version))

    def settings(self):
        members = [member for number, member in enumerate(self.members) if number != self.version % len(self.members)]
        common = {**KINDS[self.kind], "listen-addr": "127.0.0.1:%d" % self.port, "data-dir": self.data, "dial-timeout": "%dms" % (5000 + self.version)}
        if self.kind == "plain":
            common["initial-cluster"] = ",".join("%s=%s" % (member.name, member.peer_url) for member in members)
        else:
            common |= {"endpoints": [member.endpoint for member in members], "refresh-interval": "0s"}
        if self.kind == "tcp":
            return {**common, "metrics-addr": "127.0.0.1:%d" % self.status_port, "failure-wait": "%ds" % self.version}
        return {**common, "access-log": str(self.access_log), "max-open-requests-per-client": 1000 + self.version}

    def write(self, is_valid):
        self.version += 1
        settings = {**self.settings(), "log-level": ("debug", "info")[self.version % 2]}
        if self.drain_timeout:
            settings["drain-timeout"] = self.drain_timeout
        lines = {key: json.dumps(setting) for key, setting in settings.items()}
        if not is_valid:
            # An invalid value or invalid YAML, after changes that are valid.
            lines["drain-timeout"] = ("soon", "[unclosed")[self.version % 2]
        self.file.write_text("".join("%s: %s\n" % line for line in lines.items()))

    def accepts(self, number):
        """Sends the signal, waits for its outcome, and returns whether it succeeded."""
        log = pathlib.Path(self.server.log)
        start = log.stat().st_size

        def logged():
            assert self.server.process.poll() is None, "the proxy exited with %s" % self.server.process.returncode
            return [line for line in OUTCOMES[number] if line.encode() in log.read_bytes()[start:]]
        self.server.process.send_signal(number)
        assert until(logged, 90), self.server.tail()
        return logged() == [OUTCOMES[number][0]]

    def metric(self, name):
        return value(ask(self.status_port, "GET", "/metrics").body.decode(), name)

    def becomes_ready(self):
        return until(lambda: ask(self.status_port, "GET", "/readyz").status == 200 and (self.kind != "mirror" or self.metric("etcd_proxy_mirror_following")))


@contextlib.contextmanager
def lingering_connection(port):
    """An idle HTTP/2 client that ignores GOAWAY."""
    with socket.create_connection(("127.0.0.1", port), 30) as connection:
        connection.sendall(HTTP2_REQUEST)
        assert connection.recv(1)
        yield


def reconfigure(score, front, load, number, count):
    """Applies `count` valid configurations with this signal, and tries an invalid one after every four."""
    for attempt in range(1, count + count // 4 + 1):
        name, is_valid = "%s: %s %d" % (front.kind, number.name, attempt), attempt % 5 != 0
        load.wait_for_traffic()
        front.write(is_valid)
        with lingering_connection(front.port):
            score.equal(name + " succeeds only with a valid file", front.accepts(number), is_valid)
        score.check(name + " leaves the proxy ready", front.becomes_ready())
        if number == signal.SIGHUP:
            score.equal(name + " sets the metric", front.metric("etcd_config_last_reload_successful"), int(is_valid))
        if is_valid and front.kind != "tcp":
            score.check(name + " takes effect", until(lambda: front.access_log.exists() and front.access_log.stat().st_size))
    load.wait_for_traffic()


def exercise(score, kind, reloads, upgrades, drain_timeout=None):
    # `STEADY` would raise the shortest TTL of a lease above 5 s.
    members = Cluster([OURS] * 3, ["--election-timeout=3000", "--unsafe-no-fsync"]).members
    front = ConfiguredProxy(kind, members, drain_timeout)
    assert front.becomes_ready(), front.server.tail()
    with contextlib.closing(SteadyLoad(front.port, Client(members[0].endpoint))) as load:
        reconfigure(score, front, load, signal.SIGHUP, reloads)
        score.equal(kind + ": reloads interrupt no call", load.interruptions[:5], [])
        reconfigure(score, front, load, signal.SIGUSR2, upgrades)
        load.verify(score, kind)
        print("%s: %d writes, %d interrupted calls and streams; the longest wait of a new request was %.0f ms"
              % (kind, len(load.acknowledged), len(load.interruptions), 1000 * load.longest_wait))
        score.budget(kind + ": no new request waits more than 250 ms", load.longest_wait <= 0.25, load.longest_wait)


need(GOCTL, "Go etcdctl")
Score("reloads_under_load").run({kind: lambda score, kind=kind: exercise(score, kind, 10, 5, "2s") for kind in KINDS},
                                also={kind + "_full": lambda score, kind=kind: exercise(score, kind, 50, 20) for kind in KINDS})
