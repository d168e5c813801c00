"""Clusters of several members on loopback, ours and Go's mixed at will."""
import json, threading
from support.lib import *

# Flags with which a member or an fsync that stalls for three seconds causes no election. They raise the shortest TTL of a lease to 6 s.
STEADY = ["--election-timeout", "4000"]
# For cases whose budgets hold at the default election timeout.
STEADY_UNLESS_TIMED = [] if IS_BENCHMARK else STEADY
# By default etcdctl waits 2 s for a connection and 5 s for a response.
PATIENT_ETCDCTL = {"ETCDCTL_DIAL_TIMEOUT": "20s", "ETCDCTL_COMMAND_TIMEOUT": "25s"}
# Log lines that a healthy member writes on a busy machine.
SLOWNESS = re.compile(r"sync duration of|slow fdatasync|took too long|v3rpc: \S+ of \S+ took|heartbeat on time|likely overloaded|clock difference|clock drift")
# The error for a membership change that an earlier attempt has made.
ALREADY_DONE = {"Cluster/MemberAdd": "etcdserver: Peer URLs already exists", "Cluster/MemberRemove": "etcdserver: member not found",
                "Cluster/MemberPromote": "etcdserver: can only promote a learner member"}


class ClusterMember(Server):
    """One member of a `Cluster`; it may be stopped and started again, also as another program's."""

    def __init__(self, cluster, name, binary, state="new", initial=None, data=None, flags=()):
        self.cluster, self.state, self.initial = cluster, state, initial
        self.binary, self.name = binary, name
        self.data = data or scratch("data")
        self.client, self.peer = free_port(), free_port()
        self.flags, self.env = list(flags), None
        self.log, self.process = scratch("log"), None

    @property
    def peer_url(self):
        return "%s://127.0.0.1:%d" % (self.cluster.peer_scheme, self.peer)

    @property
    def is_ours(self):
        return self.binary == OURS

    def arguments(self):
        return [self.binary, "--name", self.name, "--data-dir", self.data,
                "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
                "--listen-peer-urls", self.peer_url, "--initial-advertise-peer-urls", self.peer_url,
                "--initial-cluster", self.initial or self.cluster.initial, "--initial-cluster-state", self.state,
                "--initial-cluster-token", "conformance"] + self.cluster.flags + self.secure_flags() + self.flags

    def secure_flags(self):
        if not self.cluster.pair:
            return []
        return ["--listen-client-urls", "http://%s,https://%s" % (self.endpoint, self.endpoint), "--cert-file", self.cluster.pair[0],
                "--key-file", self.cluster.pair[1]]

    def call(self, method, timeout=30, **fields):
        client = Client(self.endpoint)
        try:
            return client.call(method, timeout=timeout, **fields)
        finally:
            client.close()

    def read_range(self, **fields):
        """A linearizable read that outlasts an election. The first response counts."""
        import grpc
        for _ in range(3):
            try:
                return self.call("KV/Range", **fields)
            except grpc.RpcError as error:
                if error.details() not in ("etcdserver: leader changed", "etcdserver: no leader"):
                    raise
                print("REPEATED: a read at %s, which met an election" % self.name, flush=True)
                self.wait_ready()
        return self.call("KV/Range", **fields)

    def active_peers(self):
        return len(re.findall(r"(?m)^etcd_network_active_peers{.*} 1$", self.get("/metrics")))

    def status(self):
        return self.call("Maintenance/Status")

    @property
    def member_id(self):
        return self.status().header.member_id

    def is_up(self):
        return self.process is not None and self.process.poll() is None


def certificates(profiles=("peer", "client")):
    """The guide's certificates, made by cfssl; nil where it is missing."""
    if not shutil.which("cfssl") or not shutil.which("cfssljson"):
        print("SKIPPED: cfssl is missing")
        return None
    place = scratch("pki")
    shutil.copytree(os.path.join(ROOT, "configs", "pki"), place)
    steps = ["cfssl gencert -initca ca-csr.json | cfssljson -bare ca -"] + [
        "cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config=ca-config.json -profile=%s %s.json | cfssljson -bare %s"
        % (name, name, name) for name in profiles]
    for step in steps:
        code, out, err = run(["sh", "-c", "cd %s && %s" % (place, step)])
        assert code == 0, err
    return place


