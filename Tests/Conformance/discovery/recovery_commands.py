"""`etcdctl cluster recover`, `restore`, `rejoin` and `set-aside`, and `--force-new-cluster` on a shared command line.

usage: recovery_commands.py [CASE ...]
"""
import concurrent.futures
import json
import pathlib
import re
import shlex
import signal
import time
import urllib.error
import urllib.request

from cryptography import x509

from support import bulk, faults, pki
from support.fleet import ENVIRONMENT, JOIN_WITHOUT_SECRET, KEY, NAME, PATIENCE_SECONDS, Fleet, Host, Load, await_voters, enter
from support.lib import Score, scratch, scratch_folder, until
from support.recoveries import confirm, refuses, value
from support.remedies import proves


def revision(host):
    return json.loads(host.must("get", "key", "-w", "json"))["header"]["revision"]


def await_lost_quorum(host, *flags):
    """Returns what `cluster recover` proposes."""
    assert until(lambda: "nothing was changed" in host.ctl("cluster", "recover", *flags)[1], PATIENCE_SECONDS), host.ctl("cluster", "recover", *flags)
    return host.ctl("cluster", "recover", *flags)[1]


def lost_majority(score):
    a, b, c = hosts = Fleet().form()
    refuses(score, "a cluster with a quorum is not recovered", a, ["cluster", "recover", "m1", "--confirm", KEY], "has a quorum")
    c.must("put", "key", "kept")
    c.kill(signal.SIGTERM)
    a.must("put", "key", "lost")
    seen = revision(a)
    for host in (a, b):
        host.kill()
    c.start()
    command = c.run_printed_command("cluster recover")
    score.equal("the survivor serves when the command returns", value(c), "kept")
    proves(score, "recover", command, lambda: c.status()["voters"] == ["m2"])
    refuses(score, "a watcher of the old timeline is canceled", c, ["watch", "key", "--rev=%d" % (seen + 1)], "compacted")
    c.kill()
    c.start()
    c.await_ready()
    for host in (a, b):
        host.start()
    score.equal("the former majority rejoins", [value(host) for host in await_voters(hosts)], ["kept"] * 3)
    copies = json.loads(c.must("cluster", "set-aside", "list", "-w", "json", KEY))["copies"]
    score.equal("and keeps its data", [(copy["member"], copy["name"]) for copy in copies], [(host.name, host.copies()[0].name) for host in (a, b)])
    score.check("with a warning", all("acknowledged writes" in copy["reason"] for copy in copies), copies)
    for name in ("member", copies[0]["name"] + "/../member", ""):
        refuses(score, "%r is no copy" % name, c, ["cluster", "set-aside", "delete", "m0", name, "--confirm", KEY], "there is no copy")
    refuses(score, "a deletion needs the flag", c, ["cluster", "set-aside", "delete", "m0", copies[0]["name"], KEY], "nothing was changed")
    (a.copies()[0] / "link").symlink_to("../member")
    command = re.search("etcdctl .*set-aside delete m0 .*", c.ctl("doctor")[1])[0]
    a.must(*shlex.split(command)[1:])
    proves(score, "deleteCopy", command, lambda: command not in c.ctl("doctor")[1])
    score.check("only that copy is gone", a.has_data() and not a.copies() and b.copies())


def several_survivors(score):
    hosts = await_voters(Fleet("--cluster-size", "4").add("m0", "m1", "m2", "m3"))
    lagging, best, empty, gone = hosts
    lagging.kill(signal.SIGTERM)
    best.must("put", "key", "latest")
    for host in (best, gone):
        host.kill()
    empty.wipe()
    slow_turns = pathlib.Path(scratch("slow-turns"))
    best.command[:0] = ["env", "LD_PRELOAD=" + faults.library("slow_turns"), "SLOW_TURNS=%s" % slow_turns]
    for host in hosts[:3]:
        host.start()
    assert until(lambda: empty.ctl("cluster", "recover", KEY)[1].count("voter") == 2, PATIENCE_SECONDS)
    await_lost_quorum(empty, KEY)
    text = refuses(score, "the most recent log is proposed", empty, ["cluster", "recover", KEY], "cluster recover m1")
    refuses(score, "another choice gets a warning", empty, ["cluster", "recover", "m0", KEY], "m1 has a more recent log")
    refuses(score, "an empty process is no survivor", empty, ["cluster", "recover", "m2", "--confirm", KEY], "m2 has no keys")
    refuses(score, "a survivor does not give up its data", empty, ["cluster", "rejoin", "m1", "--confirm", KEY], "only good copy")
    # This puts a tick of the member between the order and its stop.
    slow_turns.touch()
    confirm(empty, text)
    score.equal("the running survivor rejoins", [value(host) for host in await_voters(hosts[:3])], ["latest"] * 3)
    for host in (lagging, best):
        host.kill()
    confirm(empty, await_lost_quorum(empty, KEY, "--force"))
    gone.start()
    score.equal("so does a member that has missed two recoveries", value(await_voters([empty, gone])[1]), "latest")


