"""Files of Go etcd 3.5 and ours, both ways: snapshots, data directories, and every command of `etcdutl` on either.

Go's members check their files at each start (ETCD_VERIFY).
"""
from support.clusters import *
from support.logfiles import *
from support.stores import *

need(OURS, "our etcd")
need(OURUTL, "our etcdutl")
need_newer()
VERIFY = dict(os.environ, ETCD_VERIFY="all")


def errors(text):
    """What a script reads of standard error."""
    return sorted({line for line in text.splitlines() if line.startswith("Error: ")})


def both(score, name, *words):
    """One command by both programs: equal output, code and errors."""
    ours, theirs = run([OURUTL, *words]), run([NEWERUTL, *words])
    if words == ("version",):
        theirs = theirs[0], re.sub(r"3\.5\.\d+", "3.7.1", theirs[1]).replace("3.5", "3.7"), theirs[2]
    score.equal("%s: %s" % (name, " ".join(words)[:90]), (ours[0], ours[1], errors(ours[2])), (theirs[0], theirs[1], errors(theirs[2])))
    return ours


def saved(server, ctl):
    file = scratch("snapshot.db")
    code, out, err = run([ctl, "--endpoints", server.endpoint, "snapshot", "save", file], env=V3)
    assert code == 0, out + err
    return file


def commands(score):
    """Both programs say the same of the files of either etcd, and of mistakes."""
    for binary, ctl, name in ((OURS, OURCTL, "ours"), (NEWER, NEWERCTL, "Go's")):
        server = Server(binary)
        fill(Client(server.endpoint))
        file = saved(server, ctl)
        server.stop()
        for form in ("simple", "json", "fields", "protobuf", "nonsense"):
            both(score, "snapshot of " + name, "snapshot", "status", file, "-w", form)
        used = scratch("used")
        os.makedirs(os.path.join(used, "member"))
        for tool in (OURUTL, NEWERUTL):
            code, out, err = run([tool, "snapshot", "restore", file, "--data-dir", used])
            score.check("into a directory in use", code == 1 and out == "" and 'Error: data-dir "%s" ' % used in err, err)
        both(score, name, "snapshot", "restore", file, "--data-dir", scratch("new"), "--initial-cluster", "a=http://localhost:1")
        with open(file, "r+b") as f:
            f.truncate(os.path.getsize(file) - 32)
        both(score, name + " without its hash", "snapshot", "restore", file, "--data-dir", scratch("new"))
    for words in (["version"], ["snapshot", "status"], ["snapshot", "status", "/no/such"], ["snapshot", "save", "x"], ["nonsense"]):
        both(score, "words", *words)
    for words in (["snapshot", "restore", "x"], ["defrag"], ["backup"], ["check", "v2store"], ["--nonsense"]):
        ours, theirs = run([OURUTL, *words]), run([NEWERUTL, *words])
        score.equal("flags: " + " ".join(words), (ours[0], errors(ours[2])), (theirs[0], errors(theirs[2])))


def snapshots(score):
    """Restored by the other's etcdutl, started by either."""
    for binary, ctl, tool, name in ((OURS, OURCTL, NEWERUTL, "ours by Go's tool"), (OURS, NEWERCTL, OURUTL, "ours by our tool"),
                                    (NEWER, OURCTL, OURUTL, "Go's by our tool")):
        server = Server(binary)
        fill(Client(server.endpoint))
        before, file = state(Client(server.endpoint)), saved(server, ctl)
        server.kill()
        for starter in (OURS, NEWER):
            title = "%s, started by %s" % (name, "ours" if starter == OURS else "Go")
            code, data, peer, text = restore(tool, file, "r1")
            if score.check(title + ": restore", code == 0, text):
                again = restored_server(starter, data, peer, "r1")
                same(score, title, before, state(Client(again.endpoint)))
                members = Client(again.endpoint).call("Cluster/MemberList").members
                score.equal(title + ": members", [m.name for m in members], ["r1"])
                again.stop()