class Cluster:
    """`places` are data directories of members, by their number, where these are not just anywhere; with `pair`, the files of a
    certificate and its key, clients may speak TLS too, at the same port."""

    def __init__(self, binaries, flags=(), peer_scheme="http", places={}, pair=None):
        self.flags, self.peer_scheme, self.pair = list(flags), peer_scheme, pair
        self.members = [ClusterMember(self, "m%d" % i, binary, data=places.get(i)) for i, binary in enumerate(binaries)]
        self.made = len(self.members)
        start_all(self.members, 40)

    @property
    def initial(self):
        return ",".join("%s=%s" % (m.name, m.peer_url) for m in self.members)

    @property
    def endpoints(self):
        return ",".join(m.endpoint for m in self.members if m.is_up())

    def up(self):
        return [m for m in self.members if m.is_up()]

    def leader(self, seconds=40):
        """The member that all that are up agree on."""
        end = time.time() + seconds
        while time.time() < end:
            found, leading = set(), None
            for member in self.up():
                try:
                    status = member.call("Maintenance/Status", timeout=2)
                    found.add(status.leader)
                    if status.leader == status.header.member_id:
                        leading = member
                except Exception:
                    found.add(0)
            if len(found) == 1 and leading is not None:
                return leading
            time.sleep(0.05)
        raise AssertionError("no agreed leader after %d s\n%s" % (seconds, self.tails()))

    def lead(self, member):
        """Makes a member the leader."""
        import grpc
        failure = None
        for _ in range(4):
            leader = self.leader()
            if leader is member:
                return
            if failure:
                print("REPEATED: the transfer of leadership to %s: %s" % (member.name, failure), flush=True)
            try:
                leader.call("Maintenance/MoveLeader", targetID=member.member_id)
                failure = "another member was elected"
            except grpc.RpcError as error:
                failure = error.details()
        assert self.leader() is member, "%s does not become the leader: %s\n%s" % (member.name, failure, self.tails())

    def await_links(self):
        """Waits until each running member is connected to all other running members, and to no others."""
        assert until(lambda: all(member.active_peers() == len(self.up()) - 1 for member in self.up()), 40), self.tails()

    def catch_up(self):
        """Returns when each running member has applied every acknowledged write."""
        for member in self.up():
            member.read_range(key=b"barrier")

    def restart(self, member, binary):
        """Starts a program from a member's data directory."""
        member.stop()
        member.binary = binary
        member.start()

    def tails(self, lines=15):
        return "\n".join("== %s (%s)\n%s" % (m.name, m.binary, m.tail(lines)) for m in self.members)

    def add(self, binary, learner=False, flags=()):
        """Adds a member to the running cluster and starts it."""
        self.made += 1
        member = ClusterMember(self, "m%d" % (self.made - 1), binary, state="existing", flags=flags)
        request = message("MemberAddRequest")(peerURLs=[member.peer_url], isLearner=learner)
        self.retry("Cluster/MemberAdd", request)
        self.members.append(member)
        member.initial = self.initial
        member.start(wait=False)
        return member

    def added_id(self, request):
        """Adds a member without starting it, and returns its ID."""
        reply = self.retry("Cluster/MemberAdd", request) or self.retry("Cluster/MemberList", message("MemberListRequest")(linearizable=True))
        return next(member.ID for member in reply.members if member.peerURLs == request.peerURLs)

    def hold(self):
        """Takes a cluster of ours down to 3.4, so that Go members of 3.4 can join."""
        self.leader()
        until(lambda: all('"not_decided"' not in m.get("/version") for m in self.up()))
        self.retry("Maintenance/Downgrade", message("DowngradeRequest")(action=1, version="3.4"))

    def remove(self, member):
        gone = member.member_id if member.is_up() else next(
            m.ID for m in self.up()[0].call("Cluster/MemberList").members if m.name == member.name)
        self.members.remove(member)
        self.retry("Cluster/MemberRemove", message("MemberRemoveRequest")(ID=gone))
        return gone

    def retry(self, method, request, seconds=40):
        """A call to any member, again while the cluster settles. None if a membership change was made by an attempt that timed out."""
        end = time.time() + seconds
        last, may_be_done = None, False
        while time.time() < end and self.up():
            for member in self.up():
                client = Client(member.endpoint)
                try:
                    return client.call(method, request, timeout=15)
                except client.grpc.RpcError as error:
                    if may_be_done and error.details() == ALREADY_DONE.get(method):
                        print("REPEATED: %s, which had taken effect without a response" % method, flush=True)
                        return None
                    last = error
                    may_be_done |= error.code().name == "DEADLINE_EXCEEDED" or "timed out" in error.details()
                finally:
                    client.close()
            time.sleep(0.2)
        raise AssertionError("%s: %s" % (method, last))

    def hashes(self, seconds=40):
        """HashKV of every member at one revision that all have reached."""
        revision = max(m.status().header.revision for m in self.up())
        until(lambda: all(m.status().header.revision >= revision for m in self.up()), seconds)
        found = {}
        for member in self.up():
            reply = member.call("Maintenance/HashKV", timeout=30, revision=revision)
            found[member.name] = (reply.hash, reply.compact_revision)
        return found

    def is_equal(self):
        """All members hold the same keys; compactions may be under way on some."""
        for _ in range(150):
            found = self.hashes()
            if len(set(found.values())) == 1:
                return True
            if len({compacted for _, compacted in found.values()}) == 1:
                return False
            time.sleep(0.2)
        return False

    def kill(self):
        for member in self.members:
            member.kill()