def at_once(words, *hosts):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(lambda host: host.ctl("cluster", *words, host.name, "--confirm", KEY), hosts))


def two_at_once(score):
    a, b, *lost = await_voters(Fleet("--cluster-size", "4").add("m0", "m1", "m2", "m3"))
    for host in lost:
        host.kill()
    for host in (a, b):
        await_lost_quorum(host, KEY, "--force")
    results = at_once(["recover", "--force"], a, b)
    score.check("at most one of two recoveries succeeds", any(code for code, _ in results), results)
    if all(code for code, _ in results):
        a.must("cluster", "recover", "m0", "--force", "--confirm", KEY)
    score.equal("the other survivor joins it", sum(len(host.copies()) for host in await_voters([a, b])), 1)


def rejoins_at_once(score):
    fleet = Fleet()
    a, b, c = hosts = fleet.form()
    results = at_once(["rejoin"], b, c)
    score.check("at most one of two members rejoins", any(code for code, _ in results), results)
    await_voters(hosts)
    standby, = fleet.add("m3")
    standby.await_text("is a standby")
    standby.must("cluster", "rejoin", "m0", "m3", "--force", "--confirm", KEY)
    a.await_text("does not rejoin yet")
    score.check("one of several members does not return to the cluster at once", not a.has_data())


def abandoned(score):
    a, b, c = hosts = Fleet().form()
    for host in (b, c):
        host.kill()
    confirm(a, await_lost_quorum(a, KEY, "--force"))
    a.kill(signal.SIGTERM)
    for host in (b, c):
        host.start()
    b.await_ready()
    b.must("put", "key", "continued")
    a.start()
    a.run_printed_command("cluster rejoin m0")
    score.equal("a recovered member that returns does not replace a running cluster", {value(host) for host in await_voters(hosts)}, {"continued"})


def damaged_survivor(score):
    a, b = hosts = await_voters(Fleet("--cluster-size", "2").add("m0", "m1"))
    a.must("put", "damaged", "MARK" * 4)
    a.must("put", "key", "intact")
    a.kill(signal.SIGTERM)
    b.wipe()
    store = a.volume / "member/snap/db"
    store.write_bytes(store.read_bytes().replace(b"MARK" * 4, b"DARK" * 4))
    for host in hosts:
        host.start()
    assert until(lambda: a.ctl("get", "damaged", "--consistency=s", "--command-timeout=1s") and "not repaired" in str(a.status()), PATIENCE_SECONDS)
    refuses(score, "the recovery reports the damage", a, ["cluster", "recover", "m0", "--confirm", KEY], "values are damaged")
    assert until(lambda: "failed to be sent" in pathlib.Path(a.log).read_text(), PATIENCE_SECONDS)
    score.equal("the member keeps serving beside an empty learner", value(a), "intact")
    assert until(lambda: "CORRUPT" in a.must("alarm", "list"), PATIENCE_SECONDS)
    a.must("alarm", "disarm")
    a.must("del", "damaged")
    a.must("compact", str(revision(a)), "--physical")
    score.equal("which joins once the damage is gone", value(await_voters(hosts)[1]), "intact")


