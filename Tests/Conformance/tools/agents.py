"""`etcdctl register` and `etcdctl follow`, through failures, outages and restores.

usage: agents.py [part ...]
"""
import http.server
import json
import os
import pathlib
import shutil
import signal
import socket
import threading
import time

from support import certified
from support.clusters import Cluster
from support.fronts import FrontProcess, fetch, proxy
from support.lib import GO, OURCTL, OURS, OURUTL, Client, Score, Server, free_port, run, scratch, until

score = Score("agents")
TTL = 3


def agent(endpoints, *words, env=None):
    return FrontProcess([OURCTL, "--endpoints", endpoints, *words], 0, env=env, wait=False)


def get(server, key):
    reply = Client(server.endpoint).attempt("KV/Range", key=key, timeout=2)
    return reply[1].kvs[0].value if reply[0] == "ok" and reply[1].kvs else None


def put(server, key, content):
    return Client(server.endpoint).call("KV/Put", key=key, value=content).header.revision


def new_file():
    folder = pathlib.Path(scratch("followed"))
    folder.mkdir()
    return folder / "app.conf"


def content(path):
    return path.read_bytes() if path.exists() else None


def stop(process):
    process.process.terminate()
    return process.process.wait(30)


class Service(http.server.BaseHTTPRequestHandler):
    status = 503

    def do_GET(self):
        self.send_response(Service.status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


def checked_service(binary=OURS):
    """The TTL is so long that only the command can have removed the key."""
    member, service = Server(binary), http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Service)
    threading.Thread(target=service.serve_forever, daemon=True).start()
    Service.status = 503
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(scratch("notify"))
        systemd.settimeout(40)
        registrar = agent(member.endpoint, "register", "/s/1", "here", "--ttl", "10m", "--check", f"http://127.0.0.1:{service.server_port}/health",
                          env={"NOTIFY_SOCKET": systemd.getsockname()})
        assert until(lambda: "the check fails" in registrar.tail()), registrar.tail()
        score.equal("a failing service is not listed", get(member, b"/s/1"), None)
        Service.status = 200
        score.check("systemd is told", b"READY=1" in systemd.recv(100))
    score.equal("it is listed by then", get(member, b"/s/1"), b"here")
    Service.status = 500
    score.check("the key goes when the check fails", until(lambda: get(member, b"/s/1") is None))
    Service.status = 200
    score.check("it returns", until(lambda: get(member, b"/s/1")))
    Client(member.endpoint).call("KV/DeleteRange", key=b"/s/1")
    score.check("also after a deletion", until(lambda: get(member, b"/s/1")))
    score.equal("a stop removes it", (stop(registrar), get(member, b"/s/1")), (0, None))


def takeover():
    member = Server(OURS)
    first = agent(member.endpoint, "register", "/s/1", "first", "--ttl", "6s")
    assert until(lambda: get(member, b"/s/1") == b"first"), first.tail()
    second = agent(member.endpoint, "register", "/s/1", "second", "--ttl", "6s")
    score.check("the first notices", until(lambda: "taken over" in first.tail()), first.tail())
    score.equal("and leaves the key when it stops", (stop(first), get(member, b"/s/1")), (0, b"second"))
    second.kill()
    score.check("the key of a killed process expires", until(lambda: get(member, b"/s/1") is None))


def supervised_service():
    member, signals = Server(OURS), new_file()
    script = f"trap 'echo hup >> {signals}' HUP; trap 'exit 7' TERM; touch {signals}; for _ in $(seq 900); do sleep 0.1; done"
    registrar = agent(member.endpoint, "register", "/s/1", "here", "--ttl", "10m", "--", "sh", "-c", script)
    assert until(lambda: get(member, b"/s/1") and signals.exists()), registrar.tail()
    registrar.process.send_signal(signal.SIGHUP)
    score.check("a signal is passed on", until(lambda: content(signals) == b"hup\n"))
    score.equal("the service's status is returned", (stop(registrar), get(member, b"/s/1")), (7, None))
    for words, status in ((["sh", "-c", "exit 3"], 3), (["sh", "-c", "kill -9 $$"], 137)):
        score.equal(f"{words} ends it", run([OURCTL, "--endpoints", member.endpoint, "register", "/s/1", "here", "--", *words])[0], status)
    for words in (["register", "k"], ["register", "k", "v", "--ttl", "0s"], ["register", "k", "v", "--check", "localhost"], ["follow", "k", "/dev/null"],
                  ["follow", "k", str(signals / "missing" / "file")], ["register", "k", "v", "--", "/missing/program"]):
        code, _, errors = run([OURCTL, "--endpoints", member.endpoint, *words])
        score.check(f"{words} is refused", code != 0 and errors.startswith("Error"), errors)


