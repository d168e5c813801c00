"""`etcdctl doctor`: each kind of fault is made on purpose. The doctor must name it, and the remedy, run as it is printed, must mend it.

What a remedy does on a member's machine goes to stand-ins of `systemctl` and `timedatectl`: they do to the member of this test what the real
ones do to a service. Those members detect systemd through `remedies.as_service`.
"""
import fcntl, pty, select, termios
from unittest import mock
from support import damage, remedies
from support.pki import make, root
from support.clusters import *
from support.faults import Faults
from support.fronts import FrontProcess, etcd_proxy, proxy
from support.mounts import may_mount
from member_replace import Replacement

need(OURS, "our etcd")
need(OURCTL, "our etcdctl")
# A busy disk of this machine is no fault of the members.
CALM = ["--unsafe-no-fsync"]
# Nor must a stalled member cause an election. The variable also reaches members that are started by a printed command.
os.environ["ETCD_ELECTION_TIMEOUT"] = STEADY[1]
# The doctor waits three seconds to authenticate.
WITH_USERS = CALM + ["--bcrypt-cost", "4"]


class Doctor:
    """The reports of a cluster, and the machine on which its remedies run."""

    def __init__(self, score, cluster, flags=()):
        self.score, self.cluster, self.flags = score, cluster, list(flags)
        self.last_command = None
        self.machine = scratch_folder("machine")

    def install(self, name, script):
        """A program that remedies call."""
        path = os.path.join(self.machine, name)
        with open(path, "w") as f:
            f.write("#!/bin/sh\n%s\n" % script)
        os.chmod(path, 0o755)

    def run(self, *more):
        return run([OURCTL, "--endpoints", self.cluster.endpoints] + self.flags + ["doctor"] + list(more), timeout=90)

    def findings(self, subject=None):
        code, out, err = self.run("-w", "json")
        assert out, err
        found = json.loads(out)["findings"]
        has_problem = any(finding["severity"] == "problem" for finding in found)
        assert code == has_problem, "exit code %d with %s" % (code, found)
        if subject:
            return [finding for finding in found if finding["subject"] == subject]
        # Members that remedies have started sync their disk, which may be busy.
        return [finding for finding in found if "syncs" not in finding["text"]]

    def finds(self, name, subject, member, *words):
        """The finding that the doctor must report, with these words in its text."""
        found = until(lambda: [f for f in self.findings(subject) if f["member"] == member and all(word in f["text"] for word in words)], 60)
        self.score.check(name + ": it is named", found, found or self.run()[1])
        return found[0] if found else {"remedy": []}

    def follow(self, name, finding, number=0):
        """Runs a command of the remedy as it is printed in the report."""
        commands = [step["command"] for step in finding["remedy"] if step["command"]]
        if not self.score.check(name + ": it has a remedy to run", commands[number:], finding):
            return
        self.score.check(name + ": the report prints it", commands[number] in self.run()[1], commands[number])
        self.last_command = commands[number]
        code, out, err = run(["sh", "-c", commands[number]], timeout=120, env={"PATH": self.machine + ":" + os.environ["PATH"]})
        self.score.check(name + ": the remedy runs as printed", code == 0, (commands[number], out, err))

    def replace(self, name, finding, member, number=0):
        """Follows the command that replaces a member, and starts the new one as that command says."""
        commands = [step["command"] for step in finding["remedy"] if step["command"]]
        if self.score.check(name + ": the remedy is to replace it", commands[number:] and " member replace " in commands[number], finding):
            self.last_command = commands[number]
            run = Replacement(self.cluster, line=commands[number])
            run.start(member)
            self.score.check(name + ": the remedy runs as printed", run.ends() == 0, run.said + member.tail())

    def is_mended(self, name, subject):
        is_mended = until(lambda: not self.findings(subject), 60)
        self.score.check(name + ": it is mended", is_mended, is_mended or self.run()[1])

    def proves(self, kind, subject=None):
        """The last command was a remedy of this kind, and no finding about the subject remains."""
        remedies.proves(self.score, kind, self.last_command, lambda: not self.findings(subject))

    def wait_settled(self):
        """Waits until a new cluster has agreed on its version, and every member has applied that."""
        assert until(lambda: not any(re.search('not_decided|"3.0.0"', member.get("/version")) for member in self.cluster.members), 60)
        self.cluster.await_links()
        self.cluster.catch_up()