def credentials(score):
    host, = await_voters(Fleet("--cluster-size", "1", "--listen-metrics-urls", "http://0.0.0.0:2381").add("m0"))
    rejoin, wrong = ["cluster", "rejoin", "m0", "--force", "--confirm"], pathlib.Path(scratch("secret"))
    wrong.write_text("x" * 32)
    for words in (["user", "add", "root:secret"], ["role", "add", "root"], ["user", "grant-role", "root", "root"], ["user", "add", "app:secret"]):
        host.must(*words)
    for state in ("off", "on"):
        for flags in ([], ["--user=root:wrong"], ["--user=app:secret"]):
            refuses(score, "%s is refused while authentication is %s" % (flags, state), host, rejoin + flags, "Give --join-secret-file")
        for port, reason in (("open", "Give --join-secret-file"), ("close", "closed to callers without the join secret")):
            host.must("cluster", "peer-port", port, KEY)
            refuses(score, "so is a caller at the peer port after `peer-port %s`" % port, host, [*rejoin, "--endpoints=127.0.0.1:2380"], reason)
        for flags in ([KEY], ["--user=root:secret"], [KEY, "--endpoints=127.0.0.1:2380"]):
            refuses(score, "%s is accepted while authentication is %s" % (flags, state), host, rejoin[:-1] + flags, "nothing was changed")
        host.ctl("auth", "enable")
    refuses(score, "another secret is refused", host, [*rejoin, "--join-secret-file=%s" % wrong], "give the join secret of that cluster")
    refuses(score, "the only voter does not rejoin unforced", host, ["cluster", "rejoin", "m0", "--confirm", KEY], "add --force")
    for kind in ("http", "readonly", "shared"):
        proxy = Host(kind, ["etcd", *Load.PROXIES[kind], "--join", NAME])
        proxy.start()
        assert until(lambda: proxy.get("/version")[0] == 200, PATIENCE_SECONDS)
        refuses(score, "the %s proxy does not forward it" % kind, proxy, [*rejoin, KEY], "etcdproxy: recovery commands")
    try:
        status = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            urllib.request.Request("http://%s/cluster/recovery" % host.endpoint, headers={"X-Forwarded-For": "10.77.0.9"}), timeout=30).status
    except urllib.error.HTTPError as error:
        status = error.code
    score.equal("a member refuses what another proxy has forwarded", status, 403)
    score.check("nothing has changed so far", not host.copies())
    host.must(*rejoin, "--user=root:secret")
    score.check("root sets the data aside", host.copies() and not host.has_data())
    score.equal("the metrics port of a waiting process takes no orders", host.get("/cluster/recovery", 2381)[0], 404)
    host.must("cluster", "restore", "--set-aside", host.copies()[0].name, "--confirm", KEY)
    score.check("the copy can be restored", "app" in host.must("user", "list", "--user=root:secret"))


def peer_certificate(score):
    authority, ca, pair = pki.root(), pathlib.Path(scratch("ca")), pathlib.Path(scratch("pair"))
    made = pki.make("/CN=peer", authority, names=[x509.DNSName(NAME)])
    ca.write_bytes(authority.pem)
    pair.write_bytes(made.pem + made.key_pem())
    a, b = await_voters(Fleet("--peer-cert-file", str(pair), "--peer-key-file", str(pair), "--peer-trusted-ca-file", str(ca), "--peer-client-cert-auth",
                              "--cluster-size", "2", command=JOIN_WITHOUT_SECRET).add("m0", "m1"))
    a.must("put", "key", "value")
    client, other = pki.make("/CN=client", authority, names=[]), pathlib.Path(scratch("client"))
    other.write_bytes(client.pem + client.key_pem())
    flags = ["--endpoints=https://%s:2380" % a.address, "--cacert=%s" % ca, "--join-name=" + NAME, "--cert=%s" % other, "--key=%s" % other]
    refuses(score, "a client certificate of the same CA gives no orders", a, ["cluster", "rejoin", "m0", "--force", "--confirm", *flags], "lists no address")
    b.wipe()
    b.start()
    b.await_text("m0")
    refuses(score, "without a secret, no signature is valid", b, ["cluster", "recover", "m0", "--confirm", KEY], "cannot check users")
    printed = until(lambda: re.search("run `(etcdctl [^`]*cluster recover[^`]*)`", str(b.status())), PATIENCE_SECONDS)
    ENVIRONMENT.update(ETCDCTL_CACERT=str(ca), ETCDCTL_ENDPOINTS="http://127.0.0.1:2379")
    b.follow(printed[1])
    del ENVIRONMENT["ETCDCTL_CACERT"], ENVIRONMENT["ETCDCTL_ENDPOINTS"]
    score.equal("the peer certificate is enough", value(await_voters([a, b])[1]), "value")


