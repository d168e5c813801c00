"""A mirror that meets another or an emptied cluster keeps its keys in a snapshot file, and the steps of the manual get them out.

usage: set_aside_copy.py [part ...]
"""
import pathlib
import re
import shutil
import subprocess

from support.fronts import FrontProcess
from support.lib import GO, OURCTL, OURS, OURUTL, Client, Score, Server, free_port, need, run, scratch, until
from support.mounts import may_mount, mounted
from support.secured import SecuredCluster

PATIENCE_SECONDS = 60
EVERYTHING = {"key": b"\0", "range_end": b"\0"}
MIRROR = ("--mirror", "all", "--stale", "always")
BCRYPT_HASH = re.compile(rb"\$2[aby]\$\d\d\$")


class Mirror:
    """A proxy that keeps its directory over restarts."""

    def __init__(self, member, *flags, data=None):
        self.data = data or scratch("proxy")
        self.folder = pathlib.Path(self.data, "mirror")
        self.snapshot = self.folder / "set-aside.db"
        self.start(member, *flags)

    def start(self, member, *flags):
        port = free_port()
        self.front = FrontProcess([OURS, "proxy", "--endpoints", member.endpoint, "--listen-addr", f"127.0.0.1:{port}", "--data-dir", self.data,
                                   *(flags or MIRROR)], port)

    def expect_log(self, score, text):
        score.check("the log says %r" % text, until(lambda: text in self.front.text(), PATIENCE_SECONDS), self.front.tail())

    def await_stored(self, content):
        def is_stored():
            try:
                return any(content in path.read_bytes() for path in self.folder.glob("[0-9]*.db"))
            except FileNotFoundError:
                return False
        assert until(is_stored, PATIENCE_SECONDS), self.front.tail()

    def expect_one_copy(self, score, keys):
        def names():
            return sorted(re.sub(r"\d+", "N", path.name) for path in self.folder.iterdir())
        score.check("one store and one snapshot remain", until(lambda: names() == ["N.db", "N.db-lock", "set-aside.db"]), names())
        score.equal("the snapshot's keys", len(pairs(restored(self.snapshot))), keys)


def must(*command):
    code, out, err = run(list(command))
    assert code == 0, (command, out, err)
    return out


def fill(member, name, count, size=0):
    client = Client(member.endpoint)
    for number in range(count):
        client.call("KV/Put", key=b"/app/%d" % number, value=(b"%s-%d-" % (name, number)).ljust(size, b"."), wait=True)
    return member


def emptied(member, name, count):
    """The new keys are written at another port, so that the mirror first meets the cluster with all of them."""
    member.kill()
    port = member.client
    member.data, member.client = scratch("data"), free_port()
    fill(member.start(), name, count).stop()
    member.client = port
    return member.start()


def pairs(server, **keys):
    return list(Client(server.endpoint).call("KV/Range", **(keys or EVERYTHING), wait=True).kvs)


def restored(snapshot, binary=OURS):
    member = Server(binary, wait=False)
    member.kill()
    member.data, peer = scratch("data"), f"http://127.0.0.1:{member.peer}"
    must(OURUTL, "snapshot", "restore", str(snapshot), "--data-dir", member.data, "--initial-cluster", "default=" + peer, "--initial-advertise-peer-urls", peer)
    return member.start()


