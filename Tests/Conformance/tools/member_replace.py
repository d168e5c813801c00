"""`etcdctl member replace`: a dead member, a damaged one, one of a cluster with TLS, and one of Go's cluster come back by the command that it prints,
run as printed. And what members log while others are missing, or certificates end.

usage: member_replace.py [case ...]
"""
from support.faults import Faults
from support.clusters import *
from support.pki import make, root

need(GO, "Debian's etcd-server")
need(OURS, "our etcd")
score = Score("member_replace")


class Replacement:
    """A run of `etcdctl member replace`, in an empty directory with a home of its own. `line`: the command as somebody printed it."""

    def __init__(self, cluster, *words, home=None, etcd=OURS, ctl=(), line=None):
        self.home = home or scratch("home")
        self.out, self.etcd = scratch("replace"), etcd
        os.makedirs(self.home, exist_ok=True)
        words = [OURCTL, "--endpoints", cluster.endpoints, *ctl, "member", "replace", *words] if line is None else ["sh", "-c", "exec " + line]
        self.process = subprocess.Popen(words, stdout=open(self.out, "w"), stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL,
                                        env={**os.environ, "HOME": self.home, "ETCDCTL_API": "3"})

    @property
    def said(self):
        return open(self.out).read()

    def says(self, words, seconds=90):
        return until(lambda: words in self.said or self.process.poll() is not None, seconds) and words in self.said

    def ends(self, seconds=120):
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
            return "still running"

    def start(self, member):
        """Starts the new member by the printed command, as it is."""
        self.says("waiting for")
        command = re.search(r"^etcd \\\n(?:  .*\\\n)*  .*$", self.said, re.M)
        assert command, self.said
        # A member that was removed while it ran ends by itself, and has its ports until then.
        until(lambda: not member.is_up(), 60)
        place, programs = scratch("place"), scratch("programs")
        for folder in (place, programs):
            os.mkdir(folder)
        os.symlink(self.etcd, programs + "/etcd")
        member.log = scratch("log")
        out = open(member.log, "ab")
        member.process = subprocess.Popen(["sh", "-c", "exec " + command[0]], cwd=place, stdout=out, stderr=out,
                                          env={**os.environ, "PATH": programs + ":" + os.environ["PATH"]})
        started(member)


def check_whole(cluster, title):
    cluster.catch_up()
    members = cluster.up()[0].call("Cluster/MemberList").members
    score.check(title + ": three members vote", len(members) == 3 and not any(m.isLearner for m in members), members)
    score.check(title + ": HashKV is equal", cluster.is_equal(), cluster.hashes())


def settled(binaries, **how):
    """A cluster with some keys, and its first member that does not lead."""
    cluster = Cluster(binaries, **how)
    leader = cluster.leader()
    until(lambda: all('"not_decided"' not in m.get("/version") for m in cluster.up()), 30)
    put_many(leader, 400)
    return cluster, next(m for m in cluster.members if m is not leader)


def replace(cluster, member, title, *words, **how):
    run = Replacement(cluster, member.name, *words, **how)
    run.start(member)
    score.equal(title + ": the command ends well", run.ends(), 0)
    score.check(title + ": and says so", "%s has started" % member.name in run.said and "is level and votes" in run.said, run.said + member.tail())
    check_whole(cluster, title)


def dead():
    cluster, member = settled([OURS] * 3)
    member.kill()
    # The test would give up long before a command that waits for the dead member.
    replace(cluster, member, "a dead member", ctl=["--command-timeout=10m"])


def unfit():
    cluster, faults = Cluster([OURS] * 2), Faults()
    cluster.add(OURS, learner=True).wait_ready()
    learner = cluster.members[-1]
    learner.stop()
    learner.env = faults.env
    learner.start()
    faults.set("hang", 1)
    assert until(lambda: 'reason="wal_hangs"} 1' in learner.get("/metrics"), 60)
    run = Replacement(cluster, learner.name)
    score.check("a learner whose disk hangs is not promoted", run.says("is not promoted yet: its disk"), run.said)
    faults.end("hang")
    score.equal("until the disk works", run.ends(), 0)


