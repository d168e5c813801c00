"""Clusters whose members all have the same `--join` command line: bootstrap, lost volumes and machines, new addresses, resizing.

usage: join.py [CASE ...]
"""
import json
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import time

from cryptography import x509

from support import bulk, machines, pki, zones
from support.fleet import JOIN_WITHOUT_SECRET, KEY, NAME, PATIENCE_SECONDS, PLAIN_CLIENTS, SECRET, Fleet, Host, Load, await_voters, enter
from support.lib import GO, Score, run, scratch, until
from support.remedies import proves

QUICK = ["--join-replace-after", "4s"]


def members(host):
    return {member.get("name"): member for member in json.loads(host.must("member", "list", "-w", "json"))["members"]}


def timed(score, what, began, limit):
    seconds = time.monotonic() - began
    print("   %s in %.1f s" % (what, seconds))
    score.budget("%s within %d s" % (what, limit), seconds <= limit, seconds)


def bootstrap(score):
    fleet = Fleet()
    a, b, c = fleet.add("m0", "m1", "m2", starts=False)
    fleet.publish([])
    a.start()
    a.await_text("cannot be resolved")
    fleet.publish([a])
    b.start()
    a.await_text("2 of 3 members have started")
    score.equal("a waiting member is live, but neither ready nor healthy", [a.get(path)[0] for path in ("/livez", "/readyz", "/health")], [200, 503, 503])
    score.equal("it closes other connections", a.get("/version")[0], 0)
    code, text = a.ctl("cluster", "status")
    score.check("cluster status fails with the reason", code == 1 and "2 of 3" in text, text)
    c.start()
    began = time.monotonic()
    await_voters([a, b, c])
    timed(score, "three members formed a cluster", began, 3)
    score.equal("the URLs come from the host", members(a)["m2"]["clientURLs"], ["http://" + c.endpoint])
    score.check("the bootstrap is an event", until(lambda: "bootstrapped the cluster of m0, m1 and m2" in b.must("events")))


def silent_address(score):
    fleet = Fleet()
    *hosts, silent = fleet.add(*("m%d" % number for number in range(7)), starts=False)
    for host in hosts:
        host.start()
    for host in hosts:
        host.await_text(silent.address + ":2380 does not reply")
    silent.start("--initial-cluster-token", "other")
    hosts[0].await_text("--initial-cluster-token differs")
    score.check("neither silence nor a stranger is consent", not any(host.has_data() for host in hosts))
    silent.kill()
    silent.start()
    await_voters(hosts[:3])
    for host in hosts[3:]:
        host.await_text("is a standby")
    for host in fleet.hosts:
        host.kill()
    score.equal("a standby without its flags bootstraps nothing", run(hosts[3].inside(["etcd"]))[0], 1)
    fleet.publish(hosts[3:])
    for host in hosts[3:]:
        host.start()
    hosts[3].await_text("has seen the cluster")
    score.check("standbys that have lost their cluster bootstrap no other", not any(host.has_data() for host in hosts[3:]))
    command = hosts[4].run_printed_command()
    await_voters(hosts[3:])
    proves(score, "forceInitialization", command, lambda: command not in str(hosts[4].status()))


def lost_volume(score, keys=1000):
    hosts = Fleet("--max-txn-ops", "1000").form()
    load = Load()
    bulk.put_keys(hosts[0], range(keys), b"v" * 256)
    old = members(hosts[1])["m0"]["ID"]
    hosts[0].wipe()
    hosts[0].start()
    began = time.monotonic()
    await_voters(hosts)
    timed(score, "a member with a lost volume and %d keys voted again" % keys, began, 15)
    score.check("it has a new ID", members(hosts[1])["m0"]["ID"] != old)
    score.check("the event gives the reason", until(lambda: "returned with a new data directory" in hosts[1].must("events")))
    load.check(score, hosts)


def large_volume(score):
    lost_volume(score, 100_000)


