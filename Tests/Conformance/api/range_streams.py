"""KV.RangeStream: merged, its chunks are the reply of Range, at every kind of endpoint. With GO_ETCD_37 they are compared with Go's too.

usage: range_streams.py [part ...]

SEED repeats the random choices of `pages`.
"""
import os
import random
import threading
from collections.abc import Iterator

from support import bulk
from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster
from support.fronts import etcd_proxy, proxy
from support.lib import GO, IS_BENCHMARK, OURCTL, OURS, Client, Score, Server, message, run, thread_times, until, value
from support.proxies import Proxy
from support.wire import DATA, H2, RST_STREAM, setting

LATEST: str = os.environ.get("GO_ETCD_37", "")
KEYS: int = 3000
ALL: dict = dict(key=b"k", range_end=b"l")
Outcome = tuple


def fill(member: Server) -> None:
    """Small keys, some of them deleted or leased, and a few that are larger than a chunk."""
    bulk.put_keys(member, range(KEYS), b"small")
    client: Client = Client(member.endpoint)
    client.call("Lease/LeaseGrant", ID=7, TTL=600)
    client.call("KV/Put", key=bulk.key(5), value=b"leased", lease=7)
    client.call("KV/DeleteRange", key=bulk.key(1000), range_end=bulk.key(1400))
    for number in range(8):
        client.call("KV/Put", key=b"large%d" % number, value=bytes([number]) * 300_000)


def requests() -> Iterator[dict]:
    yield from (dict(key=bulk.key(5)), dict(key=b"none"), dict(key=b"x", range_end=b"y"), dict(key=b"\0", range_end=b"\0"))
    yield from (dict(ALL, limit=limit) for limit in (0, 1, 128, 1500, KEYS - 400, KEYS))
    yield from (dict(ALL, revision=3), dict(ALL, revision=4, limit=1200), dict(ALL, serializable=True), dict(ALL, keys_only=True))
    yield from (dict(ALL, count_only=True), dict(ALL, count_only=True, revision=3), dict(ALL, revision=1000), dict(key=b""))
    yield from (dict(ALL, sort_order=2), dict(key=b"large", range_end=b"m", sort_order=2, sort_target=4), dict(ALL, min_mod_revision=5))


def streamed(client: Client, fields: dict, metadata: tuple | None = None) -> tuple[Outcome, list]:
    """What `Client.attempt` would give for the merged chunks, and the chunks."""
    merged, chunks = message("RangeResponse")(), []
    try:
        for chunk in client.download("KV/RangeStream", message("RangeRequest")(**fields), metadata=metadata):
            chunks.append(chunk.range_response)
            merged.MergeFrom(chunk.range_response)
    except client.grpc.RpcError as error:
        return ("error", error.code().value[0], error.details()), chunks
    return ("ok", merged), chunks


def anonymous(outcome: Outcome) -> Outcome:
    if outcome[0] == "ok":
        outcome[1].header.cluster_id = outcome[1].header.member_id = outcome[1].header.raft_term = 0
    return outcome


def compare(score: Score, where: str, address: str) -> None:
    client: Client = Client(address)
    for fields in requests():
        found, chunks = streamed(client, fields)
        expected: Outcome = client.attempt("KV/Range", **fields)
        if where == "leasing" and "range_end" not in fields and found[0] == "ok":
            # Range makes the proxy the key's owner, which is a write.
            found[1].header.revision = expected[1].header.revision
        score.check(f"{where}: {fields}", anonymous(found) == anonymous(expected), f"{str(found)[-300:]} against {str(expected)[-300:]}")
        early: list = [chunk for chunk in chunks[:-1] if chunk.HasField("header") or chunk.more or chunk.count or not chunk.kvs]
        score.check(f"{where}: only the last chunk has more than keys, {fields}", not early, str(early)[:300])
        score.check(f"{where}: the last chunk has the last key, {fields}", len(chunks) < 2 or chunks[-1].kvs, str(chunks[-1:])[:300])
        score.check(f"{where}: chunks are small, {fields}", all(chunk.ByteSize() < 1_100_000 for chunk in chunks))


def members(score: Score) -> None:
    cluster: Cluster = Cluster([OURS] * 2, flags=bulk.FLAGS + STEADY)
    cluster.lead(cluster.members[0])
    fill(cluster.members[0])
    compare(score, "leader", cluster.members[0].endpoint)
    compare(score, "follower", cluster.members[1].endpoint)
    client: Client = Client(cluster.members[0].endpoint)
    client.call("KV/Compact", revision=5)
    score.equal("a compacted revision", streamed(client, dict(ALL, revision=3))[0], client.attempt("KV/Range", revision=3, **ALL))