def hashes_of_files(score):
    """`hashkv` says of a file what the member said."""
    for binary, ctl in ((OURS, OURCTL), (NEWER, NEWERCTL)):
        server = Server(binary)
        client = Client(server.endpoint)
        fill(client)
        now, then, file = hashes(client), hashes(client, 200), saved(server, ctl)
        server.stop()
        for path in (file, os.path.join(server.data, "member", "snap", "db")):
            code, out, err = run([OURUTL, "hashkv", path, "-w", "json"])
            score.equal("hashkv", (code, json.loads(out or "{}")), (0, {"hash": now[0], "hashRevision": now[2], "compactRevision": now[1]}))
            score.equal("hashkv --rev", run([OURUTL, "hashkv", path, "--rev", "200"])[1], "%d, 200, %d\n" % (then[0], then[1]))
        score.equal("hashkv below a compaction", run([OURUTL, "hashkv", file, "--rev", "10"])[::2],
                    (1, "Error: mvcc: required revision has been compacted\n"))


def migrated(score, server, version="3.5"):
    code, out, err = run([OURUTL, "migrate", "--data-dir", server.data, "--target-version", version])
    score.check("migrate to " + version, code == 0, out + err)


def in_place(score, how="stop"):
    """One directory: Go 3.5, ours, Go 3.5, ours; nothing is lost on the way."""
    server = Server(NEWER, env=VERIFY)
    fill(Client(server.endpoint))
    for binary, name in ((OURS, "Go's directory by ours"), (NEWER, "our directory by Go"), (OURS, "and by ours again")):
        client = Client(server.endpoint)
        client.call("KV/Put", key=b"before", value=name.encode())
        before = state(client)
        getattr(server, how)()
        if binary == NEWER:
            migrated(score, server)
        server = handed(server, binary, VERIFY if binary == NEWER else None)
        same(score, name, before, state(Client(server.endpoint)))
        for tool in (OURUTL, NEWERUTL):
            code, out, err = run([tool, "snapshot", "status", saved(server, OURCTL), "-w", "json"])
            score.equal(name + ": revision of a snapshot", json.loads(out or "{}").get("revision"), before[0][2])
    server.kill()


def in_place_after_kill(score):
    in_place(score, "kill")


def two_learners(score):
    """`migrate` replays the log without the member's `--experimental-max-learners`."""
    server = Server(OURS, flags=["--experimental-max-learners", "2"])
    client = Client(server.endpoint)
    for _ in range(3):
        client.attempt("Cluster/MemberAdd", peerURLs=["http://127.0.0.1:%d" % free_port()], isLearner=True)
    server.stop()
    migrated(score, server)
    server = handed(server, OURS)
    members = json.loads(run([OURCTL, "--endpoints", server.endpoint, "member", "list", "-w", "json"])[1])["members"]
    score.equal("the learners that were accepted stay", sum("isLearner" in member for member in members), 2)
    server.kill()


def back_to_34(score):
    """A directory of 3.4 comes here and goes back, although its cluster was at 3.5 meanwhile."""
    for how in ("stop", "kill"):
        server = Server(GO)
        fill(Client(server.endpoint))
        server.stop()
        server = handed(server, OURS)
        score.check("the cluster goes on to 3.5", until(lambda: '"etcdcluster":"3.5.0"' in server.get("/version")))
        client = Client(server.endpoint)
        client.call("KV/Put", key=b"last", value=b"1")
        before = state(client)
        # This commits the store.
        client.call("Maintenance/Defragment", timeout=60)
        getattr(server, how)()
        migrated(score, server, "3.4")
        same(score, "back at 3.4 after a " + how, before, state(Client(handed(server, GO).endpoint)))


