"""A restore or a recovery leaves one writable cluster, with the data and the members that its plan has shown.

usage: takeovers.py [CASE ...]
"""
import concurrent.futures
import json
import pathlib
import re
import shlex
import signal
import threading

from support import machines
from support.fleet import JOIN, KEY, PATIENCE_SECONDS, Fleet, Host, await_voters, enter
from support.lib import Client, Score, run, scratch_folder, until
from support.recoveries import confirm, plan, save, value


def refuses(host, words, reason):
    if until(lambda: (result := host.ctl("cluster", *words, KEY))[0] != 0 and reason in result[1], PATIENCE_SECONDS):
        return True
    print(host.ctl("cluster", *words, KEY))
    return False


def writes(host):
    return host.ctl("put", "late", "1", "--dial-timeout=2s", "--command-timeout=3s")[0] == 0


def without_the_name(score):
    fleet = Fleet()
    a, b, c = hosts = fleet.form()
    file = save(a)
    fleet.dns.process.kill()
    machines.command(["ip", "link", "set", "h%d" % c.number, "nomaster"])
    assert until(lambda: writes(a), PATIENCE_SECONDS)
    confirm(a, plan(a, "restore", file))
    score.equal("a majority is restored while DNS is down", [value(host) for host in await_voters([a, b])], ["saved"] * 2)
    machines.command(["ip", "link", "set", "h%d" % c.number, "master", "switch"])
    score.equal("and the member that was cut off joins it", value(await_voters(hosts)[2]), "saved")


def missing_majority(score):
    a, b, c = hosts = Fleet().form()
    file = save(a)
    printed = shlex.split(plan(a, "restore", file).splitlines()[-1])
    confirmation = printed[printed.index("cluster") + 1:]
    for host in (b, c):
        host.process.send_signal(signal.SIGSTOP)
    score.check("a restore names the members that it cannot stop", refuses(a, ["restore", file], "cannot stop m1 and m2"))
    score.check("also with an earlier confirmation", refuses(a, confirmation, "cannot stop m1 and m2"))
    score.check("paused members prevent a recovery", refuses(a, ["recover", "m0", "--confirm"], "m1 and m2 accept connections"))
    for host in (b, c):
        host.kill()
    score.check("a recovery needs a majority too", refuses(a, ["recover", "m0", "--confirm"], "cannot stop m1 and m2"))
    score.equal("none of this has changed anything", a.copies(), [])
    text = plan(a, "restore", file, "--force")
    score.check("a forced plan warns", "(m1 and m2) may be alive" in text, text)
    confirm(a, text)
    for host in (b, c):
        host.start()
    score.equal("the former members join when they return", {value(host) for host in await_voters(hosts)}, {"saved"})


def empty_fleet():
    """Three hosts that have not started, and a snapshot of another cluster."""
    source = Host("source", [])
    source.command = source.static_command()
    source.start()
    source.await_ready()
    file = save(source)
    source.kill()
    return Fleet("--join-bootstrap", "manual").add("m0", "m1", "m2", starts=False), file


def rival_restores(score):
    """m0 and m1 each see only m2 when they take their order. m2 replies to both, but cannot fetch an order, so it never stops."""
    (a, b, c), file = empty_fleet()

    def block(action, *pairs):
        for source, target in pairs:
            machines.command(["ip", "-n", "h%d" % source.number, "rule", action, "to", target.address, "ipproto", "tcp", "dport", "2380", "prohibit"])

    block("add", (a, b), (b, a), (c, a), (c, b))
    for host in (a, b, c):
        host.start()
    plans = {host: plan(host, "restore", file) for host in (a, b)}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = [pool.submit(host.ctl, *shlex.split(text.splitlines()[-1])[1:]) for host, text in plans.items()]
        assert until(lambda: all("command to restore the cluster" in pathlib.Path(host.log).read_text() for host in (a, b)), PATIENCE_SECONDS)
        block("del", (a, b), (b, a))
    for result in results:
        code, text = result.result()
        score.check("a restore that has stopped nobody is canceled", code != 0 and "canceled" in text, text)
    score.equal("and no timeline has begun", [host for host in (a, b, c) if host.has_data()], [])
    block("del", (c, a), (c, b))
    assert until(lambda: "Members:  m0, joined by m1 and m2" in plan(a, "restore", file), PATIENCE_SECONDS)
    confirm(a, plan(a, "restore", file))
    score.equal("a single restore then succeeds", {value(host) for host in await_voters([a, b, c])}, {"saved"})


def empty_majority(score):
    (a, b, c), file = empty_fleet()
    for host in (a, b):
        host.start()
    text = plan(a, "restore", file)
    score.check("empty members warn of a listed machine that they cannot reach", "(http://%s:2380) may be alive" % c.address in text, text)
    confirm(a, text)
    score.equal("and restore without it", {value(host) for host in await_voters([a, b])}, {"saved"})


def damaged_record(score):
    a, b, c = Fleet().form()
    c.kill()
    record = c.volume / "member/join"
    record.write_text(record.read_text()[:-20])
    for flags, way in ((JOIN, "with"), ([*c.static_command(), KEY], "without")):
        code, _, err = run(c.inside(flags))
        score.check("a member that may have taken an order does not start %s --join" % way, code != 0 and "member/join cannot be read" in err, err)
    record.unlink()
    c.start()
    await_voters([a, b, c])
    score.equal("the advice works, and the member keeps its data", c.copies(), [])


