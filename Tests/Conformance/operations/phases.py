"""A process reports its phase before it can serve, its clients wait or fail over, and outages fire the shipped alerts."""
import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor

from support.alerts import firing
from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster
from support.faults import Faults
from support.fronts import FrontProcess
from support.lib import OURCTL, OURS, Score, Server, free_port, need, run, scratch, until
from support.peer_port import peer_certificate
from support.proxies import ask
from support.relays import Relay
from support.secured import fetch

need(OURS, "our etcd")
need(shutil.which("promtool") or "promtool", "Debian's prometheus")


def send(port, path, tls=False):
    """A connection on which the request has been sent."""
    if tls:
        context = ssl._create_unverified_context()
        context.set_alpn_protocols(["h2", "http/1.1"])
        connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=context)
    else:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    connection.request("GET", path)
    return connection


def get(port, path, tls=False):
    """The status code and body. The code is None if the connection is refused or closed."""
    try:
        with contextlib.closing(send(port, path, tls)) as connection:
            response = connection.getresponse()
            return response.status, response.read().decode()
    except (ConnectionError, ssl.SSLError):
        return None, "{}"


def status_in(phase, port, holds=lambda status: True, tls=False):
    def current():
        status = json.loads(get(port, "/status", tls)[1])
        return status.get("phase") == phase and holds(status) and status
    status = until(current)
    assert status, "not %s: %s" % (phase, get(port, "/status", tls))
    return status


def check_probes(score, port):
    paths = {"/livez": 200, "/readyz": 503, "/health": 503, "/health?serializable=true": 503, "/metrics": 200}
    score.equal("it is live and not ready", {path: get(port, path)[0] for path in paths}, paths)
    score.equal("HAProxy's default probe does not pass either", [ask(port, "OPTIONS", path).status for path in ("/readyz", "/health")], [405, 405])


def alerts(*members):
    return firing(*(member.get("/metrics") for member in members))


class Unlisted(Server):
    """A member without --initial-cluster."""

    def arguments(self):
        words = super().arguments()
        place = words.index("--initial-cluster")
        return words[:place] + words[place + 2:]