def backups(score):
    folder = scratch_folder("backups")
    a, b = hosts = await_voters(Fleet("--cluster-size", "2", "--backup-dir", folder).add("m0", "m1"))
    for text in ("first", "second"):
        a.must("put", "key", text)
    assert until(lambda: a.ctl("snapshot", "restore", "--from", folder, "--revision", "3", "--data-dir", scratch("trial"))[0] == 0, PATIENCE_SECONDS)
    a.wipe()
    a.start()
    assert until((a.volume / "member/join").exists, PATIENCE_SECONDS)
    b.wipe()
    b.start()
    # The command refuses if it cannot reach m1, because it could not stop it.
    b.await_text("holds backups")
    command = a.run_printed_command("cluster restore")
    proves(score, "restoreCluster", command, lambda: value(await_voters(hosts)[1]) == "second")
    seen = revision(a)
    refuses(score, "a running cluster is not restored", a, ["cluster", "restore", "--confirm", KEY], "there is data on m0 and m1")
    a.must("cluster", "rejoin", "m0", "m1", "--force", "--confirm", KEY)
    # m1 finds m0 empty only when it polls again.
    assert until(lambda: "--replace-history=none" in b.ctl("cluster", "restore", KEY)[1], PATIENCE_SECONDS), b.status()
    refuses(score, "a failed restore gives its reason", b, ["cluster", "restore", "--at=2001-01-01T00:00:00Z", "--confirm", KEY], "has failed")
    text = confirm(b, refuses(score, "a restore needs the flag", b, ["cluster", "restore", "--revision=2", KEY], "nothing was changed"))
    score.check("it names the restored state", "that of revision 2" in text, text)
    score.equal("an earlier revision is restored", value(await_voters(hosts)[0]), "first")
    score.check("and no revision is used twice", revision(a) > seen)


def point_in_time(score):
    folder = scratch_folder("backups")
    host, = await_voters(Fleet("--cluster-size", "1", "--backup-dir", folder).add("m0"))
    assert until(lambda: host.ctl("snapshot", "restore", "--from", folder, "--data-dir", scratch("trial"))[0] == 0, PATIENCE_SECONDS)
    host.must("put", "key", "before")
    # The chosen time must lie clearly between the two writes.
    time.sleep(2)
    moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    time.sleep(1)
    host.must("put", "key", "after")
    assert until(lambda: host.ctl("snapshot", "restore", "--from", folder, "--revision", "3", "--data-dir", scratch("trial"))[0] == 0, PATIENCE_SECONDS)
    host.must("cluster", "rejoin", "m0", "--force", "--confirm", KEY)
    host.must("cluster", "restore", "--at", moment, "--confirm", KEY)
    score.equal("the state at that time is restored", value(host), "before")


def snapshot(score):
    a, b = hosts = await_voters(Fleet("--cluster-size", "2", "--max-txn-ops", "1000").add("m0", "m1"))
    file, damaged = pathlib.Path(scratch("snapshot")), pathlib.Path(scratch("damaged"))
    bulk.put_keys(a, range(3000), b"v" * 1000)
    a.must("put", "key", "saved")
    a.must("snapshot", "save", str(file))
    damaged.write_bytes(file.read_bytes()[:100_000])
    a.must("cluster", "rejoin", "m0", "m1", "--force", "--confirm", KEY)
    for words, reason in (([], "without --backup-dir"), (["/dev/null"], "is empty"), ([str(damaged)], "cannot be restored"),
                          ([str(damaged), "--skip-hash-check"], "has failed"), ([str(file), "--revision=2"], "applies only")):
        refuses(score, "a restore from %s is refused" % words, a, ["cluster", "restore", *words, "--confirm", KEY], reason)
    score.equal("no temporary file is left", list(a.volume.glob("*.part")), [])
    b.kill()
    for name in ("upload.part", "member.part"):
        (b.volume / name).mkdir()
    b.start()
    b.await_text("restore")
    a.must("cluster", "restore", str(file), "--confirm", KEY)
    score.equal("a member whose own restore was interrupted joins the restored one", value(await_voters(hosts)[1]), "saved")
    score.check("the revision is bumped", revision(b) > 10 ** 9)


