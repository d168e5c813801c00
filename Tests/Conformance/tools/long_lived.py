"""The client of the commands that run until they are stopped: failover, and passwords in files.

usage: long_lived.py [part ...]
"""
import os
import pathlib
import signal
import time

from support.clusters import Cluster
from support.fronts import FrontProcess, etcd_proxy, fetch
from support.lib import GO, OURCTL, OURS, Client, Score, Server, free_port, run, scratch, until, value
from support.relays import Relay

score = Score("long_lived")


def tool(endpoints, *words):
    return FrontProcess([OURCTL, "--endpoints", endpoints, *words], 0, wait=False)


def content(path):
    return path.read_bytes() if path.exists() else None


class Commands:
    """One of each kind. They depend on the key `k`, and hold the keys under `/held/`."""

    def __init__(self, endpoints, ttl, *flags):
        self.file, self.destination = pathlib.Path(scratch("followed")), Server(OURS)
        self.register, self.lock, self.watch, self.follow, self.copy = self.all = [
            tool(endpoints, *flags, *words) for words in (
                ["register", "/held/service", "up", f"--ttl={ttl}s"], ["lock", "/held/lock", f"--ttl={ttl}"], ["watch", "k", "--rev=1"],
                ["follow", "k", str(self.file)], ["make-mirror", "--prefix=k", self.destination.endpoint])]

    def tails(self):
        return "\n".join(f"{each.process.args[3:]}\n{each.tail(8)}" for each in self.all)

    def see(self, text, seconds=40):
        copied = Client(self.destination.endpoint)
        return until(lambda: text in self.watch.text() and content(self.file) == text.encode()
                     and [pair.value for pair in copied.call("KV/Range", key=b"k").kvs] == [text.encode()], seconds)


def held(client, **options):
    return [(pair.key, pair.create_revision) for pair in client.call("KV/Range", key=b"/held/", range_end=b"/held0", **options).kvs]


def frozen_members(binary=OURS):
    """The commands can reach only one member at the start. The two others come back, and that one freezes."""
    cluster = Cluster([binary] * 3)
    leader = cluster.leader()
    victim = next(member for member in cluster.members if member is not leader)
    others = [member for member in cluster.members if member is not victim]
    relays = [ClosedRelay(member) for member in others]
    commands = Commands(",".join([victim.endpoint, *(relay.endpoint for relay in relays)]), 4)
    client = Client(leader.endpoint)
    client.call("KV/Put", key=b"k", value=b"first")
    assert commands.see("first") and until(lambda: len(held(client)) == 2), commands.tails()
    before = held(client)
    for relay in relays:
        relay.open()
    score.check("each command connects to the endpoints that it does not need yet", until(lambda: all(relay.count >= 5 for relay in relays)))
    victim.process.send_signal(signal.SIGSTOP)
    frozen_at = time.time()
    client.call("KV/Put", key=b"k", value=b"second")
    score.check("the watches move", commands.see("second"), commands.tails())
    score.budget("sooner than HTTP/2 pings would notice", time.time() - frozen_at < 10, time.time() - frozen_at)
    time.sleep(max(0, frozen_at + 5 - time.time()))
    score.equal("the keys outlast their TTL", held(client), before)
    for each in (commands.register, commands.lock):
        each.process.send_signal(signal.SIGINT)
    score.equal("a stop removes them", ([each.process.wait(30) for each in (commands.register, commands.lock)], held(client)), ([0, 0], []))


def frozen_go_members():
    frozen_members(GO)


class ClosedRelay(Relay):
    """Refuses connections until it is opened."""

    def __init__(self, member):
        self.ports = free_port(), int(member.endpoint.split(":")[1])
        self.endpoint = f"127.0.0.1:{self.ports[0]}"

    def open(self):
        super().__init__(*self.ports)


class SlowRelay(ClosedRelay):
    delay = 0

    def swallows(self, piece, connection, is_reply):
        time.sleep(self.delay * is_reply)
        return False


def slow_endpoints():
    """Each endpoint in turn delays its replies by more than a renewal may take."""
    member = Server(OURS)
    relays, client = [SlowRelay(member) for _ in range(3)], Client(member.endpoint)
    for relay in relays:
        relay.open()
    commands = Commands(",".join(relay.endpoint for relay in relays), 3)
    assert until(lambda: len(held(client)) == 2), commands.tails()
    before = held(client)
    for number, relay in enumerate(relays):
        relay.delay = 2.5
        time.sleep(4)
        client.call("KV/Put", key=b"k", value=b"value%d" % number)
        score.check("a change arrives", commands.see(f"value{number}"), commands.tails())
        relay.delay = 0
    score.equal("no key was lost", held(client), before)


def stale_endpoint():
    """`register` starts at a mirror that is cut off, and must not stay there."""
    member = Server(OURS)
    link, direct = etcd_proxy(member.endpoint), ClosedRelay(member)
    mirror = etcd_proxy(link.endpoint, "--mirror=all", "--stale=always")
    assert until(lambda: value(fetch(f"http://{mirror.endpoint}/metrics")[1], "etcd_proxy_mirror_following") == 1), mirror.tail()
    link.kill()
    registrar = tool(f"{mirror.endpoint},{direct.endpoint}", "register", "/held/service", "up")
    assert until(lambda: "unavailable" in registrar.text()), registrar.tail()
    direct.open()
    score.check("the service is listed", until(lambda: held(Client(member.endpoint))), registrar.tail())