def put_many(member, count, prefix=b"p/", keys=100):
    """That many puts, two hundred at a time."""
    client = Client(member.endpoint)
    client.call("KV/Put", key=b"p", value=b"0")
    kind, stub = client.stubs["KV/Put"]
    waiting = []
    for number in range(count):
        waiting.append(stub.future(kind(key=prefix + b"%d" % (number % keys), value=b"%d" % number), timeout=30))
        if len(waiting) == 200 or number == count - 1:
            for one in waiting:
                one.result()
            waiting = []
    client.close()


class Load:
    """Writers that never stop asking, spread over the members; what was acknowledged is remembered, and the longest time
    that one of them went without an answer."""

    # Go members return these with the code UNKNOWN, during a transfer of leadership and at the client's deadline.
    GO_RETRIES = ("raft proposal dropped", "context deadline exceeded")

    def __init__(self, cluster, writers=2, pause=0.002):
        self.cluster, self.pause = cluster, pause
        self.acknowledged, self.errors, self.gap, self.count = {}, [], 0, 0
        self.ending = threading.Event()
        self.lock = threading.Lock()
        self.last = [time.time()] * writers
        self.threads = [threading.Thread(target=self.run, args=(i,), daemon=True) for i in range(writers)]
        for thread in self.threads:
            thread.start()

    def run(self, number):
        import grpc
        # As balancers of clients do, connections to all members are made beforehand; what is measured is how soon the cluster
        # answers, not how long a client of gRPC waits before it dials again.
        soon = [("grpc.%s_reconnect_backoff_ms" % kind, 100) for kind in ("initial", "min", "max")]
        clients, count, place = {m.endpoint: Client(m.endpoint, options=soon) for m in self.cluster.members}, 0, number
        for client in clients.values():
            client.attempt("KV/Range", key=b"load", serializable=True, timeout=3)
        first_key = 0
        while not self.ending.is_set():
            up = self.cluster.up()
            if not up:
                time.sleep(0.01)
                continue
            member = up[place % len(up)]
            client = clients.get(member.endpoint) or clients.setdefault(
                member.endpoint, Client(member.endpoint, options=soon))
            key, value = b"load/%d/%d" % (number, first_key + count % 50), b"%d" % count
            binary = member.binary
            try:
                client.call("KV/Put", key=key, value=value, timeout=3)
                with self.lock:
                    now = time.time()
                    self.acknowledged[key] = value
                    self.gap = max(self.gap, now - self.last[number])
                    self.last[number] = now
                    self.count += 1
                count += 1
            except grpc.RpcError as error:
                code = error.code().name
                if code not in ("UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED") and (binary == OURS or error.details() not in self.GO_RETRIES):
                    self.errors.append("%s: %s" % (code, error.details()))
                place += 1
                # The put may still be applied, even after later ones, so its key is not used again.
                first_key += 50
                count += 1
                with self.lock:
                    self.acknowledged.pop(key, None)
            time.sleep(self.pause)
        for client in clients.values():
            client.close()

    def reset_gap(self):
        with self.lock:
            self.gap, self.last = 0, [time.time()] * len(self.last)

    def resumes(self, seconds=40):
        """Whether every writer is answered after now."""
        since, end = time.time(), time.time() + seconds
        while time.time() < end:
            with self.lock:
                if min(self.last) > since:
                    return True
            time.sleep(0.01)
        return False

    def stop(self):
        self.ending.set()
        for thread in self.threads:
            thread.join(60)

    def lost(self, member):
        """Acknowledged values that the member does not hold."""
        held = {kv.key: kv.value for kv in member.read_range(key=b"load/", range_end=b"load0").kvs}
        return {key: value for key, value in self.acknowledged.items() if held.get(key) != value}