def standby_learner(score):
    hosts = Fleet("--max-learners", "2", "--join-replace-after", "4s").form()
    learner = Host("far", [])
    for words in (["user", "add", "root:secret"], ["role", "add", "root"], ["user", "grant-role", "root", "root"], ["put", "key", "value"]):
        hosts[0].must(*words)
    assert until(lambda: hosts[0].ctl("member", "add", "far", "--learner", "--peer-urls", "http://%s:2380" % learner.address)[0] == 0, PATIENCE_SECONDS)
    learner.command = [*learner.static_command(), KEY, "--max-learners", "2", "--initial-cluster-state", "existing", "--initial-cluster",
                       ",".join("%s=http://%s:2380" % (host, host.address) for host in [*hosts, learner])]
    learner.start()
    assert until(lambda: learner.ctl("get", "key", "--consistency=s")[1] == "key\nvalue\n", PATIENCE_SECONDS)
    refuses(score, "a learner does not leave a quorum", learner, ["cluster", "recover", "far", "--confirm", "--user=root:secret"], "has a quorum")
    assert until(lambda: all('"unmanaged":["' in (host.volume / "member/join").read_text() for host in hosts), PATIENCE_SECONDS)
    learner.kill()
    hosts[2].wipe()
    hosts[2].start()
    score.equal("a voter is replaced, and the unreachable standby stays", await_voters(hosts)[0].status()["learners"], ["far"])
    learner.start()
    hosts[0].must("put", "key", "latest")
    assert until(lambda: learner.ctl("get", "key", "--consistency=s")[1] == "key\nlatest\n", PATIENCE_SECONDS)
    for host in hosts:
        host.kill()
    recover = ["cluster", "recover", "far", "--confirm", "--user=root:secret"]
    refuses(score, "a member without --join cannot stop the others", learner, recover, "yourself and add --force")
    learner.must(*recover, "--force")
    learner.must("put", "other", "written")
    score.equal("the standby takes over", value(learner), "latest")


def forced_everywhere(score):
    hosts = Fleet().form()
    hosts[2].kill(signal.SIGTERM)
    hosts[2].start("--force-new-cluster")
    await_voters(hosts)
    hosts[2].kill(signal.SIGTERM)
    hosts[2].start()
    await_voters(hosts)[0].must("put", "key", "value")
    for host in hosts:
        host.kill()
    for host in hosts:
        host.start("--force-new-cluster")
    assert until(lambda: sorted("leads another" in str(host.status()) for host in hosts) == [False, True, True], PATIENCE_SECONDS)
    winner, *others = sorted(hosts, key=lambda host: "leads another" in str(host.status()))
    score.equal("one member obeys the flag", await_voters([winner])[0].status()["learners"], [])
    for host in hosts:
        host.kill()
    for host in others:
        host.start()
    for host in others:
        host.await_text("has ignored --force-new-cluster")
    winner.start()
    for host in others:
        host.await_text("leads another")
        proves(score, "rejoin", host.run_printed_command("cluster rejoin"), lambda: host.get("/readyz")[0] == 200)
    score.equal("the others form no cluster without it, and join it", {value(host) for host in await_voters(hosts)}, {"value"})


def one_of_two_volumes(score):
    a, _, _ = hosts = Fleet("--data-dir", "/var/lib/etcd/data", "--wal-dir", "/var/lib/etcd/wal").form()
    a.must("put", "key", "value")
    a.kill(signal.SIGTERM)
    (a.volume / "data").rename(a.volume / "unmounted")
    a.start()
    a.run_printed_command("cluster rejoin")
    score.equal("a member that cannot start takes the command", value(await_voters(hosts)[0]), "value")
    score.check("and keeps its WAL", list(a.volume.glob("wal/removed.*/*.wal")))


if __name__ == "__main__":
    enter()
    Score("recovery_commands").run([lost_majority, several_survivors, two_at_once, rejoins_at_once, abandoned, damaged_survivor,
                                    credentials, peer_certificate, backups, point_in_time, snapshot, standby_learner, forced_everywhere, one_of_two_volumes])