def copy_keys_back(score):
    """Of two prefixes in a namespace, with loaded, changed, deleted and leased keys."""
    need(GO, "Debian's etcd-server")
    member = Server(OURS)
    client = Client(member.endpoint)
    lease = client.call("Lease/LeaseGrant", TTL=3600).ID
    for key in (b"b/lock", b"a/z", b"a/changed", b"a/deleted", b"a/a", b"c/other"):
        client.call("KV/Put", key=b"ns/" + key, value=b"first value of " + key, lease=lease if key == b"b/lock" else 0)
    mirror = Mirror(member, "--namespace", "ns/", "--mirror", "a/,b/", "--stale", "always")
    mirror.await_stored(b"first value of a/a")
    client.call("KV/DeleteRange", key=b"ns/a/deleted")
    client.call("KV/Put", key=b"ns/a/changed", value=b"second value")
    client.call("KV/Put", key=b"ns/b/new", value=b"last value")
    expected = pairs(member, key=b"ns/a/", range_end=b"ns/c")
    mirror.await_stored(b"last value")

    emptied(member, b"", 0)
    mirror.expect_log(score, f"has set aside its copy of 5 keys at revision 10 in {mirror.snapshot}")
    score.equal("the proxy serves the new cluster", pairs(mirror.front), [])
    mirror.expect_one_copy(score, 5)
    score.equal("only the owner can read the file", mirror.snapshot.stat().st_mode & 0o777, 0o600)
    score.check("it has no deleted or replaced value", not re.search(rb"a/deleted|value of a/changed", mirror.snapshot.read_bytes()))
    for binary in (GO, OURS):
        rescue = restored(mirror.snapshot, binary)
        score.equal(binary + " has the keys with their revisions", pairs(rescue), expected)
        status = Client(rescue.endpoint).call("Lease/LeaseTimeToLive", ID=lease, keys=True)
        score.equal(binary + " will expire the lock", (status.grantedTTL, list(status.keys)), (600, [b"ns/b/lock"]))
    with subprocess.Popen([OURCTL, "--endpoints", rescue.endpoint, "make-mirror", member.endpoint], stdout=subprocess.DEVNULL) as copying:
        try:
            values = [pair.value for pair in expected]
            score.check("make-mirror copies them back", until(lambda: [pair.value for pair in pairs(mirror.front)] == values), pairs(mirror.front))
        finally:
            copying.kill()


def one_copy(score):
    member = fill(Server(OURS), b"first", 3)
    mirror = Mirror(member)
    mirror.await_stored(b"first-2-")
    emptied(member, b"second", 2)
    mirror.expect_log(score, "has set aside its copy of 3 keys")
    mirror.await_stored(b"second-1-")
    mirror.front.stop()
    mirror.start(member)
    mirror.expect_log(score, "has an earlier copy set aside")
    emptied(member, b"third", 4)
    mirror.expect_log(score, "has dropped its copy of 2 keys")
    mirror.await_stored(b"third-3-")
    mirror.expect_one_copy(score, 3)
    emptied(member, b"fourth", 1)
    mirror.expect_log(score, "has set aside its copy of 4 keys")
    mirror.await_stored(b"fourth-0-")
    mirror.expect_one_copy(score, 4)


def changed_flags(score):
    first, second, third = (fill(Server(OURS), name, count) for name, count in [(b"first", 2), (b"second", 3), (b"third", 4)])
    mirror = Mirror(first)
    mirror.await_stored(b"first-1-")
    for member, prefixes, last, kept in [(second, "all", b"second-2-", 2), (third, "/app/", b"third-3-", 3)]:
        mirror.front.stop()
        mirror.start(member, "--mirror", prefixes, "--stale", "always")
        mirror.expect_log(score, f"has set aside its copy of {kept} keys")
        mirror.await_stored(last)
        mirror.expect_one_copy(score, kept)
    mirror.front.stop()
    mirror.start(third)
    mirror.expect_log(score, "the mirror has 4 keys")
    mirror.expect_one_copy(score, 3)


def restore_to_older_data(score):
    member, backup = fill(Server(OURS), b"old", 1), scratch("backup.db")
    must(OURCTL, "--endpoints", member.endpoint, "snapshot", "save", backup)
    mirror = Mirror(fill(member, b"lost", 3))
    mirror.await_stored(b"lost-2-")
    member.kill()
    older = restored(backup)
    older.stop()
    older.client = member.client
    older.start()
    mirror.expect_log(score, "has set aside its copy of 3 keys")