def words_of(finding):
    return " ".join(step["text"] for step in finding["remedy"])


def members(score):
    """Members that are down, cut off, new, or differently set."""
    cluster = Cluster([OURS] * 3, flags=CALM)
    doctor = Doctor(score, cluster)
    doctor.wait_settled()
    leader = cluster.leader()
    code, out, err = doctor.run()
    score.check("a healthy cluster gets one line", (code, out.count("\n"), err) == (0, 1, "") and
                out.startswith("healthy: 3 members, leader %s, revision " % leader.name), (code, out, err))

    down = next(m for m in cluster.members if m is not leader)
    down.stop()
    finding = doctor.finds("a member is down", "reachability", down.name, "does not reply", "refused", "one more failure stops all writes")
    score.check("it is the only finding", until(lambda: len(doctor.findings()) == 1, 60), doctor.findings())
    score.check("outside systemd there is no systemctl", not re.search("systemctl|journal", str(finding)), finding)
    down.start()
    doctor.is_mended("a member is down", None)

    for member in cluster.members[1:]:
        member.stop()
    finding = doctor.finds("the quorum is lost", "quorum", "", "1 of 3 members reply, 2 are needed")
    score.check("the missing are named", "bring back m1 and m2" in words_of(finding), finding)
    for member in cluster.members[1:]:
        member.start(wait=False)
    doctor.is_mended("the quorum is lost", None)

    odd = cluster.members[1]
    odd.stop()
    odd.flags = ["--heartbeat-interval=200", "--advertise-client-urls=http://127.0.0.1:1"]
    odd.start()
    finding = doctor.finds("a setting differs", "settings", "", "--heartbeat-interval differs: 100 (m0 and m2), 200 (m1)")
    flag = re.fullmatch(r"restart m1 with (--\S+)", words_of(finding))
    score.check("a setting differs: the flag is given", flag, finding)
    finding = doctor.finds("a wrong address is advertised", "reachability", "m1", "http://127.0.0.1:1 does not reply")
    score.check("a wrong address is advertised: the flag is named", "--advertise-client-urls of m1" in words_of(finding), finding)
    odd.stop()
    odd.flags = [flag[1]] if flag else []
    odd.start()
    doctor.is_mended("both", None)

    cluster.retry("Cluster/MemberAdd", message("MemberAddRequest")(peerURLs=["http://127.0.0.1:2"]))
    added = next(m.ID for m in cluster.members[0].call("Cluster/MemberList", linearizable=True).members if not m.name)
    doctor.follow("a member never started", doctor.finds("a member never started", "reachability", "%x" % added, "has never started"))
    doctor.proves("removeUnstarted")

    lost = cluster.add(OURS, learner=True)
    lost.wait_ready()
    lost.kill()
    cluster.members.remove(lost)
    doctor.follow("a learner is lost", doctor.finds("a learner is lost", "reachability", lost.name, "does not reply"))
    doctor.proves("removeLearner")

    learner = cluster.add(OURS, learner=True)
    learner.wait_ready()
    doctor.follow("a learner is level", doctor.finds("a learner is level", "learner", learner.name, "does not vote yet"))
    doctor.proves("promote", "learner")

    down.kill()
    shutil.rmtree(down.data)
    doctor.replace("a member's data is lost", doctor.finds("a member's data is lost", "reachability", down.name, "does not reply"), down)
    doctor.proves("replace")


