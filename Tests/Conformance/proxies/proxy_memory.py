"""Long keys do not fill a proxy's memory, whichever table they would enter.

usage: proxy_memory.py [part ...]
"""
import signal

from support.fronts import Watch, etcd_proxy, fetch, proxy
from support.lib import OURS, Client, Score, Server, message, resident, until, value
from support.readonly_fronts import enable_users

score = Score("proxy_memory")
# 400 of them are 560 MB, and less than 1 MB with gzip.
LONG = b"k" * 1_400_000
GZIP = [("grpc.default_compression_algorithm", 2)]


def peak_megabytes(front):
    return resident(front.process.pid, "VmHWM")


def watches():
    for is_paused in (False, True):
        member = Server(OURS)
        front = proxy(OURS, member.endpoint)
        honest = Watch(front.endpoint)
        honest.create(b"k")
        score.check("an honest watch is open", honest.next(20).created)
        if is_paused:
            member.process.send_signal(signal.SIGSTOP)
        for _ in range(3):
            client = Client(front.endpoint, options=GZIP)
            requests = (message("WatchRequest")(create_request={"key": b"%06d" % number + LONG}) for number in range(400))
            stream = client.stream("Watch/Watch", requests, timeout=120)
            score.check("the greedy stream ends", stream.code().name != "DEADLINE_EXCEEDED")
            client.close()
        score.check("the proxy stays within its limit", peak_megabytes(front) < 400, peak_megabytes(front))
        member.process.send_signal(signal.SIGCONT)
        Client(member.endpoint).call("KV/Put", key=b"k", value=b"v")
        score.equal("the honest watch goes on", [event[3] for event in honest.events(1, 30)], [b"v"])


def waiting_requests():
    member = Server(OURS)
    front = proxy(OURS, member.endpoint)
    client = Client(front.endpoint, options=GZIP)
    client.call("KV/Range", key=b"k")
    member.process.send_signal(signal.SIGSTOP)
    kind, stub = client.stubs["KV/Range"]
    reads = [stub.future(kind(key=LONG), timeout=120) for _ in range(400)]
    score.check("most of them are ended", until(lambda: sum(read.done() for read in reads) > 300, 110))
    score.check("the proxy stays within its limit", peak_megabytes(front) < 400, peak_megabytes(front))


def tables():
    """The cache, the owned keys and the mirror's permissions remember keys after their requests have ended."""
    member = Server(OURS)
    for flags, serializable in (([], True), (["--experimental-leasing-prefix", "lz/"], False)):
        front = proxy(OURS, member.endpoint, *flags)
        client = Client(front.endpoint)
        if flags:
            until(lambda: value(fetch("http://%s/metrics" % front.endpoint)[1], "etcd_grpc_proxy_leasing_session"))
        for number in range(300):
            client.call("KV/Range", key=b"%06d" % number + LONG[:700_000], serializable=serializable)
        score.check("the keys are not kept, %s" % flags, front.resident() < 120, front.resident())
    direct = Client(member.endpoint)
    enable_users(direct)
    token = [("token", direct.call("Auth/Authenticate", name="root", password="secret").token)]
    front = etcd_proxy(member.endpoint, "--mirror", "all", "--mirror-user", "root:secret", "--stale", "always")
    client = Client(front.endpoint)
    for number in range(400):
        client.call("KV/Range", key=b"%06d" % number + LONG[:700_000], metadata=token)
    score.check("the mirror keeps only some of them", front.resident() < 200, front.resident())


score.run([watches, waiting_requests, tables])
