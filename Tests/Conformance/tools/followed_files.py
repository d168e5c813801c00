"""What `etcdctl follow` writes, and what it refuses to write.

usage: followed_files.py [part ...]
"""
import fcntl
import os
import pathlib
import shutil
import struct

from support.fronts import FrontProcess, etcd_proxy, fetch
from support.lib import GO, OURCTL, OURS, Client, Score, Server, run, scratch, until

score = Score("followed_files")
LIST = ("--prefix", "/s/", "--line", "server {value};")


def follower(endpoints, *words):
    return FrontProcess([OURCTL, "--endpoints", endpoints, "follow", *map(str, words)], 0, wait=False)


def once(endpoints, *words):
    code, _, errors = run([OURCTL, "--endpoints", endpoints, "follow", "--once", *map(str, words)])
    return code, errors


def put(server, key, value, lease=0):
    Client(server.endpoint).call("KV/Put", key=key, value=value, lease=lease)


def register(server, name):
    put(server, b"/s/" + name, name + b":80", Client(server.endpoint).call("Lease/LeaseGrant", TTL=600).ID)


def delete(server, key):
    Client(server.endpoint).call("KV/DeleteRange", key=key)


def new_file():
    folder = pathlib.Path(scratch("followed"))
    folder.mkdir()
    return folder / "app.conf"


def content(path):
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None


def logs(process, text, times=1, seconds=40):
    assert until(lambda: process.tail(200).count(text) >= times, seconds), process.tail()


def come_back_empty(member):
    member.kill()
    shutil.rmtree(member.data)
    member.start()


def stale_answers():
    member, path = Server(OURS), new_file()
    put(member, b"k", b"old")
    link = etcd_proxy(member.endpoint)
    mirror = etcd_proxy(link.endpoint, "--readonly", "--mirror", "all", "--stale", "1h")
    assert until(lambda: "\netcd_proxy_mirror_following 1" in fetch(f"http://{mirror.endpoint}/metrics")[1]), mirror.tail()
    both = follower(f"{mirror.endpoint},{member.endpoint}", "k", path)
    logs(both, "wrote")
    link.kill()
    put(member, b"k", b"new")
    score.check("a current endpoint is preferred", until(lambda: content(path) == b"new", 20), both.tail())
    both.kill()
    fresh = path.with_name("fresh")
    assert until(lambda: once(mirror.endpoint, "k", fresh)[0] == 0), mirror.tail()
    score.equal("a stale answer is better than no file", content(fresh), b"old")
    score.equal("a restart does not go back to it", (once(mirror.endpoint, "k", path)[0], content(path)), (0, b"new"))
    come_back_empty(member)
    put(member, b"k", b"restored")
    score.equal("a current answer wins with a lower revision", (once(member.endpoint, "k", path)[0], content(path)), (0, b"restored"))
    score.equal("and a stale one from before does not win", (once(mirror.endpoint, "k", path)[0], content(path)), (0, b"restored"))


def same_revision():
    """Another history has reached the revision that the mirror holds."""
    member, path = Server(OURS), new_file()
    put(member, b"k", b"old")
    link = etcd_proxy(member.endpoint)
    mirror = etcd_proxy(link.endpoint, "--readonly", "--mirror", "all", "--stale", "1h")
    assert until(lambda: "\netcd_proxy_mirror_following 1" in fetch(f"http://{mirror.endpoint}/metrics")[1]), mirror.tail()
    link.kill()
    come_back_empty(member)
    put(member, b"k", b"restored")
    assert once(member.endpoint, "k", path)[0] == 0
    score.equal("the stale answer does not win", (once(mirror.endpoint, "k", path)[0], content(path)), (0, b"restored"))


def checked(member, path):
    """The check and the command append what they see to a file each. The check hangs on the value `hang`."""
    checks, reloads = path.with_name("checks"), path.with_name("reloads")
    check = f"""v=$(cat {path}); echo $v >> {checks}; test "$v" != hang || sleep 600; test "$v" != bad || {{ echo a typo; exit 1; }}"""
    return follower(member.endpoint, "k", path, "--check", check, "--", "sh", "-c", f"echo $(cat {path}) >> {reloads}"), checks, reloads