def no_credentials(score):
    member = fill(Server(OURS, flags=["--bcrypt-cost", "4"]), b"secret", 2)
    client = Client(member.endpoint)
    client.call("Auth/RoleAdd", name="root")
    for name in ("root", "saved-user"):
        client.call("Auth/UserAdd", name=name, password="pw")
        client.call("Auth/UserGrantRole", user=name, role="root")
    client.call("Auth/AuthEnable")
    mirror = Mirror(member, *MIRROR, "--mirror-user", "root:pw", "--cache-credentials")
    mirror.await_stored(b"secret-1-")
    must(OURCTL, "--endpoints", mirror.front.endpoint, "--user", "saved-user:pw", "get", "/app/0")
    mirror.await_stored(b"$2")
    emptied(member, b"", 0)
    mirror.expect_log(score, "has set aside its copy of 2 keys")
    mirror.expect_one_copy(score, 2)
    content = b"".join(path.read_bytes() for path in mirror.folder.iterdir())
    score.check("no file has a hash or a saved user", not BCRYPT_HASH.search(content) and b"saved-user" not in content)


def secured_cluster(score):
    """The emptied cluster does not know the proxy's certificate, which is no revocation."""
    cluster = SecuredCluster(size=1, join=True)
    member, = cluster.members
    cluster.must("put", "/app/0", "the last copy")
    certs = cluster.cert("edge", "--proxy", "--host", "127.0.0.1")
    mirror = Mirror(member, *MIRROR, "--certs-dir", certs)
    mirror.await_stored(b"the last copy")
    member.kill()
    member.data = scratch("data")
    member.start()
    mirror.expect_log(score, "certificate was revoked")
    mirror.expect_log(score, "has set aside its copy of 1 key at")
    mirror.expect_one_copy(score, 1)

    confirmation = re.search(r"--replace-history=\S+ --confirm", cluster.ctl("cluster", "restore", str(mirror.snapshot))[1])
    assert confirmation, cluster.ctl("cluster", "restore", str(mirror.snapshot))
    cluster.must("cluster", "restore", str(mirror.snapshot), *confirmation[0].split())
    score.check("cluster restore brings the keys back", until(lambda: "the last copy" in cluster.ctl("get", "/app/0")[1], PATIENCE_SECONDS), member.tail())

    shutil.copytree(cluster.cert("edge", "--proxy", "--host", "127.0.0.1"), certs, dirs_exist_ok=True)
    mirror.await_stored(b"the last copy")
    cluster.must("user", "delete", "edge")
    score.check("a revocation deletes both copies", until(lambda: run(["grep", "-rq", "the last copy", mirror.data])[0] == 1), mirror.front.tail())


def full_disk(score):
    if not may_mount():
        return
    member = fill(Server(OURS), b"last", 20, size=50_000)
    expected = pairs(member)
    with mounted(8) as disk:
        mirror = Mirror(member, data=disk + "/proxy")
        mirror.await_stored(b"last-19-")
        filler = pathlib.Path(disk, "filler")
        filler.write_bytes(bytes(shutil.disk_usage(disk).free))
        emptied(member, b"", 0)
        mirror.expect_log(score, "keeps the old files until a retry succeeds")
        mirror.front.kill()
        member.kill()
        mirror.start(member)
        outcome = Client(mirror.front.endpoint).attempt("KV/Range", key=b"/app/0", timeout=5)
        score.equal("a restart in an outage does not serve the old copy", outcome[0], "error")
        mirror.expect_log(score, "keeps the old files until a retry succeeds")
        filler.unlink()
        mirror.expect_log(score, "has set aside its copy of 20 keys")
        score.check("no key is lost", pairs(restored(mirror.snapshot)) == expected)
        mirror.front.kill()


if __name__ == "__main__":
    Score("set_aside_copy").run([copy_keys_back, one_copy, changed_flags, restore_to_older_data, no_credentials, secured_cluster, full_disk])