class Application(Load):
    """Puts as an application makes them: when a member goes away, the call is made again at another one. An error is what the application
    would see: another code, or no reply in `PATIENCE` seconds."""

    PATIENCE = 10 if IS_BENCHMARK else 40

    def run(self, number):
        import grpc
        soon = [("grpc.%s_reconnect_backoff_ms" % kind, 100) for kind in ("initial", "min", "max")]
        clients, count, place, first_key = {}, 0, number, 0
        while not self.ending.is_set():
            count += 1
            key, value, began = b"load/%d/%d" % (number, first_key + count % 50), b"%d" % count, time.time()
            while True:
                up = self.cluster.up()
                member = up[place % len(up)]
                binary = member.binary
                client = clients.get(member.endpoint) or clients.setdefault(member.endpoint, Client(member.endpoint, options=soon))
                try:
                    client.call("KV/Put", key=key, value=value, timeout=3)
                    break
                except grpc.RpcError as error:
                    place += 1
                    # This attempt may still be applied, so the key gets no other value.
                    first_key += 50
                    known = (error.code().name in ("UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED") or "for learner" in error.details()
                             or {binary, member.binary} != {OURS} and error.details() in self.GO_RETRIES)
                    if not known or time.time() - began > self.PATIENCE:
                        self.errors.append("%s after %.1f s: %s" % (error.code().name, time.time() - began, error.details()))
                        break
                    time.sleep(0.02)
            with self.lock:
                now = time.time()
                self.acknowledged[key] = value
                self.gap, self.last[number] = max(self.gap, now - self.last[number]), now
                self.count += 1
            time.sleep(self.pause)
        for client in clients.values():
            client.close()


def listed_members(server):
    client = Client(server.endpoint)
    try:
        return sorted((m.name, m.ID, list(m.peerURLs)) for m in client.call("Cluster/MemberList").members)
    finally:
        client.close()


def check_shared_write(score, title, members):
    client = Client(members[0].endpoint)
    client.call("KV/Put", key=b"k", value=title.encode())
    client.close()
    for member in members:
        client = Client(member.endpoint)
        kvs = client.call("KV/Range", key=b"k").kvs
        score.check("%s: %s reads what was written" % (title, member.name), [kv.value for kv in kvs] == [title.encode()])
        client.close()
