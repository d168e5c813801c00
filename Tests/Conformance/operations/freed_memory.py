"""The main paths of all three programs, with an allocator that overwrites freed memory. A use after free then crashes, also inside a C
library, where the sanitizers miss it.

usage: freed_memory.py [CASE ...]
"""
import os
import pathlib
import signal
import socket

from support.clusters import Cluster
from support.fronts import FrontProcess, Watch
from support.lib import OURCTL, OURS, OURUTL, Client, Score, Server, free_port, message, run, scratch, until

# The thread cache would hand out freed blocks without overwriting them.
os.environ.update(MALLOC_PERTURB_="165", GLIBC_TUNABLES="glibc.malloc.tcache_count=0")


def stops(score, name, server):
    server.process.terminate()
    score.check(name + " stops without a crash", server.process.wait(60) in (0, -signal.SIGTERM), server.tail())


def tools(score):
    member, file = Server(OURS, flags=["--enable-v2"]), scratch("snapshot")
    commands = [["put", "a", "b"], ["get", "a"], ["lease", "grant", "60"], ["member", "list"], ["endpoint", "status"], ["lock", "l", "true"],
                ["snapshot", "save", file], ["doctor"]]
    for words in [[OURCTL, "--endpoints", member.endpoint, *each] for each in commands] + [
            [OURUTL, "snapshot", "status", file], [OURUTL, "snapshot", "restore", file, "--data-dir", scratch("restored")]]:
        code, _, err = run(words)
        score.equal(" ".join(words[1:]), (code, err if code else ""), (0, ""))
    score.equal("a v2 command", run([OURCTL, "--endpoints", member.url, "set", "/a", "b"], env={"ETCDCTL_API": "2"})[0], 0)
    score.equal("a command that cannot connect", run([OURCTL, "--endpoints", "127.0.0.1:%d" % free_port(), "get", "a"])[0], 1)
    stops(score, "the member", member)


def discovery(score):
    registry, client, peer = Server(OURS), "http://127.0.0.1:%d" % free_port(), "http://127.0.0.1:%d" % free_port()
    Client(registry.endpoint).call("KV/Put", key=b"/_etcd/registry/t/_config/size", value=b"1")
    member = FrontProcess(
        [OURS, "--data-dir", scratch("data"), "--discovery-token=t", "--discovery-endpoints", registry.url, "--listen-client-urls", client,
         "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer], int(client.split(":")[2]))
    score.check("a member bootstraps", until(lambda: Client(member.endpoint).attempt("KV/Put", key=b"k")[0] == "ok", 60), member.tail())
    stops(score, "the member", member)


def burst(server, port):
    """Many requests in one turn start the I/O threads, if the machine has a free processor."""
    clients = [socket.create_connection(("127.0.0.1", port), 30) for _ in range(32)]
    for _ in range(60):
        server.process.send_signal(signal.SIGSTOP)
        for client in clients:
            client.sendall(b"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n")
        server.process.send_signal(signal.SIGCONT)
        for client in clients:
            client.recv(4096)
        if until(lambda: any("etcd-io" in each.read_text() for each in pathlib.Path("/proc/%d/task" % server.process.pid).glob("*/comm")), 0.02):
            break
    return clients


def servers(score):
    """Each one stops while it has connections and a watch."""
    cluster = Cluster([OURS] * 3, flags=["--threads=2"])
    for flags in ([], ["--share"], ["--mirror=all", "--data-dir", scratch("proxy")], ["--tcp"]):
        port = free_port()
        front = FrontProcess([OURS, "proxy", "--endpoints", cluster.endpoints, "--listen-addr", "127.0.0.1:%d" % port, "--threads=2",
                              "--drain-timeout=100ms", *flags], port)
        score.check("the proxy serves", until(lambda front=front: Client(front.endpoint).attempt("KV/Put", key=b"k")[0] == "ok", 60), front.tail())
        held = Watch(front.endpoint), burst(front, port)
        held[0].requests.put(message("WatchRequest")(create_request={"key": b"k"}))
        held[0].replies.get(timeout=60)
        stops(score, "the proxy with %s" % flags[:1], front)
    for member in cluster.members:
        held = burst(member, member.client)
        stops(score, "a member", member)
    del held


Score("freed_memory").run([tools, discovery, servers])