def witness(score):
    a, b = hosts = await_voters(Fleet("--cluster-size", "2").add("m0", "m1"))
    third = Host("w", [])

    def add(words):
        added = until(lambda: re.search('ETCD_INITIAL_CLUSTER="(.*)"', a.ctl(*words)[1]), PATIENCE_SECONDS)
        third.wipe()
        third.command = [*third.static_command(), KEY, "--witness", "--initial-cluster-state=existing", "--initial-cluster", added[1]]
        third.start()
        return until(lambda: re.search("(?m)^healthy.*failure tolerance 1", a.ctl("doctor")[1]), PATIENCE_SECONDS)

    def is_missed():
        text = b.ctl("doctor")[1]
        return "witness w has not been added again" in text and not re.search("(?m)^healthy", text) and text

    assert add(["member", "add", "w", "--witness", "--peer-urls", "http://%s:2380" % third.address])
    file = save(a)
    text = plan(a, "restore", file)
    score.check("the plan names the witness", "witness w is not part of the new cluster" in text, text)
    confirm(a, text)
    await_voters(hosts)
    a.kill()
    a.start()
    await_voters(hosts)
    text = until(is_missed, PATIENCE_SECONDS)
    score.check("the doctor misses it, also after a restart", text)
    score.check("until it is added as printed", add(shlex.split(re.search("etcdctl (.*member add w .*)", text)[1])))
    confirm(a, plan(a, "restore", file))
    await_voters(hosts)
    assert until(is_missed, PATIENCE_SECONDS)
    b.must("cluster", "resize", "2")
    score.check("or until the operator confirms the size", until(lambda: not is_missed(), PATIENCE_SECONDS))


def going_back(score):
    a, b, c = hosts = Fleet("--backend-batch-interval=1h", "--wal-dir=/var/lib/etcd/wal", "--data-dir=/var/lib/etcd/store").form()
    file = save(a)
    c.kill(signal.SIGTERM)
    assert run(a.inside(["curl", "-sf", "-XPUT", "-d", "value=old", "http://127.0.0.1:2379/v2/keys/two"]))[0] == 0
    a.must("put", "key", "last")
    text = plan(a, "restore", file)
    score.check("the plan has the whole result",
                all(part in text for part in ("0 v2 keys", "of a quota of", "Alarms:   none", "cannot be undone", "m0, joined by m1")), text)
    confirm(a, text)
    c.start()
    await_voters(hosts)
    score.check("what the plan has given up is not reported as lost", "did not keep" not in a.ctl("doctor")[1])
    text = plan(c, "restore", "--set-aside", next(c.volume.glob("store/removed.*")).name)
    further = re.search(r"reaches further. To restore that one, run `etcdctl (.*)`", text)
    score.check("a copy that reaches further is named", further, text)
    text = c.ctl(*shlex.split(further[1]))[1]
    score.check("its plan has the v2 key", "1 v2 key" in text and "reaches further" not in text, text)
    confirm(c, text)
    score.equal("the copy returns all keys", (value(await_voters(hosts)[2]), json.loads(c.get("/v2/keys/two")[1])["node"]["value"]), ("last", "old"))


def under_load(score, rounds=2):
    folder = scratch_folder("backups")
    hosts = Fleet("--backup-dir", folder).form()
    file, is_over = save(hosts[0]), threading.Event()

    def write(host):
        client = Client(host.endpoint, options=[("grpc.enable_http_proxy", 0), ("grpc.max_reconnect_backoff_ms", 200)])
        while not is_over.wait(0.01):
            client.attempt("KV/Put", key=b"load", timeout=1)

    def has_backups(history):
        return until(lambda: re.search(history + "(?!.*no snapshot)", hosts[0].ctl("backup", "list", folder)[1]) and verify()[0] == 0, PATIENCE_SECONDS)

    def verify():
        result = hosts[0].ctl("backup", "verify", folder)
        assert "same time" not in result[1], result[1]
        return result

    for host in hosts:
        threading.Thread(target=write, args=(host,), daemon=True).start()
    try:
        for number in range(rounds):
            host = hosts[number % 3]
            history = re.search(r"It serves history (\S+)", confirm(host, plan(host, "restore", file)))[1]
            await_voters(hosts)
            score.check("restore %d has backups that pass the verification" % number, has_backups(history), verify()[1])
            score.check("and they are the latest state", "of history " + history in plan(host, "restore"))
            if number == 0:
                score.check("writes after the plan are reported", until(lambda: "did not keep" in hosts[0].ctl("doctor")[1], PATIENCE_SECONDS))
            for member in hosts:
                for copy in member.copies():
                    member.must("cluster", "set-aside", "delete", member.name, copy.name, "--confirm", KEY)
    finally:
        is_over.set()


def twenty_under_load(score):
    under_load(score, 20)


if __name__ == "__main__":
    enter()
    Score("takeovers").run([without_the_name, missing_majority, rival_restores, empty_majority, damaged_record, witness, going_back, under_load,
                            twenty_under_load])