def slow_readers(score: Score) -> None:
    """Streams of large values that are not read hold little, and none is ended."""
    member: Server = Server(OURS)
    for number in range(3):
        Client(member.endpoint).call("KV/Put", key=b"k%d" % number, value=b"v" * 1_400_000)
    slow: H2 = H2(member.client, settings=setting(4, 100))
    slow.give(0, 1 << 20)
    slow.send(b"".join(slow.call_frames("KV/RangeStream", message("RangeRequest")(**ALL))[1] for _ in range(100)))
    begun: set[int] = set()
    while len(begun) < 100:
        kind, _, stream, _ = slow.read()
        begun |= {stream} if kind in (DATA, RST_STREAM) else set()
    figures: list[float] = [member.metric("etcd_network_client_" + name) for name in ("buffered_bytes", "ended_calls_total")]
    score.check("100 slow readers hold less than 10 MB, and go on", figures[0] < 10e6 and figures[1] == 0, figures)


def proxies(score: Score) -> None:
    member: Server = Server(OURS, flags=bulk.FLAGS)
    fill(member)
    for name, flags in (("gRPC proxy", []), ("ordered reads", ["--experimental-serializable-ordering"]),
                        ("leasing", ["--experimental-leasing-prefix", "/owners/"])):
        compare(score, name, proxy(OURS, member.endpoint, *flags).endpoint)
    readonly: Proxy = Proxy(OURS, "readonly", [f"http://127.0.0.1:{member.peer}"])
    readonly.wait_endpoints()
    compare(score, "readonly proxy", readonly.endpoint)
    inside: Client = Client(proxy(OURS, member.endpoint, "--namespace", "large").endpoint)
    keys: list[bytes] = [pair.key for pair in streamed(inside, dict(key=b"\0", range_end=b"\0"))[0][1].kvs]
    score.equal("a name space", keys, [b"%d" % number for number in range(8)])


def mirror(score: Score) -> None:
    member: Server = Server(OURS, flags=bulk.FLAGS)
    fill(member)
    front = etcd_proxy(member.endpoint, "--mirror", "all")
    client: Client = Client(front.endpoint)

    def is_answered_there() -> bool:
        counter: str = 'grpc_server_started_total{grpc_method="RangeStream",grpc_service="etcdserverpb.KV",grpc_type="server_stream"}'
        before: float = value(member.get("/metrics"), counter)
        return len(streamed(client, ALL)[0][1].kvs) == KEYS - 400 and value(member.get("/metrics"), counter) == before

    score.check("the mirror answers by itself", until(is_answered_there))
    # Revisions before its copy go to the member.
    compare(score, "mirror", front.endpoint)


def read_page(client: Client, fields: dict) -> tuple[list, object]:
    """Reads as the Kubernetes API server does, which stops as soon as its page is full. Returns the keys and the last chunk that it read."""
    pairs: list = []
    call = client.download("KV/RangeStream", message("RangeRequest")(**fields))
    for chunk in call:
        pairs += chunk.range_response.kvs
        if len(pairs) >= fields["limit"]:
            break
    call.cancel()
    return pairs, chunk.range_response


def check_page(score: Score, name: str, client: Client, fields: dict, is_changing: bool) -> None:
    pairs, last = read_page(client, fields)
    # While others write, Range must be asked for the revision that the stream read, and its header may be newer.
    expected = client.call("KV/Range", **{"revision": last.header.revision, **fields})
    if is_changing and 0 < last.header.revision <= expected.header.revision:
        expected.header.revision = last.header.revision
    score.equal(f"{name}: {fields}", (last.header, last.count, last.more), (expected.header, expected.count, expected.more))
    score.check(f"{name}: the keys, {fields}", pairs == list(expected.kvs) and (last.kvs or not pairs))


def churn(member: Server, ending: threading.Event) -> None:
    """Changes the number of keys, and sends bursts of reads, after which the member also slices small ranges."""
    client: Client = Client(member.endpoint)
    client.call("KV/Range", key=b"none")
    request, read = client.stubs["KV/Range"]
    for number in range(100_000):
        if ending.is_set():
            return
        client.call("KV/Put", key=b"ns/0/new%d" % number)
        client.call("KV/DeleteRange", key=b"ns/0/new%d" % (number - 5))
        for reply in [read.future(request(key=b"ns/0/", range_end=b"ns/00", limit=900, serializable=True), timeout=60) for _ in range(8)]:
            reply.result()