def followed_file(binary=OURS):
    member, path = Server(binary), new_file()
    runs, broken = path.with_name("runs"), path.with_name("broken")
    path.write_bytes(b"one")
    path.chmod(0o640)
    inode = path.stat().st_ino
    put(member, b"k", b"one")
    script = f"mkdir {runs}.lock || echo overlap >> {runs}; sleep 0.2; rmdir {runs}.lock; test ! -e {broken} && echo $(cat {path}) >> {runs}"
    follower = agent(member.endpoint, "follow", "k", str(path), "--", "sh", "-c", script)
    assert until(lambda: "is current" in follower.tail()), follower.tail()
    score.equal("an unchanged file is not rewritten", (path.stat().st_ino, content(runs)), (inode, None))
    for number in range(30):
        revision = put(member, b"k", b"%d" % number)
    score.check("the command runs for the last change", until(lambda: (content(runs) or b"").endswith(b"29\n")), follower.tail())
    score.check("never twice at once", b"overlap" not in content(runs))
    score.equal("the mode stays", path.stat().st_mode & 0o777, 0o640)
    Client(member.endpoint).call("KV/Compact", revision=revision)
    broken.touch()
    put(member, b"k", b"late")
    assert until(lambda: "will be retried" in follower.tail()), follower.tail()
    follower.kill()
    broken.unlink()
    follower = FrontProcess(follower.process.args, 0, wait=False)
    score.check("a failed command runs again, even after a crash", until(lambda: content(runs).endswith(b"late\n")), follower.tail())
    Client(member.endpoint).call("KV/DeleteRange", key=b"k")
    assert until(lambda: "does not exist" in follower.tail()), follower.tail()
    score.equal("the file outlasts its key", (stop(follower), content(path)), (0, b"late"))
    score.check("--once needs the key", run([OURCTL, "--endpoints", member.endpoint, "follow", "--once", "k", str(path)])[0] != 0)


def prefix_file():
    member, path, port = Server(OURS), new_file(), free_port()
    front = FrontProcess([OURS, "proxy", "--endpoints", member.endpoint, "--listen-addr", f"127.0.0.1:{port}", "--data-dir", scratch("proxy")], port)
    for key, held in ((b"/p/../a", b"$(x)"), (b"/p/\xff", b"\0\xff")):
        put(member, key, held)
    once = [OURCTL, "--endpoints", front.endpoint, "follow", "--once", "--prefix", "/p/", str(path)]
    score.equal("the file is what /kv/ returns", (run(once)[0], path.read_text()), (0, fetch(f"http://{front.endpoint}/kv/p/?prefix")[1]))
    for start in range(0, 2500, 100):
        Client(member.endpoint).call("KV/Txn", success=[{"request_put": {"key": b"/p/%d" % (start + number)}} for number in range(100)])
    score.equal("it has all pages", (run(once)[0], len(json.loads(path.read_text())["kvs"])), (0, 2502))
    score.equal("no other file is left", sorted(os.listdir(path.parent)), [f".{path.name}.state", path.name])


def go_member():
    checked_service(GO)
    followed_file(GO)


def go_proxy():
    member = Server(GO)
    registrar = agent(proxy(GO, member.endpoint).endpoint, "register", "/s/1", "here", "--ttl", "6s")
    assert until(lambda: get(member, b"/s/1")), registrar.tail()
    time.sleep(10)
    score.equal("the key outlasts its TTL", (get(member, b"/s/1"), registrar.tail().splitlines()), (b"here", ['registered "/s/1"']))