def addresses(score):
    fleet = Fleet()
    hosts, load = fleet.form(), Load()
    ids = {name: member["ID"] for name, member in members(hosts[0]).items()}

    def move(moved, is_swap=False):
        for host, number in [(host, moved[place - 1].number) for place, host in enumerate(moved)]:
            host.kill(signal.SIGTERM)
            host.number = number
            if not is_swap:
                host.new_address()
        fleet.publish()
        for host in moved:
            host.start()
        await_voters(hosts)
        expected = {(ids[host.name], "http://%s:2380" % host.address) for host in hosts}
        score.check("%s keep their IDs at the new addresses" % moved,
                    until(lambda: {(member["ID"], *member["peerURLs"]) for member in members(hosts[0]).values()} == expected))
        load.await_progress()
    for host in hosts:
        move([host])
    move(hosts)
    move(hosts, is_swap=True)
    load.check(score, hosts)


def resize(score):
    fleet = Fleet("--discovery-fallback", "proxy")
    hosts, load = fleet.form(), Load()
    extra = fleet.add("m9", "m10")
    score.check("a standby serves as a proxy", until(lambda: extra[0].get("/version")[0] == 200) and not extra[0].has_data())
    hosts[1].must("cluster", "resize", "5")
    await_voters(hosts + extra)
    for host in hosts + extra:
        host.kill()
    for host in hosts + extra:
        host.start()
    await_voters(hosts + extra)
    score.equal("the size outlasts a restart with the old flag", hosts[2].status()["size"], 5)
    successor = "%x" % members(hosts[0])["m10"]["ID"]
    hosts[0].must("--endpoints", ",".join(host.endpoint for host in fleet.hosts), "move-leader", successor)
    hosts[2].must("cluster", "resize", "3")
    await_voters(hosts)
    score.check("the removed members keep their data", until(lambda: all(len(host.copies()) == 1 for host in extra)))
    for host in [*extra, hosts[0]]:
        host.kill()
    load.check(score, hosts[1:])


def replacement(score, rounds=1):
    fleet = Fleet(*QUICK)
    fleet.form()
    load = Load()
    for number in range(3, 3 + 3 * rounds):
        fleet.destroy(fleet.hosts[0])
        fleet.add("m%d" % number)
        await_voters(fleet.hosts)
        load.await_progress()
    load.check(score, fleet.hosts)


def ten_generations(score):
    replacement(score, 10)


def returning(score):
    fleet = Fleet()
    a, b, c = fleet.form()
    a.must("put", "key", "value")
    c.kill(signal.SIGTERM)
    spare, = fleet.add("m3")
    a.await_text("will be replaced in")
    score.equal("a new name waits as a learner", (a.status()["voters"], a.status()["learners"]), (["m0", "m1", "m2"], ["m3"]))
    score.check("the doctor shows the plan", "will be replaced in" in a.ctl("doctor")[1])
    a.must("member", "remove", "%x" % members(a)["m2"]["ID"])
    await_voters([a, b, spare])
    b.kill()
    spare.kill()
    a.await_text("there is no leader")
    c.start()
    c.await_text("this member was removed")
    score.check("without a quorum, the removed member leaves its data in place", c.has_data() and not c.copies())
    b.start()
    spare.start()
    c.await_text("is a standby")
    c.must("snapshot", "restore", str(c.copies()[0] / "member/snap/db"), "--salvage", "--data-dir", scratch("recovered"))
    a.must("cluster", "resize", "4")
    await_voters([a, b, c, spare])
    score.check("the doctor lists the copy", "keeps data that it has set aside" in a.ctl("doctor")[1])
    shutil.rmtree(c.copies()[0])
    score.check("until it is deleted", until(lambda: "keeps data that it has set aside" not in a.ctl("doctor")[1], PATIENCE_SECONDS))


def clone(score):
    fleet = Fleet()
    hosts, load = fleet.form(), Load()
    twin, = fleet.add("twin", starts=False)
    hosts[1].kill(signal.SIGTERM)
    subprocess.run(["cp", "-a", "--sparse=always", hosts[1].volume / "member", twin.volume], check=True)
    hosts[1].start()
    await_voters(hosts)
    twin.start()
    twin.await_text("is a standby")
    score.check("the clone has set its copy aside, and the original has not", twin.copies() and not hosts[1].copies())
    twin.kill()
    twin.start("--name", "m1")
    twin.await_text("runs under the same name")
    load.check(score, await_voters(hosts))


