"""What members remember of the past: events, the times of revisions, and the console's plots. Etcd has none of them.

usage: events.py [case ...]
"""
import json
import os
import pathlib
import re
import shutil
import signal
import time
import urllib.error
import urllib.request

from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster, ClusterMember, put_many
from support.fronts import proxy
from support.lib import NEWER, OURCTL, OURS, OURUTL, Client, Score, Server, message, need, need_newer, run, scratch, until
from support.proxies import Proxy, ask

need(OURS, "our etcd")
score = Score("events")


def ctl(at, *words):
    """(exit code, output and errors) of etcdctl."""
    code, out, err = run([OURCTL, "--endpoints", getattr(at, "endpoint", at), *words], env={"ETCDCTL_API": "3", **PATIENT_ETCDCTL}, input="")
    return code, out + err


def must(at, *words):
    code, said = ctl(at, *words)
    assert code == 0, (words, said)
    return said


def page(url):
    """The JSON of a page, or its status."""
    try:
        with urllib.request.urlopen(url, timeout=20) as reply:
            return json.load(reply)
    except urllib.error.HTTPError as error:
        return error.code


def events(at, *words):
    return json.loads(must(at, "events", "-w", "json", *words))["events"]


def texts(at, *words):
    return [event["text"] for event in events(at, *words)]


def told(name, at, pattern, *words, count=1):
    """Checks that so many events match."""
    def matching():
        return [text for text in texts(at, *words) if re.search(pattern, text)]
    score.check(name, until(lambda: len(matching()) == count, 30), texts(at, *words))


def wait_for_journal(member, *words):
    """A background thread writes the events, and postpones them while the disk is slow."""
    wanted = {event["id"] for event in events(member, *words)}

    def is_saved():
        path = pathlib.Path(member.data, "member/snap/journal.events")
        return path.exists() and wanted <= set(re.findall(r'"id":"([^"]*)"', path.read_text(errors="replace")))
    assert until(is_saved, 30), "events are missing from the journal"


def deletions():
    member = Server(OURS)
    put_many(member, 100, b"few/", 100)
    put_many(member, 101, b"many/", 101)
    must(member, "del", "--prefix", "few/")
    must(member, "del", "--prefix", "many/")
    found = events(member, "--kind", "deletion")
    score.check("101 keys are an event, 100 are none", len(found) == 1 and re.fullmatch(
        r'101 keys with the prefix "many/" were deleted at revision 206 by a client at 127.0.0.1:\d+', found[0]["text"]), found)
    score.check("the log has the command that brings them back", until(lambda: "undelete many/ --deletion 206" in member.tail()), member.tail())

    client = Client(member.endpoint)
    odd = b"-\xff\x1b[2J'"
    marked = "/a'\u0301;exit 7;'\u0301/".encode()
    operation, delete = message("RequestOp"), message("DeleteRangeRequest")
    for name, prefix, count, remove in [
            ("an odd prefix", odd, 120, lambda: client.call("KV/DeleteRange", key=odd, range_end=odd[:-1] + b"(")),
            ("a quote with a combining mark", marked, 125, lambda: client.call("KV/DeleteRange", key=marked, range_end=marked[:-1] + b"0")),
            ("a range", b"r/", 130, lambda: client.call("KV/DeleteRange", key=b"r/", range_end=b"r/a")),
            ("an open range", b"z/", 140, lambda: client.call("KV/DeleteRange", key=b"z", range_end=b"\0")),
            ("single keys in a transaction", b"t/", 110, lambda: client.call(
                "KV/Txn", success=[operation(request_delete_range=delete(key=b"t/%d" % number)) for number in range(110)])),
            ("more keys than one step deletes", b"big/", 6000, lambda: client.call("KV/DeleteRange", key=b"big/", range_end=b"big0"))]:
        put_many(member, count, prefix, count)
        remove()
        text, command = must(member, "events", "--kind=deletion").splitlines()[-2:]
        score.check(name + ": counted, and no control character is printed", "  %d keys" % count in text and (text + command).isprintable(), text)
        code, out, err = run(["bash", "-c", command], env={"ETCDCTL_API": "3", **PATIENT_ETCDCTL}, input="")
        back = client.call("KV/Range", key=prefix, range_end=prefix + b"\xff", count_only=True).count
        score.check(name + ": the printed command brings the keys back", (code, back) == (0, count), (command, out, err, back))

    lease = client.call("Lease/LeaseGrant", TTL=600).ID
    for number in range(101):
        client.call("KV/Put", key=b"l/%d" % number, lease=lease)
    client.call("Lease/LeaseRevoke", ID=lease)
    score.check("the end of a lease is named, without a command", "101 keys of the lease %x were" % lease in must(member, "events").splitlines()[-1])
    score.check("an unknown kind is refused", ctl(member, "events", "--kind", "x")[0] != 0)
    score.equal("--since leaves older ones out", events(member, "--since", "1ns"), [])


