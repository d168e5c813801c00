"""The witness: a member that votes and keeps no keys. How it joins, what it refuses, what a cluster survives with it, and what it costs.

usage: witness.py [long] [case ...]
The cases `losses`, `costs`, `costs_relied_on`, `costs_beside_go` and `takeovers` run only when they are named. With `long`, and no case, all
of these run, and `losses` has 200 faults instead of a dozen. Bounds on time are enforced with CONFORMANCE_BUDGETS=1.
"""
import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import re
import select
import shutil
import statistics
import subprocess
import sys
import threading
import time

from support import bulk, fronts, pki, sizes
from support.clusters import PATIENT_ETCDCTL, SLOWNESS, STEADY, STEADY_UNLESS_TIMED, ClusterMember, put_many
from support.lib import (GO, NEWER, NEWERCTL, OURCTL, OURS, OURUTL, Client, Score, free_port, grpc_options, message, need, need_newer, pb,
                         resident, run, scratch, until)
from support.proxies import Proxy, ask
from support.release_data import add_root
from support.witnesses import REFUSAL, WitnessCluster, facts, files_of, log_of, post

LONG = "long" in sys.argv[1:]
SECRET = b"TopSecret"
# Leaders send a snapshot to a member that lacks more than a few entries.
FORGETFUL = ["--snapshot-count", "50", "--experimental-snapshot-catchup-entries", "10"]
V2 = ["--enable-v2"]


def witnesses(member):
    return [each.get("name") for each in post(member, "/v3/cluster/member/list", {})[1]["members"] if each.get("isWitness")]


def other(cluster, member):
    return next(each for each in cluster.members if each is not member)


def put(member, key=b"key", value=b"value"):
    """Whether the member takes a write soon."""
    with contextlib.closing(Client(member.endpoint)) as client:
        return until(lambda: client.attempt("KV/Put", key=key, value=value, timeout=10)[0] == "ok", 60)


def write_secrets(member):
    member.call("KV/Put", key=SECRET + b"/key", value=SECRET)
    reply = ask(member.client, "PUT", "/v2/keys/" + SECRET.decode(), b"value=" + SECRET, [("Content-Type", "application/x-www-form-urlencoded")])
    assert reply.status in (200, 201), reply.body


def files_with_secrets(member):
    found = []
    for path in files_of(member):
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
            found += [path] * (SECRET in file.read())
    return found


def refused(score, name, member, words):
    """The member's start ends with an error, whose text has these words."""
    member.log = scratch("log")
    member.start(wait=False)
    ends(score, name, member, words)


def ends(score, name, member, words):
    until(lambda: not member.is_up(), 60)
    score.check(name, member.process.poll() == 1 and words in log_of(member), "%s\n%s" % (member.process.poll(), member.tail(5)))
    member.kill()


def checked(member):
    """(exit code, standard error) of --check-config."""
    return run(member.arguments() + ["--check-config"])[::2]


class Writers:
    """Two writers at each member that is up. Each write has a key of its own, so that no later one hides its loss."""

    numbers = itertools.count()

    def __init__(self, cluster):
        self.prefix = b"load/%d/" % next(self.numbers)
        self.acknowledged, self.ending = [], threading.Event()
        # Go members lose proposals without a reply. The gap is to be the cluster's, not the caller's timeout.
        self.timeout = 3 if all(member.is_ours for member in cluster.members) else 0.5
        self.replies = [(member, []) for member in cluster.up() * 2]
        self.threads = [threading.Thread(target=self.write, args=(number, *each), daemon=True) for number, each in enumerate(self.replies)]
        for thread in self.threads:
            thread.start()
        assert all(self.resume(member) for member in cluster.up()), cluster.tails()

    def write(self, number, member, times):
        with contextlib.closing(Client(member.endpoint)) as client:
            for count in itertools.takewhile(lambda _: not self.ending.is_set(), itertools.count()):
                key = self.prefix + b"%d/%d" % (number, count)
                if client.attempt("KV/Put", key=key, value=SECRET, timeout=self.timeout)[0] == "ok":
                    self.acknowledged.append(key)
                    times.append(time.time())
                time.sleep(0.004)

    def times(self, member):
        return [times for each, times in self.replies if each is member]

    def resume(self, member):
        """Whether each writer at the member gets a reply to a write that it begins from now on."""
        counts = [len(times) for times in self.times(member)]
        return until(lambda: all(len(times) > count + 1 for times, count in zip(self.times(member), counts)), 60)

    def gap(self, member, since):
        """The longest time that a writer at the member went without a reply."""
        return max(later - earlier for times in self.times(member) for earlier, later in zip(times, times[1:]) if later > since)

    def stop(self):
        self.ending.set()
        for thread in self.threads:
            thread.join()

    def lost(self, member):
        wanted = set(self.acknowledged)
        held = member.read_range(key=self.prefix, range_end=self.prefix[:-1] + b"0", keys_only=True).kvs
        return sorted(wanted - {each.key for each in held})