def outages():
    """A failed leader, an outage longer than the TTL, and a restore of a snapshot from before both commands began."""
    cluster, path, snapshot = Cluster([OURS] * 3), new_file(), scratch("snapshot")
    values = [bytes([letter]) * 300_000 for letter in b"abcde"]
    put(cluster.leader(), b"k", values[0])
    assert run([OURCTL, "--endpoints", cluster.leader().endpoint, "snapshot", "save", snapshot])[0] == 0
    agents = [agent(cluster.endpoints, "register", "/s/1", "here", "--ttl", f"{TTL}s"), agent(cluster.endpoints, "follow", "k", str(path))]
    seen = set()

    def keep_reading():
        while path.parent.exists():
            seen.add(content(path))
            time.sleep(0.002)
    threading.Thread(target=keep_reading, daemon=True).start()

    def recovers(event, held):
        leader, start = cluster.leader(), time.time()
        score.check(f"the service is listed after {event}", until(lambda: get(leader, b"/s/1")), agents[0].tail())
        score.budget("within a TTL", time.time() - start < TTL, time.time() - start)
        put(leader, b"k", held)
        score.check(f"the file is current after {event}", until(lambda: content(path) == held), agents[1].tail())

    def outage():
        for member in cluster.members:
            member.kill()
        time.sleep(2 * TTL)

    def start_all():
        for member in cluster.members:
            member.start(wait=False)
    recovers("the start", values[1])
    cluster.leader().kill()
    recovers("a leader's failure", values[2])
    outage()
    start_all()
    recovers("an outage", values[3])
    outage()
    for member in cluster.members:
        shutil.rmtree(member.data)
        assert run([OURUTL, "snapshot", "restore", snapshot, "--data-dir", member.data, "--name", member.name, "--initial-cluster", cluster.initial,
                    "--initial-advertise-peer-urls", member.peer_url])[0] == 0
    start_all()
    score.check("the file goes back with a restore", until(lambda: content(path) == values[0]), agents[1].tail())
    recovers("a restore", values[4])
    score.check("the file was never partial", seen <= {None, *values})
    for each in agents:
        score.check("retries are not logged", len(each.tail(100).splitlines()) < 20, each.tail(100))


def secured_proxy():
    """Tokens are lost when the member restarts."""
    member, path, port = certified.start_members([OURS])[0], new_file(), free_port()
    root = certified.User(member, "root")
    root.call("Auth/UserAdd", name="root", password="pw")
    root.call("Auth/UserGrantRole", user="root", role="root")
    root.call("Auth/AuthEnable")
    FrontProcess([OURS, "proxy", "--endpoints", "https://" + member.endpoint, "--listen-addr", f"127.0.0.1:{port}", "--data-dir", scratch("proxy"),
                  "--share", *certified.files(""), *certified.shown("")], port)
    common = [f"https://127.0.0.1:{port}", *certified.shown(""), "--user=root:pw"]
    registrar = agent(*common, "register", "/s/1", "here", "--ttl", "10s")
    follower = agent(*common, "follow", "--prefix", "/s/", str(path))
    score.check("the service is in the file", until(lambda: b"here" in (content(path) or b"")), registrar.tail() + follower.tail())
    member.kill()
    assert until(lambda: "is unavailable" in registrar.tail()), registrar.tail()
    certified.ready(FrontProcess(member.process.args, member.port))
    assert until(lambda: "available again" in registrar.tail()), registrar.tail()
    stop(registrar)
    score.check("its removal too", until(lambda: b"here" not in content(path), 8), registrar.tail() + follower.tail())
    code, _, errors = run([OURCTL, "--endpoints", *common[:-1], "--user=root:wrong", "register", "k", "v"])
    score.check("a wrong password ends the command", code != 0 and "authentication failed" in errors, errors)


score.run([checked_service, takeover, supervised_service, followed_file, prefix_file, go_member, go_proxy, outages, secured_proxy])