def services(score):
    """Members that run as a systemd unit. The doctor learns its name from the peers of the member that is down."""
    with mock.patch.dict(os.environ, remedies.as_service(os.environ, "etcd-main")):
        cluster = Cluster([OURS] * 3, flags=CALM)
    doctor = Doctor(score, cluster)
    doctor.wait_settled()
    leader = cluster.leader()
    member = next(m for m in cluster.members if m is not leader)
    member.stop()
    doctor.install("systemctl", 'test "$*" = "start etcd-main"')
    doctor.follow("a service is down", doctor.finds("a service is down", "reachability", member.name, "does not reply", "refused"))
    member.start()
    doctor.proves("start")

    member.process.send_signal(signal.SIGSTOP)
    doctor.install("systemctl", 'test "$*" = "restart etcd-main" && kill -KILL %d' % member.process.pid)
    score.check("a hanging member is one finding", until(lambda: [f["member"] for f in doctor.findings()] == [member.name], 60))
    doctor.follow("a service hangs", doctor.finds("a service hangs", "reachability", member.name, "does not reply"))
    member.process.wait(60)
    member.start()
    doctor.proves("restart")


def compacted_deletion(score):
    backups = scratch_folder("backups")
    cluster = Cluster([OURS], flags=CALM + ["--backup-dir", backups])
    member, doctor = cluster.members[0], Doctor(score, cluster)
    restorable = "etcd_backup_last_success_timestamp_seconds"
    assert until(lambda: member.metric(restorable) > 0, 60), member.tail()
    put_many(member, 150, keys=150)
    member.call("KV/DeleteRange", key=b"p/", range_end=b"p0")
    member.call("KV/Compact", revision=member.call("KV/Put", key=b"a").header.revision, physical=True)
    compacted = time.time()
    assert until(lambda: member.metric(restorable) > compacted, 90), member.tail()
    doctor.follow("a compacted deletion", doctor.finds("a compacted deletion", "deletion", "", "150 keys"))
    doctor.proves("undeleteFromBackups", "deletion")
    score.equal("the keys are back", member.call("KV/Range", key=b"p/", range_end=b"p0").count, 150)
    member.call("KV/DeleteRange", key=b"p/", range_end=b"p1")
    put_many(member, 150, prefix=b"p0/", keys=150)
    score.equal("other keys in the range do not undo a deletion", len(doctor.findings("deletion")), 2)


def coverage(score):
    score.equal("each kind of remedy with a command has a test that runs it", sorted(remedies.proven_kinds()), sorted(remedies.kinds()))


def stores(score):
    """A full quota, an empty file, and data that differs."""
    cluster = Cluster([OURS] * 3, flags=CALM + ["--quota-backend-bytes", str(16 << 20)])
    doctor = Doctor(score, cluster)
    client = Client(cluster.leader().endpoint)
    for number in range(60):
        client.attempt("KV/Put", key=b"same", value=os.urandom(250000))
        if number == 54:
            doctor.follow("the quota is near", doctor.finds("the quota is near", "quota", cluster.members[0].name, "of the quota of 17 MB"))
            doctor.proves("recoverSpace", "quota")
    while client.attempt("KV/Put", key=b"same", value=os.urandom(250000))[0] == "ok":
        pass
    finding = until(lambda: doctor.findings("alarm"))
    score.check("the quota is reached: it is named", finding and "NOSPACE" in finding[0]["text"], finding)
    doctor.follow("the quota is reached", finding[0])
    doctor.proves("recoverSpace")
    score.equal("writes go on", client.attempt("KV/Put", key=b"a", value=b"b")[0], "ok")
    cluster.kill()

    cluster = Cluster([OURS], flags=CALM)
    doctor = Doctor(score, cluster)
    client = Client(cluster.members[0].endpoint)
    for _ in range(120):
        client.call("KV/Put", key=b"same", value=os.urandom(1000000))
    client.call("KV/Compact", revision=client.call("KV/Range", key=b"a").header.revision, physical=True)
    doctor.follow("the file is empty", doctor.finds("the file is empty", "fragmentation", "m0", "are unused"))
    doctor.proves("defragment", "fragmentation")


def differing(score):
    """One of three members has another value, and checksums that fit it."""
    cluster = Cluster([OURS] * 3, CALM)
    odd = cluster.members[1]
    odd.call("KV/Put", key=b"a", value=b"the right value")
    odd.stop()
    damage.replace_text(odd, b"the right value", b"the wrong value")
    odd.start()
    doctor = Doctor(score, cluster)
    cluster.retry("Maintenance/Alarm", message("AlarmRequest")(action=1, alarm=2))
    alarm = doctor.finds("the alarm CORRUPT", "alarm", "", "CORRUPT")
    finding = doctor.finds("data differs", "hash", "m1", "holds data that differs from the rest")
    score.check("the comparison can be left out", "holds data that differs" not in doctor.run("--no-hash")[1])
    doctor.replace("data differs", finding, cluster.members[1])
    doctor.proves("replace", "hash")
    doctor.follow("the alarm CORRUPT", alarm, -1)
    doctor.proves("disarm")


