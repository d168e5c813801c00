"""No proxy sends a client to a learner or a witness that would refuse it.

usage: member_roles.py [part ...]
"""
import subprocess
import types

import grpc

from support.clusters import STEADY, Cluster
from support.fronts import Watch, etcd_proxy, gateway, proxy
from support.lib import GO, OURS, Client, Score, free_port, message, need, until
from support.pki_files import certificate_files
from support.proxies import FakeMember, Proxy, ask, plain_answer
from support.readonly_fronts import mixed_cluster

need(GO, "Debian's etcd-server")
score = Score("member_roles")


def fronts(members):
    endpoints, peers = [member.endpoint for member in reversed(members)], [members[0].peer_url]
    found = {"HTTP proxy": Proxy(OURS, "on", peers), "sharing proxy": etcd_proxy([], "--share", "--initial-cluster=m=" + peers[0], "--refresh-interval=30s"),
             "gRPC proxy": proxy(OURS, endpoints), "gateway": gateway(OURS, endpoints)}
    found["HTTP proxy"].wait_endpoints()
    assert until(lambda: "endpoints found" in found["sharing proxy"].tail())
    return found


def read(front, **fields):
    """A read on a new connection."""
    client = Client(front.endpoint)
    try:
        return client.attempt("KV/Range", key=b"k", **fields)
    finally:
        client.close()


def failures(front):
    calls = [read(front) for _ in range(12)]
    posts = [ask(front.port, "POST", "/v3/kv/range", b'{"key":"aw=="}') for _ in range(12)]
    return [call for call in calls if call[0] != "ok"] + [reply.body for reply in posts if reply.status != 200]


def check_all(members):
    """Open watches make the voter the busiest member."""
    found = fronts(members)
    for name, front in found.items():
        watches = [Watch(front.endpoint) for _ in range(4)]
        for watch in watches:
            watch.create(b"w")
        score.check("%s: watches are created" % name, all(getattr(watch.next(20), "created", False) for watch in watches))
        score.equal("%s: no read fails" % name, failures(front), [])
        for watch in watches:
            watch.close()
    return found


def learner_and_witness():
    cluster = mixed_cluster(STEADY)
    voter, learner = cluster.members
    found = check_all(cluster.everyone)
    voter.kill()
    del found["gateway"]
    for name, front in found.items():
        score.check("%s: without a voter, the learner answers serializable reads" % name, until(lambda: read(front, serializable=True)[0] == "ok"))
        answer = read(front)
        score.check("%s: but gets no others" % name, answer[1] == 14 and "learner" not in answer[2] and "witness" not in answer[2], answer)
    voter.start()
    for name, front in (("gRPC proxy", proxy(OURS, learner.endpoint)), ("gateway", gateway(OURS, [cluster.witness.endpoint, learner.endpoint]))):
        score.equal("%s: a learner serves if no endpoint is a voter" % name, [read(front, serializable=True)[0] for _ in range(4)], ["ok"] * 4)


def passing_checks(front, status_port):
    """The health checks that pass. The last one is the probe of another proxy, which counts UNIMPLEMENTED as healthy."""
    passing = [path for path in ("/health", "/readyz") if ask(status_port, "GET", path).status == 200]
    with grpc.insecure_channel(front.endpoint) as channel:
        try:
            channel.unary_unary("/grpc.health.v1.Health/Check")(b"", timeout=20, metadata=[("hasleader", "true")])
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.UNIMPLEMENTED:
                return passing
    return passing + ["gRPC"]


