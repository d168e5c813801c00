"""What lasting refusals and routine restarts cost members, and how soon a repair takes effect.

usage: lasting_refusals.py [part ...]
"""
import shutil
import time

from support.clusters import STEADY, Cluster, certificates
from support.fronts import etcd_proxy, fetch, proxy
from support.lib import OURS, Client, Score, Server, scratch, until, value

score = Score("lasting_refusals")


def replaced_ca():
    """One member trusts the wrong CA until the others have backed off."""
    good, wrong, trusted = certificates(["peer"]), certificates([]), scratch("ca")
    if not good:
        return
    cluster = Cluster([OURS] * 3, ["--peer-cert-file", good + "/peer.pem", "--peer-key-file", good + "/peer-key.pem",
                                   "--peer-trusted-ca-file", good + "/ca.pem", "--peer-client-cert-auth"], peer_scheme="https")
    member = cluster.members[2]
    member.stop()
    shutil.copy(wrong + "/ca.pem", trusted)
    member.flags += ["--peer-trusted-ca-file", trusted, "--log-level", "debug"]
    member.start(wait=False)

    def rejected(server):
        return server.tail(100000).count("rejected connection from")
    assert until(lambda: rejected(member) > 0), member.tail()
    # These times are the periods of measurement.
    time.sleep(16)
    before = rejected(member)
    time.sleep(15)
    score.check("four streams are retried at most twice each in 15 s", rejected(member) - before <= 8, str(rejected(member) - before))
    shutil.copy(good + "/ca.pem", trusted)
    score.check("all links return before the pause is over", until(lambda: all(m.active_peers() == 2 for m in cluster.members), 9), cluster.tails())
    cluster.kill()


def refused_proxies():
    member = Server(OURS, flags=["--bcrypt-cost", "4"])
    client = Client(member.endpoint)
    fronts = [proxy(OURS, member.endpoint, "--experimental-leasing-prefix", "leases/")]
    client.call("Auth/UserAdd", name="root", password="pw")
    client.call("Auth/UserGrantRole", user="root", role="root")
    client.call("Auth/AuthEnable")
    fronts.append(proxy(OURS, member.endpoint, "--resolver-prefix", "proxies", "--resolver-ttl", "60", "--advertise-client-url", "127.0.0.1:1"))
    for _ in range(50):
        client.attempt("Auth/Authenticate", name="root", password="wrong")
    score.check("50 wrong passwords cause about ten lines", 1 <= member.tail(1000).count("invalid authentication request") <= 11, member.tail())

    def grants():
        lines = fetch(member.url + "/metrics")[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("grpc_server_started_total") and '"LeaseGrant"' in line)
    before = grants()
    time.sleep(20)
    score.check("a refused registration backs off", 1 <= grants() - before <= 7, str(grants() - before))
    for each in fronts + [member]:
        each.kill()


def restarted_followers():
    cluster = Cluster([OURS] * 3, STEADY)
    leader = cluster.leader()
    client = Client(leader.endpoint)
    for number in range(500):
        client.call("KV/Put", key=b"k%d" % number, value=b"v" * 1000)
    front = etcd_proxy(cluster.endpoints, "--mirror", "all")
    reader = Client(front.endpoint)

    def is_verified():
        def answered():
            return value(fetch("http://%s/metrics" % front.endpoint)[1], "etcd_proxy_mirror_reads_total")
        before = answered()
        return reader.attempt("KV/Range", key=b"k1")[0] == "ok" and answered() > before

    def bytes_for_restart(follower):
        before, connections = leader.metric("etcd_network_client_grpc_sent_bytes_total"), front.tail(1000).count("it answers again")
        follower.stop()
        follower.start()
        assert until(lambda: front.tail(1000).count("it answers again") > connections and is_verified()), front.tail()
        return leader.metric("etcd_network_client_grpc_sent_bytes_total") - before
    assert until(is_verified), front.tail()
    sent = [bytes_for_restart(member) for member in cluster.members * 2 if member is not leader]
    print("bytes from the leader for each restart:", sent)
    # A leader that stalls for a moment costs one full comparison.
    score.check("restarts of followers do not download the copy", sum(0 < each < 250000 for each in sent) >= 2, str(sent))
    front.kill()
    cluster.kill()


score.run({part.__name__: part for part in (replaced_ca, refused_proxies, restarted_followers)})