def check_and_roll_back():
    member, path = Server(OURS), new_file()
    put(member, b"k", b"bad")
    process, checks, reloads = checked(member, path)
    logs(process, "a typo")
    score.equal("a bad first value leaves no file", content(path), None)
    put(member, b"k", b"one")
    assert until(lambda: content(reloads) == b"one\n"), process.tail()
    path.chmod(0o640)
    put(member, b"k", b"bad")
    logs(process, "a typo", 2)
    score.equal("the last good file is back", (content(path), path.stat().st_mode & 0o777), (b"one", 0o640))
    put(member, b"k", b"bad")
    put(member, b"k", b"two")
    score.check("only good values cause a reload", until(lambda: content(reloads) == b"one\ntwo\n"), content(reloads))
    score.equal("a bad value is tried once", content(checks).count(b"bad"), 2)
    put(member, b"k", b"hang")
    first = path.with_name("first")
    other = follower(member.endpoint, "k", first, "--check", "sleep 600")
    assert until(lambda: content(path) == content(first) == b"hang"), process.tail() + other.tail()
    for each in (process, other, member):
        each.kill()
    for each in (process, other):
        logs(FrontProcess(each.process.args, 0, wait=False), "undid")
    score.equal("a crash during the check is undone without the cluster", (content(path), content(first)), (b"two", None))
    score.equal("and causes no reload", content(reloads), b"one\ntwo\n")


def hanging_check():
    member, path = Server(OURS), new_file()
    path.write_bytes(b"one")
    put(member, b"k", b"hang")
    process, _, reloads = checked(member, path)
    logs(process, "did not finish", seconds=180)
    score.equal("it counts as failed", (content(path), content(reloads)), (b"one", None))
    put(member, b"k", b"two")
    assert until(lambda: content(reloads) == b"two\n"), process.tail()
    put(member, b"k", b"hang")
    assert until(lambda: content(path) == b"hang"), process.tail()
    process.process.terminate()
    score.equal("a stop undoes the trial", (process.process.wait(30), content(path)), (0, b"two"))


def broken_neighbor():
    member, path = Server(OURS), new_file()
    neighbor = path.with_name("neighbor")
    path.write_bytes(b"one")
    put(member, b"k", b"two")
    score.check("--once fails with its check", once(member.endpoint, "k", path, "--check", "false")[0] != 0 and content(path) == b"one")
    process = follower(member.endpoint, "k", path, "--check", f"test -e {neighbor}")
    logs(process, "the check has failed")
    neighbor.touch()
    logs(process, "wrote", seconds=120)
    score.equal("a value that was not at fault is installed later", content(path), b"two")


def crash_in_check(member, path):
    put(member, b"k", b"on trial")
    process = follower(member.endpoint, "k", path, "--check", "sleep 600")
    assert until(lambda: content(path) == b"on trial"), process.tail()
    process.kill()
    delete(member, b"k")


def repaired_file():
    member = Server(OURS)
    for before in (b"good", None):
        path = new_file()
        if before:
            path.write_bytes(before)
        crash_in_check(member, path)
        path.write_bytes(b"repaired")
        errors = once(member.endpoint, "k", path)[1]
        score.equal("a repair after a crash is kept", ("is kept" in errors, content(path), os.listdir(path.parent).count(f".{path.name}.trial")),
                    (True, b"repaired", 0))
    put(member, b"k", b"repaired")
    score.equal("--once checks content that was there already",
                ([once(member.endpoint, "k", path, "--check", check)[0] for check in ("false", "true")], content(path)), ([1, 0], b"repaired"))