def only_a_learner():
    """The learner reaches the leader, and the proxy does not."""
    _, learner = mixed_cluster(STEADY).members
    for situation, endpoints in (("a dead voter", [learner.endpoint, "127.0.0.1:%d" % free_port()]), ("no voter", [learner.endpoint])):
        port = free_port()
        found = {"plain": etcd_proxy(endpoints), "sharing": etcd_proxy(endpoints, "--share"), "mirror": etcd_proxy(endpoints, "--mirror=all"),
                 "gRPC proxy": proxy(OURS, endpoints), "TCP": etcd_proxy(endpoints, "--tcp", "--metrics-addr=127.0.0.1:%d" % port)}
        for mode, front in found.items():
            name = "%s, %s: " % (situation, mode)
            if (situation, mode) != ("a dead voter", "TCP"):
                score.check(name + "the learner answers serializable reads", until(lambda: read(front, serializable=True)[0] == "ok"))
            score.check(name + "no other read succeeds", read(front)[0] != "ok")
            score.equal(name + "no health check passes", passing_checks(front, port if mode == "TCP" else front.port), [])
        score.equal(situation + ": a check of the member alone passes", ask(found["plain"].port, "GET", "/health?serializable=true").status, 200)
        for front in found.values():
            front.kill()


def promotion():
    """Of a Go learner. Each proxy uses it afterwards."""
    cluster = Cluster([GO])
    learner = cluster.add(GO, learner=True)
    learner.wait_ready()
    found = check_all(cluster.members)
    cluster.retry("Cluster/MemberPromote", message("MemberPromoteRequest")(ID=learner.member_id))
    for name, front in found.items():
        score.check("%s: the promoted member gets reads" % name, until(lambda: "member_id: %d" % learner.member_id in str(read(front)[1])))


def outdated_list():
    """The member list calls a learner a voter, as it does for a moment when a replacement takes over an address."""
    cluster = mixed_cluster(STEADY)
    voter, learner = cluster.members
    for threads in ("1", "2"):
        listing = FakeMember(plain_answer())
        listing.client_port, listing.cluster_id = voter.client, "%x" % voter.status().header.cluster_id
        listing.others = [types.SimpleNamespace(peer_url=listing.peer_url, url=learner.url)]
        front = Proxy(OURS, "on", [listing.peer_url], ["--threads", threads, "--proxy-refresh-interval", "50"])
        until(lambda: "endpoints found" in front.text())
        score.equal("a refused request goes to the voter, %s threads" % threads, [failures(front) for _ in range(3)], [[]] * 3)
        listing.close()


def gateway_with_tls():
    """Members that require client certificates and the PROXY protocol."""
    files = certificate_files("/O=etcd")
    cluster = Cluster([OURS], ["--unsafe-no-fsync"])
    learner = cluster.add(OURS, learner=True)
    learner.wait_ready()
    ports = {member: free_port() for member in cluster.members}
    for member, port in ports.items():
        member.stop()
        member.flags += ["--listen-client-urls", "https://127.0.0.1:%d" % port, "--cert-file", files["cert"], "--key-file", files["key"],
                         "--trusted-ca-file", files["ca"], "--client-cert-auth", "--proxy-protocol", "on"]
        member.start(wait=False)
    endpoints = ["127.0.0.1:%d" % port for port in ports.values()]

    def status(front, path):
        words = ["curl", "-s", "-m", "10", "-o", "/dev/null", "-w", "%{http_code}", "--cacert", files["ca"], "--cert", files["cert"], "--key", files["key"]]
        return subprocess.run(words + ["https://%s%s" % (front.endpoint, path)], stdout=subprocess.PIPE, text=True).stdout
    for endpoint in endpoints:
        alone = etcd_proxy([endpoint], "--tcp", "--send-proxy-protocol")
        score.check("the member is up", until(lambda: status(alone, "/health") == "200", 60))
    front = etcd_proxy(endpoints, "--tcp", "--send-proxy-protocol", "--cert", files["cert"], "--key", files["key"])
    score.equal("with a certificate, only the voter gets connections", [status(front, "/readyz/non_learner") for _ in range(6)], ["200"] * 6)
    front = etcd_proxy(endpoints, "--tcp", "--send-proxy-protocol")
    score.check("without one, the log says what is missing", until(lambda: "set --cert and --key" in front.tail()), front.tail())
    score.equal("and clients are still served", status(front, "/health"), "200")


score.run([learner_and_witness, only_a_learner, promotion, outdated_list, gateway_with_tls])