def changes(score):
    """Members of different versions, one that is far behind, and a leader that often changes."""
    need(GO, "Debian's etcd-server")
    faults = Faults()
    cluster = Cluster([OURS, OURS, GO])
    doctor = Doctor(score, cluster)
    odd = cluster.members[2]
    finding = doctor.finds("versions differ", "version", "", "(m0 and m1)", "(m2)")
    score.check("versions differ: the upgrade is to be finished", "finish the upgrade" in words_of(finding), finding)
    odd.stop()
    odd.binary, odd.env = OURS, faults.env
    odd.start()
    doctor.is_mended("versions differ", "version")

    writer = next(m for m in cluster.members if m is not odd)
    cluster.lead(writer)
    odd.process.send_signal(signal.SIGSTOP)
    put_many(writer, 6000)
    faults.set("hang", 1)
    odd.process.send_signal(signal.SIGCONT)
    doctor.finds("a member is behind", "disk", odd.name, "cannot serve")
    score.equal("the lag that its disk causes is no further finding", [f["subject"] for f in doctor.findings() if f["member"] == odd.name], ["disk"])
    faults.end("hang")
    doctor.is_mended("a member is behind", None)

    for _ in range(7):
        leader = cluster.leader()
        cluster.lead(next(m for m in cluster.members if m is not leader))
    finding = doctor.finds("the leader changes often", "leader", "", "times in the last hour")
    score.check("the leader changes often: it is said what to look at", "network" in words_of(finding) or "disk" in words_of(finding), finding)


def machines(score):
    """Clocks and disks."""
    if not may_mount():
        return
    faults = Faults()
    disk = scratch_folder("disk")
    code, out, err = run(["mount", "-t", "tmpfs", "-o", "size=200m", "tmpfs", disk])
    assert code == 0, err
    try:
        cluster = Cluster([OURS] * 3, flags=CALM, places={2: os.path.join(disk, "data")})
        doctor = Doctor(score, cluster)
        odd = cluster.members[2]
        doctor.finds("a disk is small", "disk", "m2", "are free on the disk of " + odd.data)
        run(["mount", "-o", "remount,size=2g", disk])
        doctor.is_mended("a disk is small", None)

        odd.stop()
        odd.env, odd.flags = remedies.as_service(faults.env, "etcd"), ["--unsafe-no-fsync=false"]
        faults.set("sync", 600)
        odd.start()
        client = Client(odd.endpoint)
        for number in range(5):
            client.call("KV/Put", key=b"a", value=b"b")
        doctor.finds("a disk is slow", "disk", "m2", "slowest fsyncs take")
        faults.end("sync")

        faults.set("clock", 100)
        doctor.install("timedatectl", 'test "$*" = "set-ntp true" && rm %s/clock' % faults.folder)
        finding = doctor.finds("a clock is wrong", "clock", "m2", "has a clock that is", "s ahead of the other members")
        doctor.follow("a clock is wrong", finding)
        doctor.proves("synchronizeClock", "clock")
        odd.stop()
        odd.env, odd.flags = None, []
        odd.start()
        doctor.is_mended("a disk is slow", None)
        cluster.kill()
    finally:
        run(["umount", "-l", disk])


def write(place, name, made):
    """The files of a certificate."""
    for suffix, text in ((".key", made.key_pem()), (".crt", made.pem)):
        with open(os.path.join(place, name + suffix), "wb") as f:
            f.write(text)