def second_follower():
    member, path = Server(OURS), new_file()
    link = path.with_name("link")
    link.symlink_to(path.name)
    put(member, b"k", b"first")
    put(member, b"other", b"second")
    first = follower(member.endpoint, "k", path)
    logs(first, "wrote")
    second = follower(member.endpoint, "other", link)
    score.check("it is refused", second.process.wait(30) != 0 and "another follow" in second.tail(), second.tail())
    code, errors = once(member.endpoint, "other", path)
    score.equal("so is --once with other content", (code, "another follow" in errors, content(path)), (1, True, b"first"))
    score.equal("--once with the same content succeeds", once(member.endpoint, "k", path)[0], 0)
    first.kill()
    score.equal("the lock ends with its process", (once(member.endpoint, "other", path)[0], content(path)), (0, b"second"))


def planted_files():
    """The hidden files are real ones that get another owner, so only that owner tells them apart."""
    def give_away(path):
        path.parent.chmod(0o1777)
        for hidden in path.parent.glob(".*"):
            os.chown(hidden, 60001, 60001)

    if os.geteuid() != 0:
        print("SKIPPED planted_files: files of another user need root")
        return
    member = Server(OURS)
    for mark in ("good", "absent"):
        path = new_file()
        if mark == "good":
            path.write_bytes(b"planted")
        crash_in_check(member, path)
        give_away(path)
        assert path.with_name(f".{path.name}.{mark}").exists()
        with path.with_name(f".{path.name}.lock").open("w") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX)
            once(member.endpoint, "k", path)
            score.equal(f".{mark} is ignored", content(path), b"on trial")
            put(member, b"k", b"new")
            score.equal("and neither it nor a lock stops an update", (once(member.endpoint, "k", path, "--check", "true")[0], content(path)), (0, b"new"))
    path = new_file()
    register(member, b"a")
    assert once(member.endpoint, *LIST, path)[0] == 0
    give_away(path)
    come_back_empty(member)
    score.equal(".state causes no hold", ("register again" in once(member.endpoint, *LIST, path)[1], content(path)), (False, b""))


def named_keys():
    member = Server(OURS, flags=["--bcrypt-cost=4"])
    registrar = FrontProcess([OURCTL, "--endpoints", member.endpoint, "register", "/s/a", "here", "--ttl=3s"], 0, wait=False)
    logs(registrar, "registered")
    delete(member, b"/s/a")
    score.check("a lost key is logged", until(lambda: 'registered "/s/a" again' in registrar.tail()), registrar.tail())
    registrar.kill()
    client = Client(member.endpoint)
    for name in ("root", "app"):
        client.call("Auth/UserAdd", name=name, password="pw")
    client.call("Auth/UserGrantRole", user="root", role="root")
    client.call("Auth/AuthEnable")
    for words, subject in ((["register", "k", "v"], 'key "k"'), (["follow", "k", new_file()], 'key "k"'),
                           (["follow", "--once", *LIST, new_file()], 'prefix "/s/"')):
        errors = run([OURCTL, "--endpoints", member.endpoint, "--user=app:pw", *map(str, words)])[2]
        score.check(f"{words[0]} names what is denied", f"permission denied for the {subject}" in errors, errors)


def lines():
    member, path = Server(OURS), new_file()
    reloads = path.with_name("reloads")
    register(member, b"a")
    process = follower(member.endpoint, *LIST, path, "--", "sh", "-c", f"echo $(cat {path}) >> {reloads}")
    assert until(lambda: content(reloads)), process.tail()
    register(member, b"a")
    put(member, b"/s/x", b"a:80; server b:80")
    logs(process, '"/s/x" is left out')
    register(member, b"b")
    score.check("only a changed list causes a reload", until(lambda: content(reloads) == b"server a:80;\nserver a:80; server b:80;\n"), content(reloads))
    score.equal("one line for each valid key", content(path), b"server a:80;\nserver b:80;\n")
    delete(member, b"/s/a")
    delete(member, b"/s/b")
    score.check("the last deregistration is not held", until(lambda: content(path) == b"") and "vanished" not in process.tail(), process.tail())
    score.equal("an entry is logged once", process.tail().count("left out"), 1)
    for words in (["k", "--line", "{value}"], ["k", "--prefix", "--line", ""], ["k", "--prefix", "--line", "{Value}"], ["k", "--check", ""]):
        score.check(f"{words} is refused", "Error: --" in once(member.endpoint, *words, path)[1])