def split_by_clone(score):
    fleet = Fleet()
    a, b, original = fleet.form()
    a.must("--endpoints", ",".join(host.endpoint for host in fleet.hosts), "move-leader", "%x" % members(a)["m0"]["ID"])
    twin, = fleet.add("twin", starts=False)
    original.kill(signal.SIGTERM)
    subprocess.run(["cp", "-a", "--sparse=always", original.volume / "member", twin.volume], check=True)
    original.start()
    await_voters([a, b, original])

    def connect(bridge):
        for host in (b, twin):
            machines.command(["ip", "link", "set", "h%d" % host.number, "master", bridge])
    machines.command(["ip", "link", "add", "island", "up", "type", "bridge"])
    connect("island")
    twin.start("--name", "m2")
    assert until(lambda: b.ctl("put", "side", "clone")[0] == 0, PATIENCE_SECONDS)
    for number in range(5):
        a.must("put", "key%d" % number, "original")
    connect("switch")
    for host in (a, b, original, twin):
        host.await_text("the cluster has split")
    text = a.ctl("doctor")[1]
    score.check("the doctor names a clone as a cause, and no manual membership change", "clone" in text and "member add" not in text, text)
    score.check("and does not pick the data to discard", not re.search(r"(?m)^ +set the data of \w+ aside", text), text)
    score.check("nor advises steps that leave one side without a quorum", "that have the other data" not in text, text)
    original.kill(signal.SIGTERM)
    original.start()
    original.await_text("has committed writes that the cluster of")
    score.check("the original keeps its data in place", original.has_data() and not original.copies())
    twin.wipe()
    original.must("cluster", "rejoin", "m0", "m1", "--force", "--confirm", "--join-secret-file", SECRET)
    original.must("cluster", "recover", "m2", "--confirm", "--join-secret-file", SECRET)
    await_voters([a, b, original])
    score.equal("the printed steps bring back its writes", b.must("get", "key4"), "key4\noriginal\n")


def lost_majority(score):
    a, b, c = Fleet(*QUICK).form()
    c.must("put", "key", "value")
    c.kill(signal.SIGTERM)
    for host in (a, b):
        host.wipe()
    for host in (a, b, c):
        host.start()
    for host in (a, b, c):
        host.await_text("cluster recover m2")
    score.equal("the survivor is live but not ready", [c.get("/livez")[0], c.get("/readyz")[0]], [200, 503])
    code, text = a.ctl("cluster", "init", "--force", "--command-timeout=3s", "--join-secret-file", SECRET)
    score.check("not even a forced init bootstraps beside it", code == 1 and "waiting: " in text and not a.has_data(), text)
    c.kill()
    c.start("--force-new-cluster")
    await_voters([a, b, c])
    score.equal("after a forced start, the others join", a.must("get", "key"), "key\nvalue\n")
    copy = re.search(r"before-bump\.\d+\.db", a.must("cluster", "set-aside", "list", KEY))[0]
    plan = c.ctl("cluster", "restore", "--set-aside", copy, KEY)[1]
    score.check("the snapshot from before its bump can be restored", "--confirm" in plan.splitlines()[-1], plan)
    a.must("cluster", "set-aside", "delete", c.name, copy, "--confirm", KEY)
    score.check("and deleted", copy not in a.must("cluster", "set-aside", "list", KEY))


def all_volumes(score):
    backups = scratch("backups")
    hosts = Fleet("--join-bootstrap", "manual", "--backup-dir", backups).add("m0", "m1", "m2")
    hosts[0].await_text("does not exist: mount or create it")
    pathlib.Path(backups).mkdir()
    hosts[0].await_text("cluster init --join-secret-file=")
    command = hosts[2].run_printed_command()
    await_voters(hosts)
    proves(score, "initialize", command, lambda: command not in str(hosts[2].status()))
    score.check("a second init changes nothing", "already" in hosts[1].must("cluster", "init"))
    hosts[0].must("put", "key", "value")
    assert until(lambda: hosts[0].ctl("snapshot", "restore", "--from", backups, "--revision", "2", "--data-dir", scratch("trial"))[0] == 0, PATIENCE_SECONDS)
    for host in hosts:
        host.wipe()
    for host in hosts:
        host.start()
    hosts[0].await_text("holds backups of an earlier cluster")
    code, text = hosts[0].ctl("cluster", "init", "--force", "--command-timeout=3s", "--join-secret-file", SECRET)
    score.check("backups prevent a bootstrap", code == 1 and not hosts[0].has_data(), text)
    command = re.search("`(etcdctl snapshot .*?)`", text)[1]
    hosts[0].must(*shlex.split(command)[1:])
    await_voters(hosts)
    proves(score, "restoreFromBackups", command, lambda: "holds backups" not in str(hosts[0].status()))
    score.equal("the printed command restores the cluster", hosts[2].must("get", "key"), "key\nvalue\n")


