"""Processes on loopback that keep their ports, and that each start can give other flags, with or without `--join`. No root is needed."""
import http.client
import json
import os
import pathlib
import subprocess
import urllib.request
from base64 import b64decode

from support.clusters import PATIENT_ETCDCTL
from support.lib import OURCTL, OURS, Server, free_port, run, scratch, started, until

PATIENCE_SECONDS = 60
SECRET = pathlib.Path(scratch("secret"))
SECRET.write_text(os.urandom(32).hex() + "\n")


class Node(Server):
    """`group` has the nodes that `--join` or `--initial-cluster` lists, and `size` is the `--cluster-size`."""

    def __init__(self, name: str) -> None:
        self.name, self.binary, self.prefix = name, OURS, []
        self.group, self.size = [self], 1
        self.client, self.peer = free_port(), free_port()
        self.process = None
        self.move()

    def __repr__(self) -> str:
        return self.name

    def move(self) -> None:
        """Gives the node an empty volume and an empty log."""
        self.volume = pathlib.Path(scratch("volume"))
        self.volume.mkdir()
        self.data, self.separate_wal = self.volume / "data", self.volume / "wal"
        self.log = scratch("log")

    @property
    def peer_url(self) -> str:
        return "http://127.0.0.1:%d" % self.peer

    def identity(self) -> list[str]:
        """The flags that `etcd` and `snapshot restore` have in common."""
        return ["--name", self.name, "--initial-advertise-peer-urls", self.peer_url]

    def initial_cluster(self) -> list[str]:
        return ["--initial-cluster", ",".join("%s=%s" % (node.name, node.peer_url) for node in self.group)]

    def command(self, flags: str) -> list[str]:
        """`--join`, `--join-secret-file` and `--wal-dir` get their values here."""
        values = {
            "--join": [",".join(node.peer_url for node in self.group), "--cluster-size", str(self.size), "--join-secret-file", str(SECRET)],
            "--join-secret-file": [str(SECRET)], "--wal-dir": [str(self.separate_wal)]}
        words = [word for flag in flags.split() for word in (flag, *values.get(flag, ()))]
        return [*self.prefix, self.binary, *self.identity(), "--data-dir", str(self.data), "--listen-peer-urls", self.peer_url,
                "--listen-client-urls", self.url, "--advertise-client-urls", self.url, *([] if "--join" in words else self.initial_cluster()), *words]

    def launch(self, flags: str, variables: dict[str, str] = {}) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command(flags), stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=os.environ | variables)
        started(self)

    def has_exited(self) -> bool:
        return self.process.poll() is not None

    def logged(self) -> str:
        return pathlib.Path(self.log).read_text(errors="replace")

    def ask(self, path: str, body: dict | None = None) -> dict:
        """The JSON response, or an empty one if the request has failed."""
        try:
            with urllib.request.urlopen(self.url + path, None if body is None else json.dumps(body).encode(), timeout=10) as response:
                return json.load(response)
        except (OSError, ValueError, http.client.HTTPException):
            return {}

    def read(self) -> str | None:
        """The value of the key `key` by a linearizable read: empty if the key is missing, and None if the read has failed."""
        response = self.ask("/v3/kv/range", {"key": "a2V5"})
        if "header" not in response:
            return None
        return "".join(b64decode(pair["value"]).decode() for pair in response.get("kvs", []))

    def attempt(self, *words: str) -> tuple[int, str]:
        code, out, err = run([OURCTL, "--endpoints", self.endpoint, *words], env=PATIENT_ETCDCTL)
        return code, out + err

    def ctl(self, *words: str) -> str:
        code, text = self.attempt(*words)
        assert code == 0, "etcdctl %s: %s" % (" ".join(words), text)
        return text

    def copies(self) -> list[pathlib.Path]:
        """The data that the node has set aside."""
        return sorted(self.data.glob("removed.*"))

    def await_that(self, what: str, holds) -> None:
        """Fails at once if the process exits."""
        is_over = until(lambda: self.has_exited() or holds(), PATIENCE_SECONDS)
        assert not self.has_exited(), "%s exited with %d before %s:\n%s" % (self, self.process.returncode, what, self.tail(8))
        assert is_over, "%s timed out before %s: %s\n%s" % (self, what, self.ask("/cluster"), self.tail(8))

    def await_voters(self, voters: list["Node"]) -> None:
        """For a node with `--join`."""
        names = sorted(node.name for node in voters)
        self.await_that("the voters were %s" % names, lambda: self.ask("/cluster").get("voters") == names and self.read() is not None)


def group(*names: str, size: int = 1) -> list[Node]:
    nodes = [Node(name) for name in names]
    for node in nodes:
        node.group, node.size = nodes, size
    return nodes