def v2():
    member = Server(OURS, flags=["--enable-v2"])
    for directory, count in (("few", 100), ("many", 101)):
        for number in range(count):
            ask(member.client, "PUT", "/v2/keys/%s/%d/key?value=1" % (directory, number))
        ask(member.client, "DELETE", "/v2/keys/%s?recursive=true" % directory)
    ask(member.client, "PUT", "/v2/auth/users/root", b'{"user":"root","password":"secret"}')
    ask(member.client, "PUT", "/v2/auth/enable")
    expected = ['101 v2 keys below "/many" were deleted', "users/root of the v2 API was written", "authentication of the v2 API was set to true"]
    for name in ("deletions and users of the v2 API", "a replay of the log repeats none"):
        score.equal(name, [text for text in texts(member, "--kind=deletion,users", "--user=root:secret") if "guest" not in text], expected)
        wait_for_journal(member, "--user=root:secret")
        member.kill()
        member.start()


def users_and_alarms():
    member = Server(OURS, flags=["--quota-backend-bytes", "3000000"])
    client = Client(member.endpoint)
    for _ in range(3):
        client.call("Maintenance/Alarm", action=1, memberID=client.call("Maintenance/Status").header.member_id, alarm=2)
    must(member, "alarm", "disarm")
    score.equal("an alarm is raised once, and cleared", [text.split(" by ")[0] for text in texts(member, "--kind", "alarm")],
                ["alarm CORRUPT of default was raised", "alarm CORRUPT of default was cleared"])
    for number in range(26):
        client.call("KV/Put", key=b"fill/%d" % number, value=b"x" * 100000)
    told("a store near its quota", member, r"default holds 2\.\d MB of its quota of 3\.0 MB")
    must(member, "user", "add", "root:secret")
    must(member, "user", "grant-role", "root", "root")
    must(member, "user", "add", "alice:secret")
    put_many(member, 150, b"a/", 150)
    must(member, "auth", "enable")
    root = "--user=root:secret"
    must(member, root, "user", "delete", "alice")
    must(member, root, "del", "--prefix", "a/")
    told("changes of users name who made them", member, "^deleted a user: alice by root at 127.0.0.1", root)
    told("so do deletions", member, "^150 keys .* by root at 127.0.0.1", root)
    told("authentication was enabled", member, "^authentication was enabled", root)
    for number in range(8):
        ctl(member, root, "put", "more/%d" % number, "x" * 100000)
    told("an alarm of the member itself names no user", member, "^alarm NOSPACE of default was raised$", root)
    must(member, root, "alarm", "disarm")
    told("but the client that clears it is named", member, "^alarm NOSPACE of default was cleared by root at 127.0.0.1", root)
    code, said = ctl(member, "events")
    score.check("only root sees events", code == 1 and "--user root" in said, said)
    assert until(lambda: b"alice" in open(member.data + "/member/snap/journal.events", "rb").read())
    score.check("no password is kept", b"secret" not in open(member.data + "/member/snap/journal.events", "rb").read())