def hanging():
    """With users, a member whose disk hangs answers no call, although its port is open."""
    cluster, faults = Cluster([OURS] * 3, ["--bcrypt-cost", "4"]), Faults()
    member, leader, _ = cluster.members
    member.env = faults.env
    cluster.restart(member, OURS)
    cluster.lead(leader)
    for words in ("user add root:r", "user grant-role root root", "auth enable"):
        subprocess.run([OURCTL, "--endpoints", member.endpoint, "--command-timeout=30s", *words.split()], check=True, capture_output=True)
    faults.set("hang", 1)
    run = Replacement(cluster, member.name, "--force", "--wait=false", ctl=["--user", "root:r", "--dial-timeout=8s"])
    score.check("a member whose disk hangs is replaced, although it is the first endpoint", run.ends() == 0, run.said)
    cluster.kill()


def damaged():
    """Where it cannot repair itself, the member's own log names the command, with the addresses of the others."""
    cluster, member = settled([OURS] * 3)
    assert until(lambda: os.path.exists(member.data + "/member/peers"))
    member.stop()
    wal = os.path.join(member.data, "member", "wal")
    path = os.path.join(wal, sorted(name for name in os.listdir(wal) if name.endswith(".wal"))[-1])
    with open(path, "r+b") as f:
        f.seek(3000)
        byte = f.read(1)[0]
        f.seek(3000)
        f.write(bytes([byte ^ 4]))
    # As beside members of Go's or of an earlier release: it knows no peer that would send its state.
    os.remove(os.path.join(member.data, "member", "peers"))
    member.start(wait=False)
    score.equal("a damaged log: the member ends", member.process.wait(60), 1)
    command = re.search(r"`etcdctl --endpoints=(\S+) member replace %s`" % member.name, member.tail(5))
    score.check("a damaged log: it names the command", command, member.tail(5))
    others = {m.url for m in cluster.members if m is not member}
    score.equal("a damaged log: and whom to ask", set(command[1].split(",")) if command else None, others)
    shutil.rmtree(member.data)
    member.start(wait=False)
    score.equal("lost data: the member ends", member.process.wait(60), 1)
    score.check("lost data: it names the command", "has already been bootstrapped" in member.tail(5) and command and command[0] in member.tail(5), member.tail(5))
    replace(cluster, member, "a damaged member")


def secure():
    """Flags behind `--` complete the printed command."""
    pki = certificates(("peer",))
    if not pki:
        return
    names = ["--peer-cert-file", pki + "/peer.pem", "--peer-key-file", pki + "/peer-key.pem", "--peer-trusted-ca-file", pki + "/ca.pem",
             "--peer-client-cert-auth"]
    cluster, member = settled([OURS] * 3, flags=names, peer_scheme="https")
    member.kill()
    bare = Replacement(cluster, member.name, "--wait=false")
    score.equal("with TLS: without the files the command ends too", bare.ends(), 0)
    score.check("with TLS: what to fill in is said", "--peer-cert-file /PATH/peer.crt" in bare.said and "\n/PATH/" in bare.said, bare.said)
    replace(cluster, member, "with TLS", "--", "--data-dir", scratch("data"), *names, home=bare.home)


def interrupted():
    """Killed or interrupted after each of its steps, the same command goes on."""
    cluster, member = settled([OURS] * 3)
    member.kill()
    home = scratch("home")
    for words, signal_ in (("removed", signal.SIGKILL), ("waiting for", signal.SIGKILL), ("waiting for", signal.SIGINT)):
        run = Replacement(cluster, member.name, home=home)
        score.check("interrupted after %r: it came so far" % words, run.says(words), run.said)
        run.process.send_signal(signal_)
        score.equal("interrupted after %r" % words, run.ends(), {signal.SIGKILL: -9, signal.SIGINT: 5}[signal_])
    # On another machine there is no note: the learner in the list suffices.
    other = Replacement(cluster, member.name, "--wait=false")
    score.check("from another machine: it goes on", other.ends() == 0 and "--name %s " % member.name in other.said, other.said)
    second = Replacement(cluster, next(m.name for m in cluster.up()), "--force", home=home)
    score.check("a second member has to wait", second.ends() == 1 and "is not finished" in second.said, second.said)
    replace(cluster, member, "after interruptions", home=home)