def certificates_end(score):
    """Certificates of a port for clients and of one for peers end soon. The renewed ones are written where the remedies say."""
    place = scratch_folder("pki")
    # They were issued a year ago. Of one that lasts a month, twenty days left would be no news.
    authority = root("/CN=ca", begins=-365, ends=20)
    write(place, "ca", authority)
    write(place, "m0", make("/CN=m0", authority, begins=-365, ends=5))
    file, ca = os.path.join(place, "m0.crt"), os.path.join(place, "ca.crt")
    pair = (file, os.path.join(place, "m0.key"))
    cluster = Cluster([OURS], pair=pair, peer_scheme="https", flags=CALM + ["--peer-cert-file", pair[0], "--peer-key-file", pair[1],
                                                                      "--peer-trusted-ca-file", ca])
    doctor = Doctor(score, cluster)
    finding = doctor.finds("a certificate ends", "certificate", "m0", "the server certificate CN=m0 expires in ", " days, on ")
    doctor.finds("a peer certificate ends", "certificate", "m0", "the peer certificate CN=m0 expires in ")
    doctor.finds("an authority ends", "certificate", "m0", "the peer CA certificate CN=ca expires in ")
    score.check("the remedy names the file", file in words_of(finding), finding)
    write(place, "m0", make("/CN=m0", authority, ends=100))
    score.check("the renewed one is used without a restart", until(lambda: len(doctor.findings("certificate")) == 1), doctor.run()[1])
    write(place, "ca", root("/CN=ca", ends=365))
    cluster.members[0].stop()
    cluster.members[0].start()
    doctor.is_mended("the authority ends", "certificate")


def cut_off(score):
    """A member whose certificate the others refuse has no leader, though clients reach it."""
    place = scratch_folder("pki")
    authority = root("/CN=ca")
    write(place, "ca", authority)
    write(place, "all", make("/CN=all", authority))
    write(place, "odd", make("/CN=odd", authority))

    def pair(name):
        return ["--peer-cert-file", os.path.join(place, name + ".crt"), "--peer-key-file", os.path.join(place, name + ".key")]
    cluster = Cluster([OURS] * 3, peer_scheme="https",
                      flags=CALM + ["--peer-client-cert-auth", "--peer-trusted-ca-file", os.path.join(place, "ca.crt")] + pair("all"))
    doctor = Doctor(score, cluster)
    odd = cluster.members[2]
    odd.stop()
    odd.flags = pair("odd")
    odd.start()
    write(place, "odd", make("/CN=odd", root("/CN=another")))
    for member in cluster.members[:2]:
        member.stop()
        member.start(wait=False)
    finding = doctor.finds("a member is cut off", "leader", "m2", "has no leader", "x509: ")
    score.check("a member is cut off: the addresses to reach are named", all(m.peer_url in words_of(finding) for m in cluster.members[:2]), finding)
    score.check("a member is cut off: the others tell why", "x509: " in finding["text"], finding)
    own = until(lambda: [page for page in [odd.get("/diagnosis/cluster")] if str(json.loads(page)["findings"]).count("connections to it fail") == 2], 60)
    score.check("a member is cut off: it does not take the others for stopped", own and not re.search("start m|start the|bring back", own[0]) and "--force" not in own[0], own)
    odd.stop()
    odd.start(wait=False)
    finding = doctor.finds("a restart with a bad certificate", "reachability", "m2", "is running, but", "x509: ")
    score.check("a restart with a bad certificate: it is to be replaced", "certificate" in words_of(finding), finding)
    write(place, "odd", make("/CN=odd", authority))
    doctor.is_mended("a member is cut off", "leader")


def users(score):
    """With authentication on, a user without the role root learns less, and is told so. Passwords are not printed."""
    cluster = Cluster([OURS], flags=WITH_USERS)
    client = Client(cluster.members[0].endpoint)
    client.call("Auth/UserAdd", name="root", password="secret")
    client.call("Auth/UserGrantRole", user="root", role="root")
    client.call("Auth/UserAdd", name="guest", password="guest")
    client.call("Auth/AuthEnable", message("AuthEnableRequest")())
    doctor = Doctor(score, cluster)
    code, out, err = doctor.run()
    score.check("without a user it says what is missing", code == 1 and "authentication is on: name a user with --user" in err, (code, out, err))
    doctor.flags = ["--user", "guest:guest"]
    code, out, err = doctor.run()
    score.check("another user is told what was not checked", code == 0 and "could not check disks" in out and "healthy" not in out, out)
    doctor.flags = ["--user", "root:secret"]
    code, out, err = doctor.run("-w", "json")
    facts = json.loads(out)["members"][0]["facts"]
    score.check("root learns everything", "heartbeat-interval" in facts["settings"], out)
    client.call("Maintenance/Alarm", message("AlarmRequest")(action=1, memberID=1, alarm=1),
                metadata=(("token", client.call("Auth/Authenticate", name="root", password="secret").token),))
    code, out, err = doctor.run()
    score.check("the password is not printed", "--user=root" in out and "secret" not in out, out)