class QueueRelay(SlowRelay):
    """Becomes slow once a reply has named the holder of a lock, and notices when the client watches that key."""
    holder, is_watched = None, False

    def passed(self, piece, connection, is_reply):
        if self.holder in piece and is_reply:
            self.delay = 1.5
        elif self.holder in piece:
            self.delay, self.is_watched = 0, True


def lock_beside_stale_mirror():
    """The read of the queue is slow at the member, so it also goes to a mirror that has never seen the holder."""
    member, ran = Server(OURS), pathlib.Path(scratch("ran"))
    link, direct, client = etcd_proxy(member.endpoint), QueueRelay(member), Client(member.endpoint)
    mirror = etcd_proxy(link.endpoint, "--mirror=all", "--stale=always")
    assert until(lambda: value(fetch(f"http://{mirror.endpoint}/metrics")[1], "etcd_proxy_mirror_following") == 1), mirror.tail()
    link.kill()
    assert until(lambda: run([OURCTL, "--endpoints", mirror.endpoint, "get", "k"])[0] == 0), mirror.tail()
    holder = tool(member.endpoint, "lock", "/held/lock")
    [(direct.holder, _)] = until(lambda: held(client))
    direct.open()
    waiter = tool(f"{direct.endpoint},{mirror.endpoint}", "lock", "/held/lock", "--ttl=60", "touch", str(ran))
    assert until(lambda: direct.is_watched or waiter.process.poll() is not None, 60), waiter.tail()
    score.check("the second command waits", waiter.process.poll() is None and not ran.exists(), waiter.tail())
    holder.process.send_signal(signal.SIGINT)
    score.check("and runs once the lock is free", until(ran.exists, 60), waiter.tail())


def watch_in_another_cluster():
    member, other = Server(OURS), Server(OURS)
    relay = ClosedRelay(member)
    relay.open()
    Client(member.endpoint).call("KV/Put", key=b"k", value=b"first")
    for _ in range(3):
        Client(other.endpoint).call("KV/Put", key=b"k", value=b"foreign")
    watch = tool(relay.endpoint, "watch", "k", "--rev=1")
    assert until(lambda: "first" in watch.text()), watch.tail()
    relay.target = other.client
    member.kill()
    score.check("the watch ends with an error", until(watch.process.poll, 40) and "another cluster" in watch.text(), watch.tail())
    score.check("and shows no event of that cluster", "foreign" not in watch.text(), watch.tail())


def rotated_password():
    member, file = Server(OURS, flags=["--bcrypt-cost=4"]), pathlib.Path(scratch("password"))
    client = Client(member.endpoint)
    for name in ("root", "app"):
        client.call("Auth/UserAdd", name=name, password="one")
        client.call("Auth/UserGrantRole", user=name, role="root")
    client.call("Auth/AuthEnable")

    def root():
        return {"metadata": [("token", client.call("Auth/Authenticate", name="root", password="one").token)]}

    def restart():
        nonlocal client
        client.close()
        member.kill()
        member.start()
        client = Client(member.endpoint)

    def all_see(event, text):
        client.call("KV/Put", key=b"k", value=text.encode(), **root())
        score.check(f"the commands work {event}", commands.see(text), commands.tails())
        score.check("so does the mirror", until(lambda: value(fetch(f"http://{mirror.endpoint}/metrics")[1], "etcd_proxy_mirror_following") == 1),
                    mirror.tail())

    file.write_bytes(b"one\n")
    login = ["--user=app", f"--password-file={file}"]
    commands = Commands(member.endpoint, 15, *login)
    mirror = etcd_proxy(member.endpoint, "--mirror=all", "--mirror-user=app", f"--mirror-password-file={file}")
    all_see("at the start", "first")
    assert until(lambda: len(held(client, **root())) == 2), commands.tails()
    before = held(client, **root())
    file.write_bytes(b"\xef\xbb\xbftwo\r\n")
    restart()
    all_see("while the file is ahead of the cluster", "second")
    client.call("Auth/UserChangePassword", name="app", password="two", **root())
    all_see("after the rotation", "third")
    client.call("Auth/UserChangePassword", name="app", password="three", **root())
    restart()
    assert until(lambda: "authentication failed" in commands.follow.text() and "authentication failed" in commands.watch.text()), commands.tails()
    file.write_text("three", encoding="utf-16")
    all_see("after the file was behind the cluster", "fourth")
    score.equal("no key was lost", (held(client, **root()), [each.process.poll() for each in commands.all]), (before, [None] * 5))

    for flags, reason in ((login[1:], "needs --user"), ([*login, "--password=x"], "cannot be combined"), (["--user=app:x", login[1]], "cannot be combined"),
                          ([login[0], login[1] + ".missing"], "no such file"), ([login[0], "--password-file=/dev/null"], "is empty")):
        code, _, errors = run([OURCTL, "--endpoints", member.endpoint, *flags, "get", "k"])
        score.check(f"{flags} is refused", code != 0 and reason in errors, errors)
    variables = dict(os.environ, ETCDCTL_USER="app", ETCDCTL_PASSWORD_FILE="/dev/stdin")
    score.equal("the variable can name a pipe", run([OURCTL, "--endpoints", member.endpoint, "get", "k"], input="three\n", env=variables),
                (0, "k\nfourth\n", ""))


score.run([frozen_members, frozen_go_members, slow_endpoints, stale_endpoint, lock_beside_stale_mirror, watch_in_another_cluster, rotated_password])
