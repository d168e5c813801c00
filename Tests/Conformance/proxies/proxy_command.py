"""`etcd proxy` as a process: how it finds and follows the members, and how it explains a wrong port."""
from support.clusters import Cluster, ClusterMember
from support.fronts import FrontProcess
from support.lib import OURS, Client, Score, Server, free_port, message, scratch, until

score = Score("proxy_command")


def start(*flags, wait=True):
    port = free_port()
    return FrontProcess([OURS, "proxy", "--listen-addr", f"127.0.0.1:{port}", "--refresh-interval", "1s", *flags], port, wait=wait)


def answering(front, metadata=()):
    """The IDs of the members that answer on several new connections."""
    found = set()
    for _ in range(9):
        client = Client(front.endpoint)
        outcome, reply, *_ = client.attempt("KV/Range", key=b"k", metadata=metadata, timeout=20)
        found.add(reply.header.member_id if outcome == "ok" else outcome)
        client.close()
    return found


def follows(has_users):
    cluster, token = Cluster([OURS] * 3), ()
    seed, ids = cluster.members[0], [member.member_id for member in cluster.members]
    if has_users:
        client = Client(seed.endpoint)
        client.call("Auth/UserAdd", name="root", password="secret")
        client.call("Auth/UserGrantRole", user="root", role="root")
        client.call("Auth/AuthEnable")
        token = [("token", client.call("Auth/Authenticate", name="root", password="secret").token)]
    fronts = {mode: start("--endpoints", f"localhost:{seed.client}", mode) for mode in ("--readonly", "--share", "--tcp")}
    for mode, front in fronts.items():
        score.check(f"{mode}: one endpoint leads to all members", until(lambda front=front: answering(front, token) == set(ids), 60), front.tail())
        score.check(f"{mode}: the log has a summary", "ready: " in front.tail(200), front.tail())
    seed.kill()
    for mode, front in fronts.items():
        score.check(f"{mode}: the proxy outlives that endpoint", until(lambda front=front: answering(front, token) == set(ids[1:]), 60), front.tail())


def late_member():
    cluster = Cluster([OURS] * 3)
    seed, ids = cluster.members[0], {member.member_id for member in cluster.members}
    late = ClusterMember(cluster, "late", OURS, state="existing")
    late_id = cluster.added_id(message("MemberAddRequest")(peerURLs=[late.peer_url]))
    cluster.members.append(late)
    sources = {"--endpoints": seed.endpoint, "--initial-cluster": f"m0={seed.peer_url}"}
    fronts = {flag: start(flag, source, "--refresh-interval", "1h", "--nearest-first=false") for flag, source in sources.items()}
    for flag, front in fronts.items():
        score.check(f"{flag}: the proxy finds the running members", until(lambda front=front: answering(front) == ids, 60), front.tail())
    late.start()
    for flag, front in fronts.items():
        score.check(f"{flag}: it finds the last one before the next refresh", until(lambda front=front: late_id in answering(front), 60), front.tail())


def behind_a_proxy():
    inner = start("--endpoints", Server(OURS).endpoint, "--readonly", "--access-log", "stderr")
    client = Client(start("--endpoints", inner.endpoint).endpoint)
    assert until(lambda: inner.tail(1000).count("MemberList") >= 2, 60), inner.tail()
    outcomes = [client.attempt("KV/Put", key=b"k") for _ in range(6)]
    score.check("the member list does not lead around a readonly proxy", all("readonly" in str(outcome) for outcome in outcomes), outcomes)


def wrong_ports():
    member = Server(OURS)
    front = start("--endpoints", f"127.0.0.1:{member.peer}")
    score.check("a peer port is named, with the right URL", until(lambda: "peer port" in front.tail() and member.url in front.tail()), front.tail())
    front = start("--join", member.url, "--data-dir", scratch("proxy"), wait=False)
    score.check("so is a client port", until(lambda: "looks like a client port" in front.tail()), front.tail())


score.run({"follows": lambda: follows(False), "follows_with_users": lambda: follows(True), "late_member": late_member,
           "behind_a_proxy": behind_a_proxy, "wrong_ports": wrong_ports})