def restores(score):
    a, b, c = Fleet().form()
    snapshot = scratch("snapshot")
    a.must("put", "key", "saved")
    a.must("snapshot", "save", snapshot)
    a.must("put", "key", "later")

    def restore(*hosts):
        for host in hosts:
            host.wipe()
            host.must("snapshot", "restore", snapshot, "--data-dir", "/var/lib/etcd")
        for host in hosts:
            host.start()
    restore(a)
    a.await_text("would form a second cluster")
    score.check("the doctor says why a restored member waits", "would form a second cluster" in a.ctl("doctor")[1])
    for host in (a, b, c):
        host.kill()
    obstacle = a.volume / "member/snap/history.part"
    obstacle.mkdir()
    a.start()
    a.await_text("has not saved the identity")
    score.check("the doctor says why a restored member adds nobody", "has not saved the identity" in a.ctl("doctor")[1])
    obstacle.rmdir()
    await_voters([a])
    for host in (b, c):
        host.start()
    for host in (b, c):
        host.await_text("leads another cluster or history")
    score.check("the former majority waits beside a restored member", all("waiting" in host.status() for host in (b, c)))
    a.kill()
    for host in (b, c):
        host.await_text("If that cluster is gone for good, restart this member")
    for host in (b, c):
        host.kill()
        host.start()
    assert until(lambda: b.get("/readyz")[0] == 200, PATIENCE_SECONDS)
    score.equal("and has kept its data", b.must("get", "key"), "key\nlater\n")
    for host in (b, c):
        host.kill()
    restore(a, b)
    assert until(lambda: all("voters" in (state := host.status()) or "second cluster" in str(state) for host in (a, b)), PATIENCE_SECONDS)
    score.check("at most one of two restored members starts", not all("voters" in host.status() for host in (a, b)))
    b.wipe()
    a.kill()
    for host in (a, b):
        host.start()
    await_voters([a, b])
    c.start()
    c.await_text("leads another cluster or history")
    score.check("a former member keeps its data, and advises no forced start", c.has_data() and "--force-new-cluster" not in str(c.status()))
    c.kill()
    c.start("--force-new-cluster")
    c.run_printed_command("cluster rejoin")
    await_voters([a, b, c])
    score.equal("the others join the restored member", c.must("get", "key"), "key\nsaved\n")


def adoption(score):
    fleet = Fleet("--cluster-size", "1")
    hosts = fleet.add("m0", "m1", "m2", starts=False)
    initial = ",".join("%s=http://%s:2380" % (host, host.address) for host in hosts)
    for host, program in zip(hosts, ["etcd", "etcd", GO]):
        host.command = [program, "--name", host.name, "--initial-cluster", initial, "--listen-peer-urls", "http://0.0.0.0:2380",
                        "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", "http://" + host.endpoint]
        host.start()
    load = Load()
    spare, = fleet.add("m3")
    spare.await_text("it runs without --join")
    for host in hosts:
        if host is not hosts[0]:
            hosts[0].await_text("automatic membership is paused")
        host.kill(signal.SIGTERM)
        host.command = fleet.command
        host.start()
        assert until(lambda: host.get("/readyz")[0] == 200, PATIENCE_SECONDS)
    spare.await_text("is a standby, because the cluster size is 3")
    load.check(score, await_voters(hosts))


def leaving(score):
    hosts = Fleet().form()
    before, load = members(hosts[0]), Load()
    for host in hosts:
        host.kill(signal.SIGTERM)
        host.command = [*host.static_command(), KEY]
        host.start()
        assert until(lambda: host.get("/readyz")[0] == 200, PATIENCE_SECONDS)
    score.equal("restarts without --join keep the members", members(hosts[0]), before)
    score.equal("no member keeps the cluster size", [host for host in hosts if (host.volume / "member/join").exists()], [])
    load.check(score, hosts)