def refused():
    cluster, member = settled([OURS] * 3)
    run = Replacement(cluster, member.name)
    score.check("a healthy member needs --force", run.ends() == 1 and "add --force" in run.said, run.said)
    # `script` gives it a terminal, on which it asks.
    words = "%s --endpoints %s member replace %s" % (OURCTL, cluster.endpoints, member.name)
    out = subprocess.run(["script", "-qec", words, "/dev/null"], input=b"n\n", stdout=subprocess.PIPE, timeout=30).stdout.decode()
    score.check("on a terminal it asks", "Go on? [y/N]" in out and "nothing was changed" in out, out)
    run = Replacement(cluster, "nobody")
    score.check("an unknown member", run.ends() == 1 and "has no member nobody, only m" in run.said, run.said)
    leader = cluster.leader()
    third = next(m for m in cluster.members if m not in (member, leader))
    third.kill()
    run = Replacement(cluster, member.name, "--force")
    score.check("not if the quorum would be lost, which names the dead one",
                run.ends() == 1 and "the quorum is 2. %s is unfit, because it does not reply" % third.name in run.said, run.said)
    member.kill()
    run = Replacement(cluster, member.name)
    score.check("not without a quorum", run.ends() == 1 and "the quorum is lost" in run.said, run.said)
    score.equal("nothing was changed", len(leader.call("Cluster/MemberList", linearizable=False).members), 3)


def original():
    """Go's members of 3.4 and 3.5, replaced by Go's."""
    need_newer()
    for title, binary in (("Go 3.4", GO), ("Go 3.5", NEWER)):
        cluster, member = settled([binary] * 3)
        member.kill()
        replace(cluster, member, title, etcd=binary)
        cluster.kill()


def beside_go():
    cluster = Cluster([GO] * 5)
    leader = cluster.leader()
    first, second = [m for m in cluster.members if m is not leader][:2]
    first.kill()
    second.kill()
    run = Replacement(cluster, first.name, "--force", "--allow-unchecked", "--wait=false")
    score.check("no member is removed if Go etcd would add none", run.ends() == 1 and "bring back or remove " + second.name in run.said, run.said)
    score.equal("nothing was changed", len(leader.call("Cluster/MemberList").members), 5)
    cluster.kill()


def unchecked():
    """The whitelist hides the metrics, which are the only source for the connections between Go members."""
    cluster = Cluster([GO] * 3)
    for member in cluster.members:
        member.kill()
    cluster.flags += ["--host-whitelist", "other.test"]
    for member in cluster.members:
        member.start(wait=False)
    leader = cluster.leader()
    for given, missing in (("--force", "--allow-unchecked"), ("--allow-unchecked", "--force")):
        run = Replacement(cluster, leader.name, given, "--wait=false")
        score.check("%s does not imply %s" % (given, missing), run.ends() == 1 and "add " + missing in run.said.lower(), run.said)
    run = Replacement(cluster, leader.name, "--force", "--allow-unchecked", "--wait=false")
    score.check("both together", run.ends() == 0, run.said)
    cluster.kill()


def users_without_quorum():
    cluster = Cluster([OURS] * 3, ["--bcrypt-cost", "4"])
    leader = cluster.leader()
    for words in ("user add root:r", "user grant-role root root", "auth enable"):
        subprocess.run([OURCTL, "--endpoints", leader.endpoint, "--command-timeout=30s", *words.split()], check=True, capture_output=True)
    lost = [m for m in cluster.members if m is not leader]
    for member in lost:
        member.kill()
    assert until(lambda: leader.metric("etcd_server_has_leader") == 0, 60)
    run = Replacement(cluster, lost[0].name, ctl=["--user", "root:r"])
    score.check("the lost quorum is named", run.ends() == 2 and "the quorum is lost" in run.said, run.said)
    cluster.kill()


def forced():
    """The leader, healthy and under load."""
    cluster, _ = settled([OURS] * 3)
    load = Load(cluster)
    until(lambda: load.count > 20)
    leader = cluster.leader()
    run = Replacement(cluster, leader.name, "--force")
    score.check("a healthy leader: it is removed, and ends", run.says("added") and leader.process.wait(60) is not None, run.said)
    run.start(leader)
    score.equal("a healthy leader: the command ends well", run.ends(), 0)
    load.stop()
    score.check("a healthy leader: no acknowledged write is lost", load.count > 20 and not load.lost(leader), (load.count, load.errors[:3]))
    check_whole(cluster, "a healthy leader")