def cluster_to_34(score):
    """Several members must agree first. Then they go one after the other."""
    cluster = Cluster([OURS] * 3, STEADY)
    fill(Client(cluster.leader().endpoint))
    member = cluster.members[0]
    score.check("the cluster is at 3.5", until(lambda: '"etcdcluster":"3.5.0"' in member.get("/version")))
    member.stop(60)
    code, out, err = run([OURUTL, "migrate", "--data-dir", member.data, "--target-version", "3.4"])
    score.check("3.4 does not start in a cluster of 3.5", code == 1 and "etcdctl downgrade enable 3.4" in err, err)
    member.start()
    cluster.hold()
    assert until(lambda: all('"etcdcluster":"3.4.0"' in each.get("/version") for each in cluster.members), 60)
    for member in cluster.members:
        member.stop(60)
        migrated(score, member, "3.4")
        member.binary = GO
        member.start()
    score.check("all hold the same at 3.4", cluster.is_equal(), cluster.hashes())


def users(score):
    """Users, roles and their revision change hands too: a password of Go's works here, and one of ours there."""
    server = Server(NEWER)
    client = Client(server.endpoint)
    client.call("Auth/RoleAdd", name="root")
    for name in ("root", "before"):
        client.call("Auth/UserAdd", name=name, password="secret")
        client.call("Auth/UserGrantRole", user=name, role="root")
    client.call("Auth/AuthEnable")
    for binary, added in ((OURS, "ours"), (NEWER, "Go's"), (OURS, "last")):
        server.stop()
        if binary == NEWER:
            migrated(score, server)
        server = handed(server, binary)
        client = Client(server.endpoint)
        known = [("authorization", client.call("Auth/Authenticate", name="root", password="secret").token)]
        names = list(client.call("Auth/UserList", metadata=known).users)
        for name in names:
            score.check("%s signs in at %s" % (name, binary), client.call("Auth/Authenticate", name=name, password="secret").token)
        score.equal("nobody else does", client.attempt("Auth/Authenticate", name="before", password="wrong")[0], "error")
        client.call("Auth/UserAdd", name=added, password="secret", metadata=known)
    score.equal("users", sorted(names), ["Go's", "before", "ours", "root"])
    server.kill()


def in_a_cluster(score):
    """Each member of a cluster is replaced in its place, while the others serve, and given back."""
    cluster = Cluster([NEWER] * 3, STEADY)
    client = lambda: Client(cluster.leader().endpoint)
    fill(client())
    for binary in (OURS, NEWER):
        for member in cluster.members:
            member.stop(60)
            if binary == NEWER:
                migrated(score, member)
            member.binary = binary
            member.start()
            client().call("KV/Put", key=member.name.encode(), value=binary.encode())
            newest = hashes(client())
            score.check("%s by %s: HashKV" % (member.name, binary), until(lambda: hashes(Client(member.endpoint)) == newest, 20))
        listed = cluster.members[0].call("Cluster/MemberList").members
        score.equal("client URLs of all", sorted(u for m in listed for u in m.clientURLs), sorted(m.url for m in cluster.members))


def directory_of_36(score):
    """Members of 3.6 tell their names and URLs by requests of their own. Ours take over the directories of a whole cluster."""
    cluster = Cluster([NEWER] * 3, STEADY)
    fill(Client(cluster.leader().endpoint))
    before = state(Client(cluster.leader().endpoint))
    until(lambda: all(len(m.call("Cluster/MemberList").members[i].clientURLs) for m in cluster.members for i in range(3)))
    assert until(lambda: all('"etcdcluster":"3.5.0"' in m.get("/version") for m in cluster.members), 60)
    for member in cluster.members:
        member.stop(60)
    for member in cluster.members:
        rewrite(member.data, request_of_36)
        migrated(score, member, "3.6")
        member.binary = OURS
        member.start(wait=False)
    for member in cluster.members:
        member.wait_ready()
        listed = member.call("Cluster/MemberList").members
        score.equal("3.6: members at " + member.name, sorted((m.name, *m.clientURLs) for m in listed), sorted((m.name, m.url) for m in cluster.members))
        score.equal("3.6: HashKV", hashes(Client(member.endpoint), before[0][2])[0], before[0][0])