def empty_cluster(binary=OURS):
    member, path = Server(binary), new_file()
    register(member, b"a")
    register(member, b"b")
    process = follower(member.endpoint, *LIST, path)
    assert until(path.with_name(f".{path.name}.state").exists), process.tail()
    come_back_empty(member)
    logs(process, "register again")
    process.kill()
    register(member, b"a")
    register(member, b"c")
    for _ in range(5):
        put(member, b"other", b"")
    process = follower(member.endpoint, *LIST, path)
    logs(process, "register again")
    score.equal("a list with a newcomer is held, also after a restart at a higher revision", content(path), b"server a:80;\nserver b:80;\n")
    register(member, b"b")
    score.check("a complete one is not", until(lambda: content(path) == b"server a:80;\nserver b:80;\nserver c:80;\n", 15), process.tail())
    process.process.terminate()
    process.process.wait(30)
    for key in (b"/s/a", b"/s/b", b"/s/c"):
        delete(member, key)
    errors = once(member.endpoint, *LIST, path)[1]
    score.equal("nor are deregistrations between two runs", ("register again" in errors, content(path)), (False, b""))


def empty_go_cluster():
    empty_cluster(GO)


def services_stay_away():
    member, path, other = Server(OURS), new_file(), new_file()
    register(member, b"a")
    process = follower(member.endpoint, *LIST, path)
    logs(process, "wrote")
    assert once(member.endpoint, *LIST, other)[0] == 0
    come_back_empty(member)
    code, errors = once(member.endpoint, *LIST, other)
    score.equal("--once waits, and then writes the empty list", (code, "register again" in errors, content(other)), (0, True, b""))
    score.check("so does the daemon", until(lambda: content(path) == b""), process.tail())


def permissions():
    def acl(user):
        """As the kernel stores it: the owner may write, one other user may read, and the group may not."""
        entries = [(1, 6, -1), (2, 4, user), (4, 0, -1), (16, 4, -1), (32, 0, -1)]
        return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)

    def everything(path):
        status = path.stat()
        return status.st_mode, status.st_uid, status.st_gid, {name: os.getxattr(path, name) for name in os.listxattr(path)}

    member, listed = Server(OURS), new_file()
    plain, link, pipe = (listed.with_name(name) for name in ("plain", "link", "pipe"))
    for path in (listed, plain):
        path.write_bytes(b"old")
        if os.geteuid() == 0:
            os.chown(path, 60001, 60002)
        path.chmod(0o4640)
    os.setxattr(listed, "system.posix_acl_access", acl(60003))
    os.setxattr(listed, "user.label", b"\0\xff")
    os.setxattr(listed, "user.empty", b"")
    os.setxattr(listed.parent, "system.posix_acl_default", acl(60004))
    link.symlink_to(listed.name)
    for value, flags in ((b"new", []), (b"checked", ["--check", "true"])):
        put(member, b"k", value)
        for path in (link, plain):
            before = everything(path)
            score.equal(f"{path.name} keeps all it had {flags}", (once(member.endpoint, "k", path, *flags)[0], content(path), everything(path)),
                        (0, value, before))
    score.check("a link stays a link", link.is_symlink())
    os.mkfifo(pipe)
    link.unlink()
    link.symlink_to(pipe.name)
    for path in (pipe, link, listed.parent):
        score.check(f"{path.name} is refused", "not a regular file" in once(member.endpoint, "k", path)[1])


score.run([stale_answers, same_revision, check_and_roll_back, hanging_check, broken_neighbor, repaired_file, second_follower, planted_files, named_keys, lines,
           empty_cluster, empty_go_cluster, services_stay_away, permissions])