def silent():
    """A member whose peers are gone says so once, and little more."""
    cluster = Cluster([OURS] * 3)
    until(lambda: all('"not_decided"' not in m.get("/version") for m in cluster.up()), 60)
    last, first, second = cluster.members
    first.kill()
    count = lambda: len(open(last.log).readlines())
    score.check("one peer is gone: the member says so", until(lambda: "failed to dial" in last.tail(20), 60), last.tail(20))
    second.kill()
    words = "the quorum is lost: this member reaches 1 of 3 voting members"
    score.check("the lost quorum names who is missing", until(lambda: words in last.tail(60), 60), last.tail(60))
    line = next((line for line in last.tail(80).splitlines() if words in line), "")
    score.check("by name and time", all(re.search(r"%s \(since 20\d\d-\d\d-\d\dT" % m.name, line) for m in (first, second)), line)
    # Only the first three campaigns are logged.
    until(lambda: open(last.log).read().rsplit("elected leader", 1)[-1].count("became pre-candidate") >= 3, 60)
    time.sleep(8)
    before = count()
    time.sleep(20)
    score.check("then it is silent", count() - before <= 3, last.tail(count() - before))
    for member in (first, second):
        member.start(wait=False)
    score.check("the end says how long it took", until(lambda: re.search(r"there is a leader again, after ([3-9]\d|\d+m\d+)s without one", last.tail(200)), 60), last.tail(30))


def expiring():
    """Certificates that end soon: this member's, the authority's and another member's."""
    place, authority = scratch("pki"), root("/CN=authority", begins=-100, ends=20)
    os.mkdir(place)
    made = {"ca": authority, "long": make("/O=member", authority, begins=-100, ends=90), "short": make("/O=member", authority, begins=-100, ends=5)}
    for name, certificate in made.items():
        for ending, content in (("crt", certificate.pem), ("key", certificate.key_pem())):
            with open("%s/%s.%s" % (place, name, ending), "wb") as f:
                f.write(content)
    cluster = Cluster([], peer_scheme="https")
    for number, name in enumerate(("long", "short")):
        flags = ["--peer-cert-file", "%s/%s.crt" % (place, name), "--peer-key-file", "%s/%s.key" % (place, name), "--peer-trusted-ca-file", place + "/ca.crt"]
        cluster.members.append(ClusterMember(cluster, "m%d" % number, OURS, flags=flags))
    start_all(cluster.members)
    first, second = cluster.members
    other = "%x" % second.member_id

    def warned(member, words, seconds=60):
        return until(lambda: re.search(words, open(member.log).read()), seconds)
    score.check("its own certificate", warned(second, r"the peer certificate O=member expires in [45] days, .*%s/short\.crt" % place), second.tail(40))
    score.check("the authority's", warned(first, r"the peer CA certificate CN=authority expires in (19|20) days, .*%s/ca\.crt" % place), first.tail(40))
    score.check("the other member's, by name", warned(first, r"member m1: the peer certificate O=member expires in [45] days"), first.tail(40))
    score.check("a certificate with time left is not mentioned", not warned(first, r"long\.crt, and", 0), first.tail(40))
    page = first.get("/metrics")
    ends = {labels: float(end) - time.time() for labels, end in re.findall(r"^etcd_server_certificate_expiry_timestamp_seconds\{(.*)\} (\S+)$", page, re.M)}
    day = 24 * 3600
    wanted = {'port="peer",certificate="peer"': 90, 'port="peer",certificate="peer CA"': 20, 'port="peer",certificate="peer",To="%s"' % other: 5}
    score.check("metrics have the end of each", set(ends) == set(wanted) and all(abs(ends[k] - days * day) < day for k, days in wanted.items()), ends)


PARTS = {"dead": dead, "unfit": unfit, "damaged": damaged, "secure": secure, "interrupted": interrupted, "refused": refused, "original": original,
         "forced": forced, "hanging": hanging, "beside_go": beside_go, "unchecked": unchecked, "users_without_quorum": users_without_quorum,
         "silent": silent, "expiring": expiring}

if __name__ == "__main__":
    # A stalled member must not cause an election. The variable also reaches members that are started by a printed command.
    os.environ["ETCD_ELECTION_TIMEOUT"] = STEADY[1]
    score.run(PARTS)