def users_without_quorum(score):
    """Nobody can sign in, and the member that is left answers no call of a stranger."""
    cluster = Cluster([OURS] * 3, flags=WITH_USERS)
    client = Client(cluster.members[0].endpoint)
    client.call("Auth/UserAdd", name="root", password="secret")
    client.call("Auth/UserGrantRole", user="root", role="root")
    client.call("Auth/AuthEnable", message("AuthEnableRequest")())
    for member in cluster.members[1:]:
        member.kill()
    doctor = Doctor(score, cluster, ["--user", "root:secret", "--command-timeout", "1s"])
    err = doctor.run()[2]
    score.check("root is not told to name a user before the member has noticed", "name a user" not in err, err)
    assert until(lambda: cluster.members[0].metric("etcd_server_has_leader") == 0, 60)
    code, out, err = doctor.run()
    score.check("root learns that the quorum is lost", "no quorum: 1 of 3 members reply" in out and "m1 and m2 do not reply" in out, (out, err))


def certificate_without_quorum(score):
    """The member accepts the certificate for calls, but its diagnosis needs root's password."""
    place = scratch_folder("pki")
    authority = root()
    write(place, "ca", authority)
    write(place, "shared", make("/CN=shared", authority))
    ca, *pair = (os.path.join(place, name) for name in ("ca.crt", "shared.crt", "shared.key"))
    cluster = Cluster([OURS] * 3, pair=pair, flags=[*WITH_USERS, "--client-cert-auth", "--trusted-ca-file", ca])
    survivor = cluster.members[0]
    survivor.call("Auth/UserAdd", name="root", password="secret")
    survivor.call("Auth/UserGrantRole", user="root", role="root")
    survivor.call("Auth/AuthEnable")
    for member in cluster.members[1:]:
        member.kill()
    assert until(lambda: survivor.metric("etcd_server_has_leader") == 0, 60)
    _, out, err = run([OURCTL, "--endpoints", "https://" + survivor.endpoint, "--cacert", ca, "--cert", pair[0], "--key", pair[1],
                       "--user", "root:secret", "doctor", "-w", "json"], timeout=90)
    score.check("root learns the details of the survivor", "heartbeat-interval" in json.loads(out)["members"][0]["facts"]["settings"], (out, err))


def stale_mirror(score):
    """During an outage, a mirror answers with the status and the member list that it has saved."""
    cluster = Cluster([OURS] * 3, flags=CALM)
    port = free_port()
    front = FrontProcess([OURS, "proxy", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", cluster.endpoints, "--mirror", "all",
                          "--stale", "always", "--data-dir", scratch("proxy")], port)
    assert until(lambda: "\netcd_proxy_mirror_following 1" in run(["curl", "-s", front.endpoint + "/metrics"])[1], 60)
    # No metric shows that the answers are saved. They are requested as soon as the mirror follows.
    time.sleep(3)
    for member in cluster.members:
        member.kill()
    client = Client(front.endpoint)
    for method in ("Maintenance/Status", "Cluster/MemberList"):
        assert until(lambda method=method: (outcome := client.attempt(method, timeout=5))[0] == "ok" and outcome[1].header.stale_seconds, 60)
    code, out, err = run([OURCTL, "--endpoints", front.endpoint, "doctor"], timeout=90)
    score.check("no member counts as running", code == 1 and "the members cannot be checked" in out and "--force" not in out, (out, err))
    score.check("the reason says what to do", "Name the members with --endpoints" in err, err)
    out = run([OURCTL, "--endpoints", ",".join(each.endpoint for each in [front, *cluster.members]), "doctor"], timeout=90)[1]
    score.check("nor if the members are named too", "the members cannot be checked" in out, out)