def survives(score, name, cluster, victims, lose=ClusterMember.kill, restore=ClusterMember.start):
    """Loses members under load, at a random moment, and brings them back. Returns the seconds without a write."""
    survivor = next(member for member in cluster.members if member not in victims)
    writers = Writers(cluster)
    try:
        time.sleep(random.uniform(0, 0.3))
        began = time.time()
        for victim in victims:
            lose(victim)
        assert writers.resume(survivor), "%s: no more writes\n%s" % (name, cluster.tails())
        gap = writers.gap(survivor, began)
        score.equal("%s: the survivor has every acknowledged write" % name, writers.lost(survivor)[:5], [])
        for victim in victims:
            restore(victim)
        cluster.settle()
    finally:
        writers.stop()
    for member in cluster.members:
        score.equal("%s: in the end %s has every acknowledged write" % (name, member.name), writers.lost(member)[:5], [])
    return gap


def no_keys(score):
    """A witness from --initial-cluster: all know it as one, it refuses what needs keys, and none reaches its disk."""
    cluster = WitnessCluster(flags=STEADY + V2)
    witness, leader = cluster.witness, cluster.leader()
    write_secrets(leader)
    cluster.settle()
    for member in cluster.everyone:
        score.equal("%s lists the witness" % member.name, witnesses(member), ["w"])
    score.equal("its status names the leader", witness.status().leader, leader.member_id)
    score.equal("only it says that it is a witness", [facts(member).get("isWitness", False) for member in cluster.everyone], [False, False, True])
    score.equal("its directory", os.listdir(witness.data), ["witness"])
    score.equal("no key or value is in it", files_with_secrets(witness), [])
    score.check("the leader's has them", files_with_secrets(leader))

    client = Client(witness.endpoint)
    for method, fields in [("KV/Range", {"key": b"a"}), ("KV/Range", {"key": b"a", "serializable": True}), ("KV/Put", {"key": b"a"}), ("KV/Txn", {}),
                           ("KV/DeleteRange", {"key": b"a"}), ("KV/Compact", {"revision": 1}), ("Lease/LeaseGrant", {"TTL": 5}), ("Auth/UserList", {}),
                           ("Maintenance/HashKV", {}), ("Maintenance/Defragment", {})]:
        score.equal("%s %s is refused" % (method, fields), client.attempt(method, **fields), ("error", 14, REFUSAL))
    watch = message("WatchRequest")(create_request=message("WatchCreateRequest")(key=b"a"))
    for name, call in [("a watch", client.stream("Watch/Watch", iter([watch]), timeout=10)),
                       ("a renewal", client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=1)]), timeout=10)),
                       ("a snapshot", client.download("Maintenance/Snapshot", message("SnapshotRequest")()))]:
        score.equal("%s is refused" % name, call.details(), REFUSAL)
    for path, body in [("/v3/kv/range", {"key": "YQ=="}), ("/v3/kv/put", {"key": "YQ=="}), ("/v3/watch", {"create_request": {"key": "YQ=="}}),
                       ("/v3/lock/lock", {"name": "YQ=="}), ("/v3/election/leader", {"name": "YQ=="})]:
        reply = post(witness, path, body)
        score.check("%s is refused" % path, reply[0] == 503 and REFUSAL in str(reply[1]), reply)
    for method in ("GET", "PUT"):
        reply = ask(witness.client, method, "/v2/keys/a")
        score.equal("%s of v2 is refused" % method, (reply.status, reply.body.decode().strip()), (503, REFUSAL))
    score.equal("it does not get the leadership", Client(leader.endpoint).attempt("Maintenance/MoveLeader", targetID=witness.member_id),
                ("error", 9, "etcdserver: w is a witness and does not lead"))