def restarts():
    member = Server(OURS)
    put_many(member, 200, b"a/", 200)
    must(member, "del", "--prefix", "a/")
    wait_for_journal(member)
    member.kill()
    member.start()
    told("an event survives a kill, once", member, "^200 keys")
    told("the start after a kill says so", member, "^default started after its process was killed")
    until(lambda: any(page(member.url + "/console/activity")["members"][0]["page"]["others"]) or not ctl(member, "endpoint", "status"))
    before = events(member)
    plots = page(member.url + "/console/activity")["members"][0]["page"]["others"]
    member.stop()
    journal = member.data + "/member/snap/journal."
    stopped = open(journal + "stopped").read()
    with open(journal + "stopped", "w") as mark:
        mark.write("etcd-swift 0.0.9\n" + stopped.split("\n")[1])
    # A torn line, and one of a later release.
    with open(journal + "events", "a") as file:
        file.write('\n{"id":"new-1","index":1,"kind":"new","text":"of a later release","more":[]}\n{"id":"leader-9","te')
    member.start()
    after = events(member)
    score.check("all events survive a stop", all(event in after for event in before), after)
    told("a new release is an event", member, r"^default now runs etcd-swift .*; before, it ran etcd-swift 0\.0\.9$")
    told("an orderly start names no cause", member, "^default started$", count=2)
    told("an unknown kind is shown", member, "^of a later release$")
    score.equal("the plots survive", page(member.url + "/console/activity")["members"][0]["page"]["others"][:len(plots)], plots)
    member.kill()
    with open(journal + "running", "w") as mark:
        mark.write(stopped.split("\n")[0] + "\nanother boot\n")
    member.start()
    told("a start after the machine went down says so", member, "^default started after its machine went down")
    score.check("and so does the log", until(lambda: "after its machine went down" in member.tail(100)), member.tail(100))

    client = Client(member.endpoint)
    for number in range(1150):
        client.call("Auth/RoleAdd", name="r%d" % number)
        client.call("Auth/RoleDelete", role="r%d" % number)
    wait_for_journal(member)
    member.stop()
    member.start()
    kept = texts(member)
    score.check("the last thousand are kept", len(kept) == 1000 and any("deleted role r1149" in text for text in kept[-4:]), (len(kept), kept[-4:]))
    score.check("the file does not grow with the others", len(open(journal + "events").readlines()) < 2100)

    saved = scratch("saved")
    must(member, "snapshot", "save", saved)
    member.kill()
    shutil.rmtree(member.data)
    must(member, "snapshot", "restore", saved, "--data-dir", member.data)
    member.start()
    score.equal("a restore is the first event", [event["kind"] for event in events(member)][:3], ["restore", "start", "leader"])
    member.stop()
    for name in ("events", "revisions", "activity", "running", "stopped"):
        run(["rm", "-f", journal + name])
        os.mkdir(journal + name)
    member.start()
    must(member, "put", "a", "1")
    told("a member runs without its journal", member, "^default started")


def cluster():
    three = Cluster([OURS] * 3, STEADY)
    old = three.leader(60)
    first, second = [member for member in three.members if member is not old]
    put_many(first, 200, b"a/", 200)
    must(first, "del", "--prefix", "a/")
    for member in three.members:
        told("%s knows the client, which only one has seen" % member.name, member, "^200 keys .* by a client at 127.0.0.1")
    gone = old.name
    old.kill()
    three.leader(60)
    told("the new leader", first, r"^m\d became leader in place of %s, in term" % gone, "--kind=leader")
    three.remove(old)
    new = ClusterMember(three, gone, OURS, state="existing")
    three.retry("Cluster/MemberAdd", message("MemberAddRequest")(peerURLs=[new.peer_url]))
    three.members.append(new)
    new.start()
    told("a replacement is named as one", second, "^member %s was replaced: its new ID is %x" % (gone, new.member_id))
    told("the removal names the member", second, "^member %s was removed" % gone)
    score.check("the new member has the events of the others", until(lambda: events(new) == events(first)), (texts(new), texts(first)))
    # The members may record or exchange an event between the two requests.
    score.check("/diagnosis/cluster has them", until(lambda: page(new.url + "/diagnosis/cluster")["events"][-1] == events(new)[-1]), texts(new))

    readonly = Proxy(OURS, "readonly", [first.peer_url])
    readonly.wait_endpoints(3)
    told("through a readonly proxy", "127.0.0.1:%d" % readonly.port, "^200 keys")
    told("through a gRPC proxy", proxy(OURS, first.endpoint), "^200 keys")
    tenant = proxy(OURS, first.endpoint, "--namespace", "b/")
    score.equal("a name space hides them", [page("http://%s/diagnosis/events" % tenant.endpoint),
                                            page("http://%s/diagnosis/cluster" % tenant.endpoint)["events"]], [403, []])
    score.equal("the peer port needs the cluster's ID", page(first.peer_url + "/members/events"), 412)

    kept = [event["id"] for event in events(new)]
    for member in (first, second):
        member.kill()
    new.stop()
    new.flags.append("--force-new-cluster")
    new.start()
    score.check("the last member still has them all", set(kept) <= {event["id"] for event in events(new)}, texts(new))
    told("and tells that it goes on alone", new, "--force-new-cluster", "--kind=restore")