def originals_members(score):
    """Members of Go etcd say less; what they say is used."""
    need(GO, "Debian's etcd-server")
    cluster = Cluster([GO] * 3, flags=CALM)
    doctor = Doctor(score, cluster)
    doctor.wait_settled()
    code, out, err = doctor.run()
    score.check("healthy Go members", code == 0 and out.startswith("healthy: 3 members, leader "), (code, out, err))
    score.check("what they do not tell is named", "not checked: disks, clocks" in out, out)
    cluster.members[0].stop()
    doctor.finds("a Go member is down", "reachability", "m0", "does not reply")
    cluster.members[0].start()
    member = cluster.members[1]
    member.call("Maintenance/Alarm", action=1, memberID=member.member_id, alarm=1)
    doctor.follow("a Go member has an alarm", doctor.finds("a Go member has an alarm", "alarm", "m1", "NOSPACE"))
    doctor.is_mended("a Go member has an alarm", "alarm")


def proxies(score):
    """The proxy lists itself as the only member, and does not forward the members' HTTP endpoints."""
    cluster = Cluster([OURS] * 3, flags=CALM)
    Doctor(score, cluster).wait_settled()
    front = etcd_proxy(cluster.endpoints, "--mirror", "all", "--advertise-self", "--forward-pages=false")
    words = [OURCTL, "--endpoints", front.endpoint, "doctor"]
    code, out, err = run(words)
    score.check("a healthy cluster", code == 0 and out.startswith("healthy: 3 members") and "not checked: " in out, (out, err))
    cluster.members[2].stop()
    score.check("a member is down", until(lambda: "m2 does not reply" in run(words)[1]), run(words))
    code, out, err = run([OURCTL, "--endpoints", proxy(OURS, Server(GO).endpoint).endpoint, "doctor"])
    score.check("Go members behind it", code == 1 and "nothing was checked" in err and out.startswith("problem  the members cannot be checked"), (out, err))


def tokens(score):
    """A member that was started with another --initial-cluster-token."""
    cluster = Cluster([OURS] * 3, flags=CALM)
    odd = cluster.members[2]
    odd.stop()
    odd.data, odd.flags = scratch("data"), ["--initial-cluster-token", "another"]
    odd.start(wait=False)
    Doctor(score, cluster).finds("another token", "reachability", "m2", "--initial-cluster-token")
    score.check("its own log names it with the lost quorum", until(lambda: re.search("Missing: m0 .*--initial-cluster-token", odd.tail(99)), 60))


class Watching:
    """`doctor --watch` into a file."""

    def __init__(self, endpoints, *words):
        self.log = scratch("watch")
        with open(self.log, "w") as out:
            self.process = subprocess.Popen([OURCTL, "--endpoints", endpoints, *words, "doctor", "--watch", "-w", "json"], stdout=out, stderr=out)
        started(self)

    def kill(self):
        self.process.kill()

    def reports(self):
        with open(self.log) as f:
            return [json.loads(line) for line in f if line.endswith("\n")]

    def shows(self, words):
        """The newest report, as soon as one of its findings has these words; with None, as soon as it has none."""
        def fits(report):
            return any(words in finding["text"] for finding in report["findings"]) if words else not report["findings"]
        return until(lambda: next(filter(fits, self.reports()[-1:]), None), 60)