def pages(score: Score) -> None:
    """For random limits and value sizes, a client that stops at the last key has the same header, count and `more` as Range gives."""
    seed: int = int(os.environ.get("SEED", random.randrange(1 << 30)))
    dice: random.Random = random.Random(seed)
    member: Server = Server(OURS, flags=bulk.FLAGS)
    writer: Client = Client(member.endpoint)
    # Many small values, values that add up to more than 1 MiB, and values larger than a chunk.
    groups: list[tuple[int, int]] = [(1500, 40), (400, 8000), (12, 300_000)]
    for group, (count, size) in enumerate(groups):
        puts: list = [dict(request_put=dict(key=b"ns/%d/%04d" % (group, number), value=bytes(dice.randrange(size)))) for number in range(count)]
        each: int = min(1000, 1_000_000 // size)
        for first in range(0, count, each):
            past: int = writer.call("KV/Txn", success=puts[first:first + each]).header.revision
    readonly: Proxy = Proxy(OURS, "readonly", [f"http://127.0.0.1:{member.peer}"])
    readonly.wait_endpoints()
    endpoints: dict[str, str] = {"member": member.endpoint, "readonly proxy": readonly.endpoint} | {
        name: proxy(OURS, member.endpoint, *flags).endpoint for name, flags in (
            ("gRPC proxy", []), ("namespace", ["--namespace", "ns/"]), ("leasing", ["--experimental-leasing-prefix", "/owners/"]))}
    endpoints["mirror"] = etcd_proxy(member.endpoint, "--mirror", "all").endpoint
    writer.call("KV/Put", key=b"ns/0/later")
    ending: threading.Event = threading.Event()
    load: threading.Thread = threading.Thread(target=churn, args=(member, ending), daemon=True)
    for is_loaded in (False, True):
        if is_loaded:
            load.start()
        for name, address in endpoints.items():
            client: Client = Client(address)
            prefix: bytes = b"" if name == "namespace" else b"ns/"
            for group, (count, _) in enumerate(groups):
                for limit in (dice.randint(1, count), dice.randint(count * 3 // 4, count), count + dice.choice((-1, 0, 1))):
                    fields: dict = dict(key=prefix + b"%d/" % group, range_end=prefix + b"%d0" % group, limit=limit)
                    fields |= dice.choice(({}, {}, {}, dict(revision=past), dict(keys_only=True)))
                    check_page(score, f"SEED={seed}, {name}{' under load' if is_loaded else ''}", client, fields, is_loaded)
    score.check("the load ran to the end", load.is_alive())
    ending.set()
    load.join(60)


def rights(score: Score) -> None:
    member: Server = Server(OURS, flags=bulk.FLAGS + ["--bcrypt-cost", "4"])
    fill(member)
    for words in ("user add root:root", "user grant-role root root", "user add reader:secret", "role add reader",
                  "role grant-permission reader read k l", "user grant-role reader reader", "auth enable"):
        assert run([OURCTL, "--endpoints", member.endpoint, *words.split()])[0] == 0, words
    client: Client = Client(member.endpoint)
    token: str = client.call("Auth/Authenticate", name="reader", password="secret").token
    for metadata in (None, (("token", token),), (("token", "Bearer " + token),), (("token", "wrong"),)):
        for fields, code in ((ALL, None), (dict(key=b"k", range_end=b"m"), 7)):
            found: Outcome = streamed(client, fields, metadata)[0]
            score.check(f"as Range: {metadata}, {fields}", found == client.attempt("KV/Range", metadata=metadata, **fields), str(found)[:200])
            if metadata and token in metadata[0][1]:
                score.equal(f"the reader's rights: {metadata}, {fields}", found[1] if found[0] == "error" else None, code)


def tool(score: Score) -> None:
    """`etcdctl get` streams what its first page leaves, and reads pages where the member has no streams."""
    printed: list[tuple] = []
    for member in (Server(GO, flags=["--max-txn-ops", "1000"]), Server(OURS, flags=bulk.FLAGS)):
        fill(member)
        get: list[str] = [OURCTL, "--endpoints", member.endpoint, "get", "--prefix", "k"]
        printed.append((run(get), run(get + ["--limit", "2000"]), run(get + ["--rev", "4", "--keys-only"])))
    score.check("the same lines from both members", printed[0] == printed[1] and printed[1][0][1].count("\n") == 2 * (KEYS - 400), printed[1][0][2])
    counter: str = 'grpc_server_started_total{grpc_method="%s",grpc_service="etcdserverpb.KV",grpc_type="%s"}'
    calls: list[float] = [member.metric(counter % method) for method in (("Range", "unary"), ("RangeStream", "server_stream"))]
    score.equal("a page and a stream for each", calls, [3, 3])
    for flags in (["-w", "json"], ["-w", "json", "--limit", "2000"], ["--count-only"]):
        score.check(f"--stream {flags}", run(get + flags + ["--stream"]) == run(get + flags))


def original(score: Score) -> None:
    pair: list[Server] = [Server(binary, flags=["--max-txn-ops", "1000"]) for binary in (OURS, LATEST)]
    for member in pair:
        fill(member)
    for fields in requests():
        ours, theirs = (anonymous(streamed(Client(member.endpoint), fields)[0]) for member in pair)
        if theirs[:2] == ("error", 12):
            score.check(f"what Go does not stream is served: {fields}", ours[0] == "ok" and "does not support" in theirs[2], theirs)
            continue
        for found in ours[1].kvs if fields.get("keys_only") else []:
            found.lease = 0
        score.check(f"as Go: {fields}", ours == theirs, f"{str(ours)[-300:]} against {str(theirs)[-300:]}")


def memory(member: Server, field: str) -> float:
    """In MB."""
    with open(f"/proc/{member.process.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith(field)) * 1024 / 1e6


def list_cost(member: Server, method: str) -> tuple[float, float]:
    """The processor time of one list, and the most anonymous memory while it is read."""
    call = Client(member.endpoint).channel.unary_stream(f"/etcdserverpb.KV/{method}")
    began: float = sum(seconds for _, seconds in thread_times(member.process.pid))
    size, most = 0, 0.0
    for number, chunk in enumerate(call(message("RangeRequest")(**ALL).SerializeToString(), timeout=120)):
        size += len(chunk)
        if number % 20 == 0:
            most = max(most, memory(member, "RssAnon"))
    assert size > 100_000_000, size
    return sum(seconds for _, seconds in thread_times(member.process.pid)) - began, most


def cost(score: Score) -> None:
    """A list of 100,000 values of 1 kB: the growth of memory in the first one, and the least processor time of nine, in turns."""
    servers: dict[str, Server] = {name: Server(binary, flags=bulk.FLAGS) for name, binary in (("Go", LATEST), ("ours", OURS)) if binary}
    grown: dict[str, float] = {}
    for name, member in servers.items():
        bulk.put_keys(member, range(100_000), b"v" * 1000)
        # After a restart no memory of the writes is left for the list to use.
        member.stop()
        member.start()
        idle: float = memory(member, "RssAnon")
        grown[name] = list_cost(member, "RangeStream")[1] - idle
    rounds: list[dict[str, float]] = [
        {f"{name} {method}": list_cost(server, method)[0] for name, server in servers.items() for method in ("RangeStream", "Range")}
        for _ in range(9 if IS_BENCHMARK else 1)]
    costs: dict[str, float] = {name: min(times[name] for times in rounds) for name in rounds[0]}
    print(", ".join([f"{name}: {seconds * 1000:.0f} ms" for name, seconds in costs.items()] + [f"{name}: {size:.1f} MB more" for name, size in grown.items()]))
    score.check("memory grows by less than 5 MB", grown["ours"] < 5, grown)
    score.budget("no more processor time than Range", costs["ours RangeStream"] <= costs["ours Range"], costs)
    if LATEST:
        print(f"RATIO: RangeStream needs {costs['ours RangeStream'] / costs['Go RangeStream']:.2f} of Go etcd's CPU time")
    before: float = memory(member, "RssAnon")
    deaf: H2 = H2(member.client, settings=setting(4, 0))
    deaf.send(b"".join(deaf.call_frames("KV/RangeStream", message("RangeRequest")(**ALL))[1] for _ in range(20)))
    Client(member.endpoint).call("KV/Range", timeout=60, **ALL)
    score.check("20 readers that read nothing hold less than 5 MB", memory(member, "RssAnon") - before < 5, memory(member, "RssAnon") - before)


if __name__ == "__main__":
    os.environ.update(PATIENT_ETCDCTL)
    Score("range_streams").run([members, slow_readers, proxies, mirror, pages, rights, tool], also={"original": original, "cost": cost})