def discovery(score):
    service, metrics = Server(OURS), free_port()
    token = service.url + "/v2/keys/secret-token"
    run(["curl", "-s", "-XPUT", token + "/_config/size", "-d", "value=2"])
    first = Unlisted(OURS, name="a", wait=False,
                     flags=["--discovery", token, "--listen-metrics-urls", "http://127.0.0.1:%d" % metrics, "--host-whitelist", "127.0.0.1"])
    for port in (first.client, metrics, first.peer):
        status = status_in("waiting", port, lambda status: "discovery" in status["activity"])
        score.check("the status has no token and no log", "secret-token" not in str(status) and "lastIndex" not in status, status)
    diagnosis = json.loads(get(first.peer, "/diagnosis")[1])
    score.equal("peers get no ID that they could count", (diagnosis["phase"], diagnosis["id"]), ("waiting", "0"))
    check_probes(score, metrics)
    codes = [run(["curl", "-s", "-w", "%{http_code}", "-H", "Host: other.test", "http://127.0.0.1:%d/status" % port])[1][-3:]
             for port in (first.client, metrics, first.peer)]
    score.equal("--host-whitelist applies to the client port only", codes, ["421", "200", "200"])
    score.equal("other requests are disconnected", [get(first.client, "/version")[0], get(first.peer, "/members")[0]], [None, None])
    score.equal("alerts", alerts(first), {"etcdNoLeader", "etcdNoMemberServing", "etcdMemberNotServing"})

    both = first.endpoint + "," + service.endpoint
    score.equal("etcdctl fails over", run([OURCTL, "--endpoints", both, "put", "a", "b"], env=PATIENT_ETCDCTL)[0], 0)
    port = free_port()
    FrontProcess([OURS, "gateway", "start", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", both], port)
    score.check("the gateway fails over", until(lambda: all(get(port, "/version")[0] == 200 for _ in range(10))))

    Unlisted(OURS, name="b", flags=["--discovery", token])
    score.check("a serving member has no activity", "activity" not in status_in("serving", metrics))

    service.process.send_signal(signal.SIGSTOP)
    surplus = Unlisted(OURS, name="c", flags=["--discovery", token], wait=False)
    status_in("waiting", surplus.peer)
    service.process.send_signal(signal.SIGCONT)
    score.check("a surplus process still becomes a proxy", until(lambda: get(surplus.client, "/v2/keys")[0] == 200))
    score.equal("and has no peer port", get(surplus.peer, "/status")[0], None)


def slow_upgrade(score):
    """The connections that the status thread accepts are served by the member."""
    member, secure = Server(OURS), free_port()
    member.stop()
    member.flags = ["--auto-tls", "--listen-client-urls", "%s,https://127.0.0.1:%d" % (member.url, secure)]
    member.start()
    # The next program blocks when it opens this record, until the pipe has a writer.
    pipe = os.path.join(member.data, "member", "repaired")
    os.mkfifo(pipe)
    member.process.send_signal(signal.SIGUSR2)
    status_in("starting", member.client)
    status_in("starting", secure, tls=True)
    waiting = [send(member.client, "/version"), send(secure, "/version", tls=True), send(member.peer, "/members")]
    certificate = os.path.join(member.data, "fixtures", "client", "cert.pem")
    with ThreadPoolExecutor() as pool:
        put = pool.submit(run, [OURCTL, "--endpoints", "https://127.0.0.1:%d" % secure, "--cacert", certificate, "put", "a", "b"], env=PATIENT_ETCDCTL)
        check_probes(score, member.client)
        with open(pipe, "w"):
            os.remove(pipe)
        score.equal("HTTP clients are served late", [connection.getresponse().status for connection in waiting], [200] * 3)
        score.equal("so is a gRPC client", put.result(), (0, "OK\n", ""))


def taken_port(score):
    faults = Faults()
    faults.set("hang", 1)
    with socket.create_server(("127.0.0.1", free_port())) as taken:
        member = Server(OURS, env=faults.env, flags=["--listen-peer-urls", "http://127.0.0.1:%d" % taken.getsockname()[1]], wait=False)
        status_in("starting", member.client)
        score.equal("a hanging start alerts", alerts(member), {"etcdNoMemberServing", "etcdMemberNotServing"})
        faults.end("hang")
        score.equal("the start fails", member.process.wait(60), 1)
    score.equal("with one error", member.tail(200).count("address already in use"), 1)


def no_quorum(score):
    cluster, faults = Cluster([OURS] * 2), Faults()
    first, second = cluster.members
    for member in cluster.members:
        member.kill()
    first.start(wait=False)
    status_in("waiting", first.client, lambda status: "lastIndex" in status)
    waiting = send(first.client, "/version")
    check_probes(score, first.client)
    score.check("a missing leader alerts", {"etcdNoLeader", "etcdNoMemberServing"} <= alerts(first))
    second.env = faults.env
    second.start()
    score.equal("the client has waited", waiting.getresponse().status, 200)

    cluster.lead(first)
    faults.set("hang", 1)
    run([OURCTL, "--endpoints", first.endpoint, "--dial-timeout", "20s", "--command-timeout", "3s", "put", "a", "b"])
    until(lambda: first.metric("etcd_server_commits_stalled"))
    score.check("stalled commits alert", "etcdCommitsStalled" in alerts(first))


def lobby(score):
    secret, peer = scratch("secret"), "http://127.0.0.1:%d" % free_port()
    with open(secret, "w") as file:
        file.write("1" * 64)
    flags = ["--join", peer, "--cluster-size", "1", "--join-secret-file", secret, "--join-bootstrap", "manual"]
    first = Unlisted(OURS, name="a", flags=flags + ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer], wait=False)
    status_in("waiting", first.client, lambda status: "cluster init" in status["activity"])
    page = fetch(peer.replace("http", "https"), "GET /diagnosis", certs=peer_certificate(secret))[1]
    score.equal("the peer port reports the phase", json.loads(page)["phase"], "waiting")
    score.equal("waiting for an operator alerts", alerts(first), {"etcdNoMemberServing", "etcdMemberNotServing"})
    run([OURCTL, "--endpoints", first.endpoint, "cluster", "init", "--join-secret-file", secret], env=PATIENT_ETCDCTL)
    first.wait_ready()
    standby = Unlisted(OURS, name="b", flags=flags, wait=False)
    page = until(lambda: "etcd_join_standby 1\n" in (page := get(standby.client, "/metrics")[1]) and page)
    score.equal("a standby does not", firing(first.get("/metrics"), page), set())


class Valve(Relay):
    """Stands before the peer port of a stopped member. While it is shut, a connection stalls after 2.5 MB."""

    def __init__(self, member):
        self.opened, self.hides_parts, hidden = threading.Event(), False, free_port()
        self.opened.set()
        member.flags += ["--listen-peer-urls", "http://127.0.0.1:%d" % hidden]
        super().__init__(member.peer, hidden)

    def pump(self, one, other, connection, is_reply):
        passed = 0
        with contextlib.suppress(OSError):
            while data := one.recv(65536):
                passed = 0 if self.opened.is_set() else passed + len(data)
                if passed > 2_500_000:
                    self.opened.wait(120)
                # After a 404 for the direct state transfer, the leader sends a bbolt image.
                other.sendall(data.replace(b"POST /raft/snapshot/part", b"POST /unknown") if self.hides_parts else data)
        super().pump(one, other, connection, is_reply)


def has_progress(status):
    return status.get("transfer", {}).get("receivedBytes", 0) > 0


def transfers(score):
    cluster = Cluster([OURS] * 3, flags=STEADY + ["--snapshot-count", "5", "--snapshot-catchup-entries", "1"])
    valves = {}
    for member in cluster.members:
        member.stop()
        valves[member] = Valve(member)
        member.start()
    member = cluster.members[2]
    # One leader each, because a leader that has just sent its store does not compact its log.
    for leader, is_image in zip(cluster.members, (False, True)):
        cluster.lead(leader)
        member.stop()
        for number in range(30):
            leader.call("KV/Put", key=b"%d" % number, value=os.urandom(1 if is_image else 200_000))
        valves[member].hides_parts = is_image
        valves[member].opened.clear()
        member.start(wait=False)
        transfer = status_in("receiving", member.client, has_progress)["transfer"]
        score.check("the size is known in both encodings", transfer.get("totalBytes", 0) > 5_000_000, transfer)
        valves[member].opened.set()
        score.check("the transfer ends", "transfer" not in status_in("serving", member.client))

    member.stop()
    with open(os.path.join(member.data, "member", "damage"), "w") as file:
        json.dump({"reason": "a test", "isLogLost": False}, file)
    for valve in valves.values():
        valve.opened.clear()
    member.start(wait=False)
    status_in("repairing", member.client, has_progress)
    score.check("the progress is a metric", member.metric("etcd_server_transfer_received_bytes") > 0)
    for valve in valves.values():
        valve.opened.set()
    score.check("the repair ends", "transfer" not in status_in("serving", member.client))


Score("phases").run([discovery, slow_upgrade, taken_port, no_quorum, lobby, transfers])