def clients(score):
    """Proxies and clients that follow the list of members never find the witness."""
    need_newer()
    cluster = WitnessCluster(flags=STEADY + V2)
    witness, urls = cluster.witness, sorted(member.url for member in cluster.members)
    for name, peers in [("all members", cluster.everyone), ("only the witness", [witness])]:
        proxy = Proxy(OURS, "on", [member.peer_url for member in peers])
        score.equal("the endpoints of an HTTP proxy that is given %s" % name, sorted(proxy.wait_endpoints(2)), urls)
    for name, first in [("a member", cluster.members[0]), ("the witness", witness)]:
        front = fronts.proxy(OURS, first.endpoint, "--endpoints-auto-sync-interval=100ms")
        client, wanted = Client(front.endpoint), {member.member_id for member in cluster.members}

        def serving():
            replies = [client.attempt("KV/Range", key=b"a", timeout=20) for _ in range(12)]
            return {reply[1].header.member_id if reply[0] == "ok" else reply for reply in replies}
        until(lambda: serving() == wanted)
        score.equal("a gRPC proxy that begins with %s uses both members with data" % name, serving(), wanted)
    code, out, err = run([NEWERCTL, "--endpoints", witness.endpoint, "endpoint", "status", "--cluster", "-w", "json"])
    score.equal("Go's etcdctl finds only them", code or sorted(each["Endpoint"] for each in json.loads(out)), urls)
    code, out, err = run([NEWERCTL, "--endpoints", cluster.members[0].endpoint, "endpoint", "health", "--cluster"])
    score.check("and finds them healthy", code == 0, out + err)
    everyone = ",".join(member.endpoint for member in cluster.everyone)
    score.equal("its reads succeed with the witness among the endpoints", {run([NEWERCTL, "--endpoints", everyone, "get", "a"])[0] for _ in range(6)}, {0})
    leader = cluster.leader()
    leader.call("KV/Put", key=b"a")
    add_root(leader)
    leader.call("Auth/AuthEnable")
    for order in itertools.permutations([witness.endpoint, cluster.members[0].endpoint]):
        command = [OURCTL, "--user=root:root", "--endpoints", ",".join(order), "watch", "--rev=1", "a"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as watch:
            score.check("a watch with a user gets its events with the witness among the endpoints", select.select([watch.stdout], [], [], 30)[0])
            watch.kill()


def sent_bytes(member, receiver):
    return int(float(re.search(r'etcd_network_peer_sent_bytes_total{To="%x"} (\S+)' % receiver.member_id, member.get("/metrics"))[1]))


def joining(score):
    """Added to a running cluster with a large store and a short log. It restarts, also behind another snapshot."""
    cluster = WitnessCluster(flags=STEADY + V2 + FORGETFUL + ["--strict-reconfig-check=false"], witness=False)
    leader = cluster.leader()
    write_secrets(leader)
    for number in range(20):
        leader.call("KV/Put", key=b"large%d" % number, value=SECRET * 100_000)
    put_many(leader, 200)
    assert until(lambda: "compacted raft log" in log_of(leader)), leader.tail()
    witness = cluster.add_witness(start=False)
    witness.flags = []
    score.check("--check-config notices that --witness is missing", "start it with --witness" in checked(witness)[1], checked(witness))
    refused(score, "added as a witness, it does not start without the flag", witness, "was added as a witness: start it with --witness")
    witness.flags = ["--witness"]
    score.equal("--check-config agrees with the flag", checked(witness)[0], 0)
    witness.start()
    score.equal("it is listed", witnesses(leader), ["w"])
    score.check("it came by a snapshot", any(path.endswith(".snap") for path in files_of(witness)), files_of(witness))
    score.check("of a store of 18 MB it was sent nothing", sent_bytes(leader, witness) < 100_000, sent_bytes(leader, witness))

    for end in (witness.kill, witness.stop):
        end()
        write_secrets(leader)
        put_many(leader, 200)
        witness.start()
    cluster.settle()
    score.equal("no key or value is in its directory", files_with_secrets(witness), [])
    score.equal("it knows the members", sorted(each.name for each in witness.call("Cluster/MemberList").members), ["m0", "m1", "w"])
    survives(score, "the leader is killed", cluster, [cluster.leader()])

    witness.kill()
    shutil.rmtree(witness.data)
    refused(score, "wiped, it does not come back under its old ID", witness, "member replace w`")


def starts(score):
    """Flags and directories that do not fit a witness."""
    cluster = WitnessCluster(flags=STEADY)
    witness, member = cluster.witness, other(cluster, cluster.leader())
    score.equal("--check-config beside a running witness", checked(witness)[0], 0)
    witness.stop()
    score.equal("--check-config on its directory", checked(witness)[0], 0)
    for flags in (["--leader-priority", "2"], ["--force-new-cluster"], ["--backup-dir", scratch("backups")], ["--wal-dir", scratch("wal")],
                  ["--proxy", "on"]):
        code, _, err = run(witness.arguments() + flags)
        score.check("%s contradicts it" % flags[0], code == 1 and "--witness cannot be used with " + flags[0] in err, err)

    def both(name, member, words):
        code, err = checked(member)
        score.check("--check-config: " + name, code == 1 and words in err, err)
        refused(score, name, member, words)
    witness.flags = []
    both("its directory needs the flag", witness, "belongs to a witness, which has no keys; start it with --witness")
    witness.flags = ["--witness"]
    witness.start()
    member.stop()
    member.flags = ["--witness"]
    both("a member's directory is not for a witness", member, "belongs to a member with data")
    member.flags = []
    member.start()
    score.equal("the refusals left nothing behind", (os.listdir(witness.data), os.listdir(member.data)), (["witness"], ["member"]))

    witness.kill()
    shutil.rmtree(witness.data)
    both("a wiped witness does not start again", witness, "has already been bootstrapped")
    alone = ClusterMember(cluster, "alone", OURS, flags=["--witness"])
    alone.initial = "alone=" + alone.peer_url
    both("a witness is no cluster", alone, "a witness cannot be a cluster by itself")


def changes(score):
    """A second witness is refused, the leader can be removed, and the last member with data cannot."""
    cluster = WitnessCluster(flags=STEADY)
    second = ClusterMember(cluster, "second", OURS, state="existing", flags=["--witness"])
    second.initial = "%s,second=%s" % (cluster.initial, second.peer_url)
    only_one = "w is the witness of this cluster, and a cluster has only one"
    score.equal("a second witness is not added", cluster.change("add", {"peerURLs": [second.peer_url], "isWitness": True})[1].get("message"),
                "etcdserver: " + only_one)
    score.equal("nor one that is a learner", cluster.change("add", {"peerURLs": [second.peer_url], "isWitness": True, "isLearner": True})[1].get("message"),
                "etcdserver: a witness votes, so it cannot be a learner")
    added = cluster.change("add", {"peerURLs": [second.peer_url]})[1]["member"]
    refused(score, "a plain voter does not join as a second witness", second, only_one)
    score.equal("it is removed again", cluster.change("remove", {"ID": added["ID"]})[0], 200)

    leader = cluster.settle()
    last = other(cluster, leader)
    leader.call("KV/Put", key=b"before")
    score.equal("the leader is removed", post(last, "/v3/cluster/member/remove", {"ID": leader.member_id})[0], 200)
    score.check("and ends", until(lambda: not leader.is_up()))
    cluster.members.remove(leader)
    score.check("the other one goes on with the witness", put(last) and last.call("KV/Range", key=b"before").count == 1)
    score.equal("it cannot be removed", cluster.change("remove", {"ID": last.member_id})[1].get("message"),
                "etcdserver: the witness would be the only voter, and it has no keys")
    score.equal("the witness can", cluster.change("remove", {"ID": cluster.witness.member_id})[0], 200)
    score.check("and ends", until(lambda: not cluster.witness.is_up()))
    score.check("the member goes on alone", put(last))


def added_together(score):
    """Of several witnesses that are added concurrently at one member, one is accepted."""
    cluster = WitnessCluster([OURS] * 3, [*STEADY, "--strict-reconfig-check=false"], witness=False)
    leader = cluster.settle()
    for title in ("at first", "after a removal"):
        bodies = [{"peerURLs": ["http://127.0.0.1:%d" % free_port()], "isWitness": True} for _ in range(8)]
        with concurrent.futures.ThreadPoolExecutor(len(bodies)) as pool:
            replies = list(pool.map(lambda body: post(leader, "/v3/cluster/member/add", body)[1], bodies))
        added = [reply["member"]["ID"] for reply in replies if "member" in reply]
        score.equal(title + ": added and refused", (len(added), sum("a cluster has only one" in str(reply) for reply in replies)), (1, 7))
        cluster.change("remove", {"ID": added[0]})


def two_witnesses(score):
    """Of two witnesses in one --initial-cluster, one ends."""
    cluster = WitnessCluster([], STEADY, witness=False)
    cluster.members = [ClusterMember(cluster, name, OURS, flags=["--witness"] * (name != "m0")) for name in ("m0", "w1", "w2")]
    member, *both = [member.start(wait=False) for member in cluster.members]
    score.check("one ends", until(lambda: not all(each.is_up() for each in both)), cluster.tails())
    ended, stays = sorted(both, key=ClusterMember.is_up)
    ends(score, "and says why", ended, "is the witness of this cluster, and a cluster has only one")
    score.check("the other one serves the cluster", put(member) and stays.is_up(), cluster.tails())
    refused(score, "the first ends again after a restart", ended, "a cluster has only one")
    score.check("writes go on", put(member), cluster.tails())


def restored(score):
    """A cluster is restored from a snapshot. Its witness needs none, and starts with an empty directory."""
    cluster, copy = WitnessCluster(flags=STEADY), scratch("snapshot")
    cluster.leader().call("KV/Put", key=SECRET, value=SECRET)
    code, _, err = run([OURCTL, "--endpoints", cluster.leader().endpoint, "snapshot", "save", copy])
    assert code == 0, err
    for member in cluster.everyone:
        wipe(member)
    for member in cluster.members:
        code, _, err = run([OURUTL, "snapshot", "restore", copy, "--name", member.name, "--data-dir", member.data, "--initial-cluster", cluster.initial,
                            "--initial-advertise-peer-urls", member.peer_url, "--initial-cluster-token", "conformance"])
        assert code == 0, err
        member.start(wait=False)
    for member in cluster.members:
        member.wait_ready()
    cluster.witness.start()
    survives(score, "the leader is killed", cluster, [cluster.settle()])
    score.equal("the key is back", cluster.leader().call("KV/Range", key=SECRET).count, 1)


def two_places(score):
    """Two members in each of two places, and the witness in a third. A whole place is lost."""
    cluster = WitnessCluster([OURS] * 4, STEADY)
    places = [cluster.members[:2], cluster.members[2:]]
    for name, has_leader in [("the place without the leader", False), ("the leader's place", True)]:
        leader = cluster.settle()
        survives(score, name, cluster, next(place for place in places if (leader in place) == has_leader))
    score.check("all hold the same", cluster.is_equal(), cluster.hashes())


def secured(score):
    """With TLS between peers, and authentication."""
    authority, place = pki.root(), scratch("pki")
    peer = pki.make("/CN=peer", authority)
    os.makedirs(place)
    flags = ["--peer-client-cert-auth", "--bcrypt-cost", "4"]
    for flag, content in [("trusted-ca-file", authority.pem), ("cert-file", peer.pem), ("key-file", peer.key_pem())]:
        with open(os.path.join(place, flag), "wb") as file:
            file.write(content)
        flags += ["--peer-" + flag, file.name]
    cluster = WitnessCluster(flags=STEADY + flags, peer_scheme="https")
    leader, witness, user = cluster.settle(), cluster.witness, SECRET.decode()
    for name in ("root", user):
        leader.call("Auth/UserAdd", name=name, password=user)
    leader.call("Auth/RoleAdd", name="root")
    leader.call("Auth/UserGrantRole", user="root", role="root")
    leader.call("Auth/AuthEnable")
    score.equal("the witness signs nobody in", Client(witness.endpoint).attempt("Auth/Authenticate", name="root", password=user), ("error", 14, REFUSAL))
    cluster_page = [ask(each.client, "GET", "/diagnosis/cluster").status for each in (leader, witness)]
    score.equal("it does not show what the others show only to root", cluster_page, [401, 403])
    witness.kill()
    witness.start()
    survivor = other(cluster, leader)
    token = survivor.call("Auth/Authenticate", name="root", password=user).token
    score.equal("it tells its status to a client with a token of another member",
                Client(witness.endpoint).attempt("Maintenance/Status", metadata=[("token", token)])[0], "ok")
    leader.kill()
    client = Client(survivor.endpoint)
    score.check("the other member takes over", until(lambda: client.attempt("KV/Put", key=b"a", metadata=[("token", token)], timeout=10)[0] == "ok", 60))
    score.equal("no user or password is in its directory", files_with_secrets(witness), [])


def quiet(score):
    """Through several files of its log and several snapshots, the witness logs nothing."""
    need("/usr/bin/h2load", "h2load")
    cluster = WitnessCluster(flags=STEADY)
    leader, witness = cluster.settle(), cluster.witness
    until(lambda: "not_decided" not in witness.get("/version"))
    until(lambda: log_of(witness).count("established a TCP streaming connection") >= 8)
    assert until(lambda: "data belongs to history" in log_of(witness)), "the witness has no history identity"
    before = log_of(witness)
    # It keeps two files, so a third must begin. A file ends after some 31,000 entries, but only with its last batch: so the batches are small.
    # All stay below the 100,000 entries after which the leader cuts its log, and may send a snapshot.
    for _ in range(18):
        code, out, err = run(["h2load", "-n", "5000", "-c", "4", "-m", "100", *grpc_options(message("PutRequest")(key=b"a")),
                              leader.url + "/etcdserverpb.KV/Put"], timeout=300)
        assert code == 0 and "5000 succeeded" in out, out + err
        cluster.settle()
    score.check("the first file of its log is removed", until(lambda: not any("0000000000000000-" in path for path in files_of(witness))), files_of(witness))
    score.equal("its log has no new line", [line for line in log_of(witness)[len(before):].splitlines() if not SLOWNESS.search(line)], [])


def beside_go(score):
    """A Go leader adds the witness as a plain voter, and sends it keys and its store. Go's checks for corruption raise no alarm."""
    need_newer()
    checks = ["--experimental-initial-corrupt-check", "--experimental-corrupt-check-time", "1s",
              "--experimental-compact-hash-check-enabled", "--experimental-compact-hash-check-time", "1s"]
    cluster = WitnessCluster([NEWER, OURS], flags=STEADY + V2 + checks + ["--snapshot-count", "100", "--strict-reconfig-check=false"], witness=False)
    go, ours = cluster.members
    cluster.lead(go)
    write_secrets(go)
    put_many(go, 5300)
    witness = cluster.add_witness()
    score.check("it came by Go's snapshot", until(lambda: '"sent database snapshot"' in log_of(go)), go.tail())
    cluster.catch_up()
    score.equal("ours knows it as the witness", witnesses(ours), ["w"])
    write_secrets(go)
    go.call("KV/Compact", revision=5000, physical=True)
    for words in ("finished peer corruption check", "finished compaction hash check"):
        before = log_of(go).count(words)
        score.check("Go logs: " + words, until(lambda: log_of(go).count(words) > before + 1), go.tail())
    cluster.settle()
    score.equal("there is no alarm", list(go.call("Maintenance/Alarm").alarms), [])
    score.equal("no key or value is in its directory", files_with_secrets(witness), [])
    cluster.lead(ours)
    write_secrets(ours)
    score.check("both hold the same", cluster.is_equal(), cluster.hashes())


def beside_34(score):
    """Debian's 3.4 leads, is killed, and takes over again."""
    need(GO, "Go etcd")
    cluster = WitnessCluster([GO, OURS], STEADY)
    for victim in cluster.members:
        cluster.lead(victim)
        survives(score, "%s is killed" % victim.binary, cluster, [cluster.settle()])
    score.check("both hold the same", cluster.is_equal(), cluster.hashes())
    score.equal("no key or value is in the witness's directory", files_with_secrets(cluster.witness), [])


def mistaken(score):
    """Members of Go's know no witness: neither that one has run before, nor how to be one."""
    need(GO, "Go etcd")
    cluster = WitnessCluster([GO, GO], STEADY)
    until(lambda: '"etcdcluster":"3.4' in cluster.members[0].get("/version"))
    cluster.witness.kill()
    shutil.rmtree(cluster.witness.data)
    refused(score, "a wiped witness beside Go members", cluster.witness, "has already been bootstrapped")
    cluster.kill()

    cluster = WitnessCluster(witness=False, flags=STEADY + ["--initial-cluster-version", "3.4"])
    impostor = cluster.add_witness(start=False)
    cluster.witness = ClusterMember(cluster, "w", GO, state="existing", initial=impostor.initial)
    cluster.witness.peer, cluster.flags = impostor.peer, []
    cluster.witness.start(wait=False)
    score.check("the leader says that Go etcd is no witness", until(lambda: "it gets no entries" in log_of(cluster.leader())), cluster.tails())
    score.check("it gets none", "added member" not in log_of(cluster.witness), cluster.witness.tail())


def side_by_side(work, jobs):
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        return list(pool.map(work, jobs))


def report(case, gaps):
    for name, found in sorted(gaps.items()):
        print("%s: %s, %d times: ms without a write: median %.0f, worst %.0f"
              % (case, name, len(found), statistics.median(found) * 1000, max(found) * 1000), flush=True)


def takeovers(score):
    """One Go member of 3.5 with one of ours, and two of Go's: leaders of either kind are killed and stopped."""
    need_newer()
    gaps = collections.defaultdict(list)

    def rounds(binaries):
        cluster = WitnessCluster(binaries, STEADY_UNLESS_TIMED)
        for lose in [ClusterMember.kill] * (10 if LONG else 2) + [ClusterMember.stop]:
            for victim in cluster.members:
                # A new term: in the last one the leader needed the witness.
                cluster.lead(other(cluster, victim))
                cluster.lead(victim)
                name = "%s of %s beside %s" % (lose.__name__, fronts.label(victim.binary), fronts.label(other(cluster, victim).binary))
                gaps[name].append(survives(score, name, cluster, [cluster.settle()], lose))
        score.check("both hold the same", cluster.is_equal(), cluster.hashes())
        score.equal("no key or value is in the witness's directory", files_with_secrets(cluster.witness), [])
    side_by_side(rounds, [[NEWER, OURS], [NEWER, NEWER]])
    report("takeovers", gaps)


def wipe(member):
    member.kill()
    shutil.rmtree(member.data)


def replace(member):
    cluster = member.cluster
    gone = next(each.ID for each in cluster.leader().call("Cluster/MemberList").members if each.name == member.name)
    for path, body in [("remove", {"ID": gone}), ("add", {"peerURLs": [member.peer_url]})]:
        status, reply = cluster.change(path, body)
        assert status == 200, reply
    member.state = "existing"
    member.start()


FAULTS = {
    "killed": (ClusterMember.kill, ClusterMember.start),
    "cut off": (lambda member: member.cluster.cut_off.add(member), lambda member: member.cluster.cut_off.clear()),
    "loses its disk": (wipe, replace),
}


def losses(score):
    """Either member with data is lost under load: no acknowledged write is lost, and writes go on within 1.3 s."""
    gaps = collections.defaultdict(list)

    def rounds(fault):
        # A relay accepts connections for a member that has ended, so only this fault has relays.
        cluster = WitnessCluster(flags=STEADY_UNLESS_TIMED, relayed=fault == "cut off")
        for role in ["leader", "follower"] * (34 if LONG else 2):
            leader, name = cluster.settle(), "the %s %s" % (role, fault)
            gaps[name].append(survives(score, name, cluster, [leader if role == "leader" else other(cluster, leader)], *FAULTS[fault]))
        score.check("%s: both hold the same" % fault, cluster.is_equal(), cluster.hashes())
        cluster.kill()
    side_by_side(rounds, list(FAULTS))
    report("losses", gaps)
    for name, found in gaps.items():
        score.budget("%s: writes go on within 1.3 s" % name, max(found) <= 1.3, ", ".join("%.2f" % gap for gap in found))


def allocated(member):
    total = 0
    for path in files_of(member):
        with contextlib.suppress(FileNotFoundError):
            total += os.stat(path).st_blocks * 512
    return total


def measured(name, cluster, leader):
    """The witness's peak memory and disk in MB and its share of a core in percent, while the leader is asked for 10,000 puts a second."""
    need("/usr/bin/h2load", "h2load")
    witness, memory, disk = cluster.witness, 0, 0
    put(leader)
    revision, used, began = leader.status().header.revision, witness.cpu(), time.time()
    load = subprocess.Popen(["h2load", "-c", "20", "-m", "50", "--rps", "510", "-D", "60" if LONG else "10",
                             *grpc_options(message("PutRequest")(key=bulk.key(1), value=bytes(256))), leader.url + "/etcdserverpb.KV/Put"],
                            stdout=subprocess.DEVNULL)
    while load.poll() is None:
        memory, disk = max(memory, resident(witness.process.pid) * 2**20 / 1e6), max(disk, allocated(witness) / 1e6)
        time.sleep(0.05)
    seconds = time.time() - began
    share, rate = (witness.cpu() - used) / seconds * 100, (leader.status().header.revision - revision) / seconds
    print("costs: %s, %.0f writes a second: %.1f MB of memory, %.1f MB of disk, %.1f %% of a core" % (name, rate, memory, disk, share), flush=True)
    return rate, memory, disk, share


def with_a_million_keys(binary):
    cluster = WitnessCluster([binary, OURS], flags=STEADY + bulk.FLAGS)
    cluster.lead(cluster.members[0])
    bulk.put_keys(cluster.members[0], range(1_000_000), b"value")
    return cluster, cluster.settle()


def costs(score):
    """The witness of a million keys and 10,000 writes a second."""
    cluster, leader = with_a_million_keys(OURS)
    rate, memory, disk, share = measured("the usual state", cluster, leader)
    anonymous = sizes.anonymous(cluster.witness) / 1e6
    score.budget("10,000 writes a second", rate >= 10_000, rate)
    score.check("at most 7 MB of memory besides the program's code", anonymous <= 7, anonymous)
    score.check("at most 16 MB of memory", memory <= 16, memory)
    score.check("at most 10 MB of disk", disk <= 10, disk)
    score.budget("at most 5 % of a core", share <= 5, share)


def costs_relied_on(score):
    """The same while the other member is down. The witness then syncs for each batch of writes."""
    cluster, leader = with_a_million_keys(OURS)
    other(cluster, leader).kill()
    _, memory, disk, _ = measured("the leader relies on it", cluster, leader)
    score.check("at most 16 MB of memory", memory <= 16, memory)
    score.check("at most 10 MB of disk", disk <= 10, disk)


def costs_beside_go(score):
    """The same with a Go leader, which sends it every entry whole."""
    need_newer()
    _, _, disk, _ = measured("a Go member leads", *with_a_million_keys(NEWER))
    score.check("at most 10 MB of disk", disk <= 10, disk)


def main():
    need(OURS, "our etcd")
    os.environ.update(PATIENT_ETCDCTL)
    pb()
    measuring = {case.__name__: case for case in (losses, costs, costs_relied_on, costs_beside_go, takeovers)}
    names = [name for name in sys.argv[1:] if name != "long"]
    Score("witness").run([changes, beside_go, beside_34, quiet, two_places, joining, restored, starts, secured, clients, added_together, two_witnesses, no_keys,
                          mistaken],
                         names or list(measuring) * LONG, measuring)


if __name__ == "__main__":
    main()
