"""What a new user does first: bootstrap three members by a discovery URL or by SRV records, and read through a readonly proxy.

No case needs root or a namespace. tokens.py and srv_records.py cover discovery in depth.

usage: main_path.py [CASE ...]
"""
import os
import pathlib
import re
import signal
import socket

from support import faults
from support.clusters import PATIENT_ETCDCTL, STEADY
from support.fronts import FrontProcess, Watch
from support.lib import GOCTL, OURCTL, OURS, ROOT, Client, Score, Server, free_port, need, run, scratch, until
from support.proxies import ask
from support.zones import DNSMASQ

need(GOCTL, "Debian's etcd-client")


class DiscoveringMember(Server):
    def __init__(self, name):
        self.binary, self.name = OURS, name
        self.data, self.log = scratch("data"), scratch("log")
        self.client, self.peer = free_port(), free_port()

    def arguments(self):
        words = super().arguments()
        return words[:words.index("--initial-cluster")] + STEADY + self.flags


def ctl(endpoint, *words, tool=OURCTL):
    return run([tool, "--endpoints", endpoint, *words], env=PATIENT_ETCDCTL)


def check_readonly(score, endpoint, *flags):
    for tool in (OURCTL, GOCTL):
        code, _, err = ctl(endpoint, *flags, "put", "greeting", "bye", tool=tool)
        score.check("the proxy rejects a write of " + tool, code != 0 and "readonly" in err, err)
        score.equal("and serves a read", ctl(endpoint, *flags, "get", "greeting", tool=tool)[:2], (0, "greeting\nhello\n"))
    score.equal("it lists only itself", ctl(endpoint, *flags, "member", "list")[1].count(", started, "), 1)


def check_cluster(score, members, flags, env=None):
    for member in members:
        member.flags, member.env = flags, env
        member.start(wait=False)
    for member in members:
        member.wait_ready()
    port = free_port()
    proxy = FrontProcess([OURS, "--proxy=readonly", *flags, "--data-dir", scratch("proxy"), "--listen-client-urls=http://127.0.0.1:%d" % port], port, env)
    assert until(lambda: ask(port, "GET", "/readyz").status == 200), proxy.tail()
    watch = Watch(proxy.endpoint)
    watch.create(b"greeting")
    assert watch.next().created
    Client(members[0].endpoint).call("KV/Put", key=b"greeting", value=b"hello")
    score.equal("a watch through the proxy sees a write", [event[3] for event in watch.events(1)], [b"hello"])
    watch.close()
    check_readonly(score, proxy.endpoint)
    score.equal("the cluster has three members", ctl(members[0].endpoint, "member", "list")[1].count(", started, "), 3)
    leader, = (member for member in members if member.metric("etcd_server_is_leader"))
    leader.kill()
    score.check("reads continue after the leader is killed", until(lambda: "hello" in ctl(proxy.endpoint, "get", "greeting")[1], 90))
    score.equal("the member returns with its old flags", ctl(leader.start().endpoint, "get", "greeting")[1], "greeting\nhello\n")


def by_url(score):
    url = Server(OURS, flags=["--serve-discovery"]).get("/new?size=3").strip()
    check_cluster(score, [DiscoveringMember("m%d" % number) for number in range(3)], ["--discovery", url])


def by_srv(score):
    need(DNSMASQ, "dnsmasq")
    members, port = [DiscoveringMember("m%d" % number) for number in range(3)], free_port()
    records = ["--srv-host=_etcd-server._tcp.example.test,127.0.0.1,%d" % member.peer for member in members]
    FrontProcess([DNSMASQ, "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--local=/#/", "--bind-interfaces", "--listen-address=127.0.0.1",
                  "--port=%d" % port, *records], port)
    check_cluster(score, members, ["--discovery-srv=example.test"], dict(os.environ, LD_PRELOAD=faults.library("dns_port"), DNS_PORT=str(port)))


def is_open(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def demo(score):
    """`make demo`, on a machine whose own etcd has the first member's port and has set its variables."""
    ports, temporary = [free_port() for _ in range(8)], pathlib.Path(scratch("tmp"))
    temporary.mkdir()
    other = Server(OURS)
    # The demo moves on to the next free port, which must also be one of this script's.
    ports.insert(3, other.client)
    env = dict(os.environ, DEMO_PORTS=" ".join(map(str, ports)), TMPDIR=str(temporary), ETCD_WAL_DIR=other.data, ETCDCTL_ENDPOINTS=other.url)
    script = FrontProcess(["bash", ROOT + "/configs/cluster/demo.sh", os.path.dirname(OURS)], ports[0], env, wait=False)
    try:
        assert until(lambda: "Ctrl-C" in script.tail() or script.process.poll() is not None, 120), script.tail()
        score.check("the demo shows a read through its proxy", "%s get greeting\ngreeting\nhello" % script.endpoint in script.tail(), script.tail())
        files, = temporary.glob("*/app")
        trust = ["--cacert", files / "ca.crt"]
        check_readonly(score, script.endpoint, *trust, "--cert", files / "tls.crt", "--key", files / "tls.key")
        score.check("a client without a certificate reads nothing", "permission denied" in ctl(script.endpoint, *trust, "get", "greeting")[2])
    finally:
        script.process.send_signal(signal.SIGINT)
        script.process.wait(60)
    score.equal("the other etcd is untouched", Client(other.endpoint).call("KV/Range", key=b"greeting").header.revision, 1)
    score.equal("Ctrl-C leaves no server", [port for port in re.findall(r"127.0.0.1:(\d+)", script.tail()) if is_open(int(port))], [])
    score.equal("and no file", list(temporary.iterdir()), [])


Score("main_path").run([demo, by_url, by_srv])