def watching(score):
    """With users, from one endpoint and through a proxy, across the loss of all members."""
    cluster = Cluster([OURS] * 3, flags=WITH_USERS)
    first = cluster.members[0]
    client = Client(first.endpoint)
    client.call("Auth/UserAdd", name="root", password="secret")
    client.call("Auth/UserGrantRole", user="root", role="root")
    client.call("Auth/AuthEnable", message("AuthEnableRequest")())
    code, out, err = run([OURCTL, "--endpoints", first.endpoint, "--user", "root:wrong", "doctor", "--watch"])
    score.check("a wrong password ends it", code == 1 and "authentication failed" in err, (code, out, err))
    direct, behind = (Watching(at.endpoint, "--user", "root:secret") for at in (first, proxy(OURS, cluster.endpoints)))
    score.check("it begins with a report", direct.shows(None) and behind.shows(None), (direct.reports(), behind.reports()))

    def calls(method):
        return sum(value(member.get("/metrics").replace('grpc_server_started_total{grpc_method="%s",' % method, "calls{"), "calls")
                   for member in cluster.members)

    def rounds(count):
        goal = calls("Status") + 3 * count
        assert until(lambda: calls("Status") >= goal, 60)
    # The events of the start reach all members within some seconds.
    until(lambda: len({json.dumps(json.loads(run([OURCTL, "--endpoints", m.endpoint, "--user", "root:secret", "events", "-w", "json"])[1]))
                       for m in cluster.members}) == 1)
    rounds(2)
    before = len(direct.reports()), calls("Authenticate"), calls("HashKV")
    rounds(2)
    score.equal("a round prints nothing, signs nobody in and hashes nothing", (len(direct.reports()), calls("Authenticate"), calls("HashKV")), before)

    first.kill()
    report = direct.shows("one more failure")
    score.check("it outlives its endpoint", report and [bool(m.get("facts")) for m in report["members"]] == [False, True, True], direct.reports()[-1])
    cluster.kill()
    for watch, words in ((direct, "0 of 3 members reply"), (behind, "nothing was checked")):
        report = watch.shows(words)
        score.check("without members the last known stay", report and [(m["name"], m.get("facts")) for m in report["members"]] ==
                    [("m0", None), ("m1", None), ("m2", None)], watch.reports()[-1])
    score.equal("three equal findings are one", [f["member"] for f in direct.reports()[-1]["mergedFindings"]], ["", "m0, m1 and m2"])
    for member in cluster.members:
        member.start(wait=False)
    score.check("it sees them return", direct.shows(None) and behind.shows(None), (direct.reports()[-1], behind.reports()[-1]))


def screen(score):
    """On a terminal."""
    cluster = Cluster([OURS] * 3, flags=CALM)
    ours, theirs = pty.openpty()
    seen = bytearray()

    def resize(rows, columns):
        fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def shows(words):
        def read():
            while select.select([ours], [], [], 0)[0]:
                seen.extend(os.read(ours, 65536))
            return words in seen
        return until(read, 60)
    resize(24, 100)
    process = subprocess.Popen([OURCTL, "--endpoints", cluster.endpoints, "doctor", "--watch"], stdin=theirs, stdout=theirs, stderr=theirs,
                               env={**os.environ, "TERM": "xterm"})
    try:
        score.check("the members and the events are shown", shows(b"healthy: 3 members") and shows(b"follower") and shows(b"event "), seen)
        cluster.kill()
        score.check("an outage is shown", shows(b"m0, m1 and m2 do not reply"), seen)
        resize(6, 60)
        process.send_signal(signal.SIGWINCH)
        score.check("a small screen says that there is more", shows(b"Ctrl-C prints all"), seen)
        drawn = re.findall(rb"\x1b\[(\d+);1H\x1b\[2K([^\x1b]*)", seen[seen.rindex(b"\x1b[1;1H", 0, seen.index(b"Ctrl-C prints all")):])
        score.check("nothing scrolls", b"\n" not in seen and all(int(row) + (len(line) - 1) // 60 <= 6 for row, line in drawn), drawn)
        process.send_signal(signal.SIGINT)
        score.equal("Ctrl-C ends it", process.wait(20), 0)
        score.check("the terminal is restored, and keeps the last report", shows(b"\x1b[?25h\x1b[?1049lproblem  no quorum"), seen[-600:])
    finally:
        process.kill()


def alerts(score):
    """The rules of Prometheus, with made-up figures."""
    if not shutil.which("promtool"):
        return print("SKIPPED: promtool of prometheus is missing")
    code, out, err = run(["promtool", "test", "rules", os.path.join(HERE, "alerts_test.yml")])
    score.check("the alerts name the right members", code == 0, out + err)


Score("doctor").run([watching, screen, alerts, proxies, tokens, members, stores, differing, changes, machines, certificates_end, cut_off, users,
                     users_without_quorum, certificate_without_quorum, stale_mirror, originals_members, services, compacted_deletion, coverage])