def later_cluster(score):
    """A cluster's version that we do not know: the member refuses the directory, and Go's store stays."""
    server = Server(NEWER)
    Client(server.endpoint).call("KV/Put", key=b"a", value=b"1")
    assert until(lambda: '"etcdcluster":"3.5.0"' in server.get("/version"))
    server.stop()
    store = os.path.join(server.data, "member", "snap", "db")
    with open(store, "rb") as f:
        content = f.read()
    changed = content.replace(b"clusterVersion3.5.0", b"clusterVersion3.9.0")
    with open(store, "wb") as f:
        f.write(changed)
    other = Server(OURS, data=server.data, wait=False)
    score.equal("a later cluster: no member starts", other.process.wait(20), 1)
    score.check("a later cluster: and says so", "has agreed on version 3.9.0" in other.tail(), other.tail())
    with open(store, "rb") as f:
        score.check("a later cluster: its store stays", f.read() == changed != content)


def tools_of_go(score):
    """Every command of Go's etcdutl on our data directory. Its store is one of Go's after `migrate`."""
    server = Server(OURS, flags=["--snapshot-count", "100"])
    fill(Client(server.endpoint))
    before = state(Client(server.endpoint))
    server.stop()
    both(score, "our directory", "check", "v2store", "--data-dir", server.data)
    migrated(score, server)
    both(score, "our store", "snapshot", "status", os.path.join(server.data, "member", "snap", "db"))
    code, out, err = run([NEWERUTL, "defrag", "--data-dir", server.data])
    score.check("defrag by Go's tool", code == 0, err)
    backup = scratch("backup")
    code, out, err = run([NEWERUTL, "backup", "--data-dir", server.data, "--backup-dir", backup])
    score.check("backup by Go's tool", code == 0, err)
    same(score, "after Go's tools", before, state(Client(handed(server, OURS).endpoint)))


def files_in_use(score):
    """No command changes the files of a running member, and each says why."""
    server = Server(OURS)
    for words in (["defrag"], ["migrate", "--target-version", "3.5"]):
        code, out, err = run([OURUTL, *words, "--data-dir", server.data, "--timeout", "1ms"])
        score.check("%s of a running member" % words[0], code == 1 and "in use" in err or "another etcd process" in err, err)
    server.stop()
    code, out, err = run([OURUTL, "migrate", "--data-dir", server.data, "--target-version", "3"])
    score.equal("a version with one number", (code, err), (128, 'Error: wrong target version format, expected "X.Y", got "3"\n'))
    code, out, err = run([OURUTL, "defrag", "--data-dir", server.data])
    score.check("defrag of a stopped member", (code, out) == (0, "") and "finished defragmenting directory" in err, (code, out, err))
    if os.geteuid() == 0:
        run(["chown", "-R", "65534:65534", server.data])
        for words in (["defrag"], ["migrate", "--target-version", "3.5"]):
            code = run([OURUTL, *words, "--data-dir", server.data])[0]
            score.equal("%s by root leaves the files with their owner" % words[0], (code, run(["find", server.data, "-uid", "0"])[1]), (0, ""))
    else:
        print("SKIPPED: only root can give the files to another user")
    handed(server, OURS).stop()


def backups(score):
    """The legacy backup and the check of the v2 store."""
    server = Server(NEWER, flags=["--enable-v2"])
    client = Client(server.endpoint)
    fill(client)
    before = state(client)
    server.stop()
    both(score, "no v2 keys", "check", "v2store", "--data-dir", server.data)
    without = scratch("without-log")
    os.makedirs(without + "/member/snap")
    both(score, "no log there", "check", "v2store", "--data-dir", without)
    target = scratch("backup")
    code, out, err = run([OURUTL, "backup", "--data-dir", server.data, "--backup-dir", target])
    score.equal("backup", code, 0)
    again = handed(server, OURS)
    again.kill()
    again.data, again.flags = target, ["--force-new-cluster"]
    same(score, "backup", before, state(Client(again.start().endpoint)))
    again.kill()


Score("etcdutl").run([commands, snapshots, hashes_of_files, in_place, in_place_after_kill, two_learners, back_to_34, cluster_to_34, users, in_a_cluster, directory_of_36, later_cluster, tools_of_go, files_in_use, backups])