def with_witness(score):
    a, b = await_voters(Fleet("--cluster-size", "2").add("m0", "m1"))
    witness = Host("w", [])
    # A cluster refuses a new voter until its members have been connected for five seconds.
    assert until(lambda: a.ctl("member", "add", "w", "--witness", "--peer-urls", "http://%s:2380" % witness.address)[0] == 0, PATIENCE_SECONDS)
    witness.command = [*witness.static_command(), KEY]
    witness.start("--witness", "--initial-cluster-state", "existing", "--initial-cluster",
                  ",".join("%s=http://%s:2380" % (host, host.address) for host in (a, b, witness)))
    assert until(lambda: a.status().get("witnesses") == ["w"], PATIENCE_SECONDS), a.status()
    code, text = a.ctl("cluster", "resize", "1")
    score.check("a single voter beside a witness is refused", code == 1 and "would depend on the witness w" in text, text)
    score.equal("and the size is unchanged", a.status()["size"], 2)


def certificates(score):
    authority, ca, pair = pki.root(), pathlib.Path(scratch("ca")), pathlib.Path(scratch("pair"))
    made = pki.make("/CN=peer", authority, names=[x509.DNSName(NAME)])
    ca.write_bytes(authority.pem)
    pair.write_bytes(made.pem + made.key_pem())
    hosts = Fleet("--peer-cert-file", str(pair), "--peer-key-file", str(pair), "--peer-trusted-ca-file", str(ca), "--peer-client-cert-auth",
                  command=JOIN_WITHOUT_SECRET).form()
    hosts[0].must("user", "add", "root:secret")
    hosts[0].must("auth", "enable")
    code, text = hosts[0].ctl("cluster", "resize", "1")
    score.check("a resize needs root", code == 1 and "--user root" in text, text)
    score.check("root may resize", "Size: 5" in hosts[0].must("--user", "root:secret", "cluster", "resize", "5"))
    hosts[1].wipe()
    hosts[1].start()
    score.check("a member rejoins by its certificate", until(lambda: hosts[1].get("/readyz")[0] == 200, PATIENCE_SECONDS), hosts[1].status())


def opened_connections(host):
    names, values = (line.split() for line in pathlib.Path("/proc/%d/net/snmp" % host.process.pid).read_text().splitlines() if line.startswith("Tcp:"))
    return int(values[names.index("ActiveOpens")])


def idle_connections(score):
    """With TLS, each new connection costs both sides a handshake."""
    hosts = Fleet().form()
    for kind, flags in Load.PROXIES.items():
        hosts.append(Host(kind, ["etcd", *flags, "--join", NAME]))
        hosts[-1].start()
        assert until(lambda: hosts[-1].get("/health")[0] == 200, PATIENCE_SECONDS)

    def has_each_been_quiet():
        before = {host: opened_connections(host) for host in hosts}
        time.sleep(3)
        hosts[:] = [host for host in hosts if opened_connections(host) > before[host]]
        return not hosts
    score.check("members and proxies poll over connections that they keep", until(has_each_been_quiet), hosts)


def other_names(score):
    fleet = Fleet(records=zones.services("etcd-server", "srv.test", ["m0"]) + ["cname=m0.srv.test,m0.test"])
    service = Host("service", ["etcd", "--serve-discovery", "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", "http://localhost:2379"])
    service.start()
    assert until(lambda: service.get("/health")[0] == 200)
    hosts = fleet.add("m0", "m1", "m2", starts=False)
    for target in ("srv.test", "http://m0.test:2380,http://m1.test:2380", service.get("/new?size=3")[1]):
        for host in hosts:
            host.wipe()
        for host in hosts:
            host.command = ["etcd", "--join", target, KEY, PLAIN_CLIENTS]
            host.start()
        Load(target).check(score, await_voters(hosts))


if __name__ == "__main__":
    enter()
    Score("join").run([bootstrap, silent_address, lost_volume, addresses, resize, replacement, returning, clone, lost_majority, all_volumes, adoption,
                       split_by_clone, leaving, with_witness, restores, certificates, idle_connections, other_names],
                      also={"large_volume": large_volume, "ten_generations": ten_generations})