def revisions():
    three = Cluster([OURS] * 3, STEADY)
    leader = three.leader(60)
    away = next(member for member in three.members if member is not leader)

    def write_in_next_second():
        """(second, revision). All running members apply the write in that second."""
        for _ in range(60):
            time.sleep(1.1 - time.time() % 1)
            second = int(time.time())
            revision = leader.call("KV/Put", key=b"k", value=b"v").header.revision
            for member in three.up():
                member.call("KV/Range", key=b"k")
            if time.time() < second + 0.9:
                return second, revision
            print("REPEATED: a write, because the members did not apply it within the same second", flush=True)
        raise AssertionError("no write was applied within a second")

    writes = [write_in_next_second()]
    away.stop()
    writes += [write_in_next_second(), write_in_next_second()]
    time.sleep(1.1 - time.time() % 1)
    away.start()
    three.restart(leader, OURS)
    for member in three.members:
        found = [page(member.url + "/diagnosis/revision?at=%d" % second) for second, _ in writes]
        score.equal("%s tells the revision at the start of each second" % member.name, found,
                    [{"revision": revision - 1, "timeSeconds": second} for second, revision in writes])
    second, revision = writes[1]
    score.equal("and the second of a revision", page(leader.url + "/diagnosis/revision?revision=%d" % revision), {"revision": revision, "timeSeconds": second})
    queries = ["at=5", "at=-9223372036854775808", "revision=9223372036854775807", "revision=-1", "at=x", "", "at=1&revision=1"]
    score.equal("unknown moments and bad questions", [page(away.url + "/diagnosis/revision?" + query) for query in queries], [404] * 4 + [400] * 3)


def standstill():
    three = Cluster([OURS] * 3, STEADY)
    leader = three.leader(60)
    stopped, other = [member for member in three.members if member is not leader]
    stopped.process.send_signal(signal.SIGSTOP)
    good = leader.call("KV/Put", key=b"k", value=b"good").header.revision
    second = int(time.time()) + 2
    time.sleep(4)
    bad = leader.call("KV/Put", key=b"k", value=b"bad").header.revision
    stopped.process.send_signal(signal.SIGCONT)
    until(lambda: stopped.status().header.revision == bad)
    other.stop()
    score.equal("a member that stood still does not date what it missed", page(stopped.peer_url + "/members/revision?at=%d" % second), 404)
    score.equal("the one that saw it does", page(stopped.url + "/diagnosis/revision?at=%d" % second), {"revision": good, "timeSeconds": second})


def beside_go():
    need_newer()
    three = Cluster([OURS, NEWER, NEWER], STEADY)
    ours, go = three.members[:2]
    three.leader(60)
    put_many(go, 200, b"a/", 200)
    must(go, "del", "--prefix", "a/")
    told("a deletion through a member of Go etcd", ours, r'^200 keys with the prefix "a/" were deleted at revision \d+$')
    code, said = ctl(go, "events")
    score.check("that member has none", code == 1 and "Go etcd" in said, said)
    score.check("another endpoint is asked then", "200 keys" in must(go.endpoint + "," + ours.endpoint, "events"))
    three.restart(go, OURS)
    told("the takeover of its directory is an upgrade", ours, "^m1 now runs etcd-swift .* it ran Go etcd", "--kind=upgrade")
    score.check("all members hold the same keys", three.is_equal())
    go.stop()
    code, out, err = run([OURUTL, "migrate", "--data-dir", go.data, "--target-version", "3.5"])
    left = [name for name in os.listdir(go.data + "/member/snap") if "journal" in name]
    score.equal("a directory that is given back has no journal, of which Go etcd would warn", (code, left), (0, []))


if __name__ == "__main__":
    score.run([deletions, v2, users_and_alarms, restarts, cluster, revisions, standstill, beside_go])
