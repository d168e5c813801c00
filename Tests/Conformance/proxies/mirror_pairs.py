"""Two mirrors in an outage: their clients get every read, and nobody reads what was written after their access ended.

usage: mirror_pairs.py [part ...]
"""
import base64
import contextlib
import functools
import pathlib
import re
import signal
import threading
import time

from support import certified, originals
from support.fronts import ENV, FrontProcess, Watch
from support.lib import GO, GOCTL, OURCTL, OURS, Client, Score, free_port, need, run, scratch, until
from support.outages import (CACHING, DENIED, INVALID_TOKEN, UNAVAILABLE, CoreDNS, log_in, metric, mirror, read, restarted, secured_member, set_up,
                             token)
from support.own_releases import EARLIER
from support.proxies import ask
from support.relays import Relay

score = Score("mirror_pairs")
# Clients take their endpoints in turn, so this many reads reach both mirrors.
READS = 8
# How far the state that an outage serves may be behind the copy, in seconds.
LAG = 5
# A mirror accepts a token that was issued so many seconds before it lost the cluster.
CLOCK_SKEW = 60
PATIENCE = ("--dial-timeout=20s", "--command-timeout=20s")
CLOCK = b"/app/clock"


def go_programs():
    return {"3.4": GOCTL, "3.5": originals.programs("3.5")[1]}


def endpoints(fronts, scheme="http"):
    return "--endpoints=" + ",".join(f"{scheme}://{front.endpoint}" for front in fronts)


def await_saved(fronts, count):
    for front in fronts:
        assert until(lambda front=front: metric(front, "saved_users") == count, 60), front.tail()


def gets_every_read(title, attempt, expected):
    """Nothing is retried."""
    score.equal(f"{title} gets every read", [attempt() for _ in range(READS)], [expected] * READS)


def etcdctl_gets_every_read(title, *flags):
    def get(program):
        code, out, errors = run([program, *flags, *PATIENCE, "get", "/app/b", "--print-value-only"], env=ENV)
        return errors if code else out
    for release, program in go_programs().items():
        gets_every_read(f"{title}Go's etcdctl {release}", functools.partial(get, program), "2\n")


def install(link, program):
    link.unlink(missing_ok=True)
    link.symlink_to(program)


def in_place(front):
    front.process.send_signal(signal.SIGUSR2)
    outcome = until(lambda: re.search("upgrade (complete|refused)", front.text()), 90)
    assert outcome and outcome[1] == "complete", front.tail()
    return front


def upgraded_pair(first_program, upgrade):
    """With passwords and TLS: upgrade both proxies, add a user, stop all members, and restart one proxy."""
    need(first_program, "the proxy's first program")
    members, program = certified.start_members(*[[OURS]] * 3), pathlib.Path(scratch("etcd"))
    set_up(certified.User(members[0], ""))
    install(program, first_program)
    fronts = [mirror(",".join("https://" + each.endpoint for each in members), "--readonly", "--advertise-self", *CACHING, *certified.files(""),
                     *certified.shown(""), program=str(program)) for _ in range(2)]

    def flags(user):
        return [endpoints(fronts, "https"), *certified.shown(""), f"--user={user}:pw"]

    def follow_once():
        path = pathlib.Path(scratch("followed"))
        code, _, errors = run([OURCTL, *flags("app"), *PATIENCE, "follow", "--once", "/app/b", str(path)])
        return errors if code else path.read_text()

    def change(key, content):
        root = certified.User(certified.ready(members[0]), "root")
        root.call("KV/Put", key=key, value=content)
        return root

    # The user `absent` and its CoreDNS make no request from before the upgrade until the outage.
    for front in fronts:
        for name in ("app", "absent"):
            certified.User(front, "").call("Auth/Authenticate", name=name, password="pw")
    running, idle, followed = CoreDNS(fronts), CoreDNS(fronts, "absent"), pathlib.Path(scratch("followed"))
    follow = FrontProcess([OURCTL, *flags("app"), "follow", "/app/a", str(followed)], 0, wait=False)
    assert until(followed.exists), follow.tail()
    for dns in (running, idle):
        gets_every_read("before the upgrade, CoreDNS", dns.address, "10.0.0.7")
    await_saved(fronts, 2)

    install(program, OURS)
    for index, front in enumerate(fronts):
        fronts[index] = upgrade(front)
        assert until(lambda index=index: metric(fronts[index], "following")), fronts[index].tail()
    change(b"/skydns/test/web", b'{"host":"10.0.0.8"}').call("Auth/UserAdd", name="newcomer", password="pw")
    change(b"/app/a", b"before")
    # The outage must not serve a state from before the new user, which would hide that the others could not be confirmed.
    time.sleep(LAG)
    gets_every_read("after the upgrade, CoreDNS", running.address, "10.0.0.8")
    score.equal("no client is reported as unprepared", [metric(front, "unprepared_clients") for front in fronts], [0, 0])

    for member in members:
        member.kill()
    fronts[0] = restarted(fronts[0])
    for title, dns in (("a running", running), ("an idle", idle), ("a restarted", CoreDNS(fronts))):
        gets_every_read(f"{title} CoreDNS", dns.address, "10.0.0.8")
    etcdctl_gets_every_read("", *flags("app"))
    etcdctl_gets_every_read("as the idle user, ", *flags("absent"))
    gets_every_read("follow", follow_once, "2")
    score.equal("a running follow keeps its file", (follow.process.poll(), followed.read_text()), (None, "before"))

    members[:] = [FrontProcess(each.process.args, each.port) for each in members]
    change(b"/skydns/test/web", b'{"host":"10.0.0.9"}')
    change(b"/app/a", b"after")
    score.check("afterwards, CoreDNS gets a change", until(lambda: {running.address() for _ in range(READS)} == {"10.0.0.9"}), running.tail())
    score.check("and so does follow", until(lambda: followed.read_text() == "after"), follow.tail())


def pair_with(*names):
    """A member, and two mirrors that have saved these users."""
    member = secured_member()
    fronts = [mirror(member.endpoint, *CACHING) for _ in range(2)]
    for front in fronts:
        for name in names:
            token(front, name)
    await_saved(fronts, len(names))
    return member, *fronts


def outage_tokens():
    member, first, second = pair_with("app", "root")
    member.kill()
    issued = token(first, "app")
    score.equal("the token of one mirror works at the other", read(second, b"/app/a", issued), b"1")
    score.equal("with its user's permissions", read(second, b"/secret", issued), DENIED)
    text = issued[0][1]
    altered = [text[:place] + ("B" if text[place] == "A" else "A") + text[place + 1:] for place in range(0, len(text) - 1, 5)]
    score.equal("an altered token does not", [each for each in altered if read(second, b"/app/a", (("token", each),)) == b"1"], [])
    first.kill()
    score.equal("the token outlives the mirror that issued it", read(second, b"/app/b", issued), b"2")
    second = restarted(second)
    score.equal("and a restart of the other", read(second, b"/app/b", issued), b"2")

    member.start()
    Client(member.endpoint).call("KV/Put", key=b"/app/a", value=b"new", metadata=token(member, "root"))
    score.equal("a member refuses it", read(member, b"/app/a", issued), INVALID_TOKEN)
    assert until(lambda: read(second, b"/app/a", token(second, "app")) == b"new" and metric(second, "following")), second.tail()
    score.equal("so does the mirror once the cluster is back", read(second, b"/app/a", issued), INVALID_TOKEN)
    return member, second, issued


def later_outage():
    member, second, issued = outage_tokens()
    time.sleep(CLOCK_SKEW + LAG)
    member.kill()
    score.equal("in a later outage, a new login works", read(second, b"/app/a", token(second, "app")), b"new")
    score.equal("but not the old token", read(second, b"/app/a", issued), INVALID_TOKEN)


def known_to_one():
    member, first, second = pair_with("root")
    empty = mirror(member.endpoint, *CACHING)
    token(first, "app")
    await_saved([first], 2)
    member.kill()
    for title, other in (("knows other users", second), ("knows nobody", empty)):
        score.equal(f"a mirror that {title} sends a login to the next endpoint", log_in(other, "app")[:2], UNAVAILABLE)
        for fronts in ([first, other], [other, first]):
            etcdctl_gets_every_read(f"beside a mirror that {title}, ", endpoints(fronts), "--user=app:pw")


def one_cut_off():
    """One mirror issues its own tokens, which the cluster behind the other one refuses."""
    member, port = secured_member(), free_port()
    relay = Relay(port, member.client)
    fronts = [mirror(endpoint, "--refresh-interval=0s", *CACHING) for endpoint in (f"127.0.0.1:{port}", member.endpoint)]
    for front in fronts:
        token(front, "app")
    running = CoreDNS(fronts, scheme="http")
    gets_every_read("before the partition, CoreDNS", running.address, "10.0.0.7")
    await_saved(fronts, 1)
    relay.swallows = lambda *_: True
    assert until(lambda: log_in(fronts[0], "app")[1].header.stale_seconds), fronts[0].tail()

    def logins():
        return sum(map(float, re.findall(r'^grpc_server_started_total\{.*"Authenticate".* (\S+)$', member.get("/metrics"), re.M)))
    for title, dns in (("a running", running), ("a restarted", CoreDNS(fronts, scheme="http"))):
        gets_every_read(f"{title} CoreDNS", dns.address, "10.0.0.7")
        before, began = logins(), time.monotonic()
        gets_every_read(f"later, {title} CoreDNS", dns.address, "10.0.0.7")
        count = logins() - before
        score.check("and logs in about once a second, not for each read", count <= 2 + time.monotonic() - began, count)
    for order in (fronts, fronts[::-1]):
        etcdctl_gets_every_read("", endpoints(order), "--user=app:pw")
    relay.close()


class Clock:
    """Keeps writing the time into a key, as root. The time is taken before each write."""

    def __init__(self, member):
        self.member, self.client, self.root = member, Client(member.endpoint), token(member, "root")
        self.lock, self.stopped = threading.Lock(), threading.Event()
        self.first_revision = self.write()
        self.thread = threading.Thread(target=self.keep_writing, daemon=True)
        self.thread.start()

    def call(self, method, **fields):
        """Go etcd invalidates all JWTs at each change of a user."""
        with self.lock:
            reply = self.client.call(method, metadata=self.root, **fields)
            if method.startswith("Auth/"):
                self.root = token(self.member, "root")
            return reply

    def write(self):
        return self.call("KV/Put", key=CLOCK, value=repr(time.monotonic()).encode()).header.revision

    def keep_writing(self):
        while not self.stopped.wait(0.02):
            self.write()

    def end_access(self, name):
        """Returns a time after which the user has no access. The name begins with the way in which it loses that."""
        method, fields = {"deleted": ("UserDelete", {}), "revoked": ("UserRevokeRole", {"role": "reader"}),
                          "changed": ("UserChangePassword", {"password": "other"})}[name.split("-")[0]]
        self.call("Auth/" + method, name=name, **fields)
        return time.monotonic()

    def stop(self, fronts):
        """Returns the revision of the last write, once these mirrors have it."""
        self.stopped.set()
        self.thread.join()
        revision = self.write()
        assert until(lambda: all(metric(front, "revision") >= revision for front in fronts)), fronts[0].tail()
        return revision


def readings(front, name, metadata, clock, revision):
    """The newest time that each way of reading shows to a user. The ways that fail are left out."""
    found, client = {}, Client(front.endpoint)
    login = log_in(front, name)
    credentials = {"old token": metadata} | ({"new token": (("token", login[1].token),)} if login[0] == "ok" else {})
    for kind, each in credentials.items():
        for way, fields in (("range", {}), ("serializable", {"serializable": True}), ("last revision", {"revision": revision})):
            if (reply := client.attempt("KV/Range", key=CLOCK, metadata=each, timeout=8, **fields))[0] == "ok":
                found[way, kind] = float(reply[1].kvs[0].value)
        if (reply := client.attempt("KV/Txn", success=[{"request_range": {"key": CLOCK}}], metadata=each, timeout=8))[0] == "ok":
            found["transaction", kind] = float(reply[1].responses[0].response_range.kvs[0].value)
        with contextlib.closing(Watch(front.endpoint, each)) as watch:
            watch.create(CLOCK, start_revision=clock.first_revision)
            while hasattr(reply := watch.next(0.5), "events") and not reply.canceled:
                for event in reply.events:
                    found["watch", kind] = float(event.kv.value)
    basic = "Basic " + base64.b64encode(f"{name}:pw".encode()).decode()
    for kind, header in (("old token", metadata[0][1]), ("password", basic)):
        if (reply := ask(front.port, "GET", "/kv" + CLOCK.decode(), fields=[("Authorization", header)])).status == 200:
            found["/kv/", kind] = float(reply.body)
    client.close()
    return found


def readers_of(member, fronts, names):
    """Adds these users, who then read at each mirror. Returns the clock, and the tokens by port and name."""
    clock = Clock(member)
    for name in names:
        clock.call("Auth/UserAdd", name=name, password="pw")
        clock.call("Auth/UserGrantRole", user=name, role="reader")
    tokens = {(front.port, name): token(front, name) for front in fronts for name in ("app", *names)}
    for front in fronts:
        for name in ("app", *names):
            assert isinstance(read(front, CLOCK, tokens[front.port, name]), bytes), front.tail()
            assert ask(front.port, "GET", "/kv" + CLOCK.decode(), fields=[("Authorization", tokens[front.port, name][0][1])]).status == 200
    await_saved([front for front in fronts if CACHING[0] in front.process.args], len(names) + 1)
    return clock, tokens


def reads_nothing_newer(title, front, ends, tokens, clock, revision):
    for name, end in ends.items():
        found = readings(front, name, tokens[front.port, name], clock, revision)
        score.equal(f"{title}: {name} reads nothing that was written later", {way: seen - end for way, seen in found.items() if seen > end}, {})


def ended_access(binary, is_signed):
    """Idle users lose their access well before and just before the outage. One mirror has --cache-credentials, and the other does not."""
    secret = pathlib.Path(scratch("secret"))
    secret.write_text("secret")
    member = secured_member(binary, *[f"--auth-token=jwt,priv-key={secret},sign-method=HS256"] * is_signed)
    saving, plain = mirror(member.endpoint, *CACHING), mirror(member.endpoint)
    early, late = ([f"{way}-{when}" for way in ("deleted", "revoked", "changed")] for when in ("early", "late"))
    clock, tokens = readers_of(member, [saving, plain], early + late)
    ends = {name: clock.end_access(name) for name in early}
    # Longer than the lag, so that the users who have lost their access must not hold the others back.
    time.sleep(LAG + 2)
    ends |= {name: clock.end_access(name) for name in late}
    revision, last_write = clock.stop([saving, plain]), time.monotonic()
    member.kill()

    def check(title, front, ways):
        found = readings(front, "app", tokens[front.port, "app"], clock, revision)
        score.check(f"{title}: an unchanged user reads", ways <= {way for way, _ in found}, found)
        score.equal(f"{title}: at most {LAG} seconds behind", {way: last_write - seen for way, seen in found.items() if last_write - seen > LAG}, {})
        reads_nothing_newer(title, front, ends, tokens, clock, revision)
    every_way = {"range", "serializable", "transaction", "watch", "/kv/"}
    check("with saved users", saving, every_way)
    # The changes have ended the JWT at a Go member, and this mirror accepts no login.
    check("without", plain, set() if is_signed and binary != OURS else {"range", "serializable", "/kv/"})
    saving.kill()
    check("after a crash of the proxy", restarted(saving), every_way)


def ended_while_down(binary):
    """The proxy catches up on writes that its saved users may not see, and crashes again together with the member."""
    member = secured_member(binary)
    front, names = mirror(member.endpoint, *CACHING), ["deleted-user", "revoked-user", "changed-user"]
    clock, tokens = readers_of(member, [front], names)
    # A crash loses the users that were saved in the last two seconds.
    folder = pathlib.Path(front.process.args[front.process.args.index("--data-dir") + 1], "mirror")
    for name in ("app", *names):
        assert until(lambda name=name: any(f'"name":"{name}"'.encode() in file.read_bytes() for file in folder.glob("*.db"))), front.tail()
    front.kill()
    ends = {name: clock.end_access(name) for name in names}
    front = restarted(front)
    revision = clock.stop([front])
    member.kill()
    reads_nothing_newer("in the outage", front, ends, tokens, clock, revision)
    front.kill()
    front = restarted(front)
    reads_nothing_newer("after another crash", front, ends, tokens, clock, revision)
    if binary == OURS:
        score.equal("an unchanged user reads", read(front, b"/app/a", token(front, "app")), b"1")


def refused_certificates():
    """The members stop accepting a user through the proxy: one gets the root role and one is deleted, and then the proxy is no longer listed."""
    member = certified.start_members([OURS, "--identity-proxies", certified.EDGE])[0]
    set_up(certified.User(member, ""))
    fronts = [mirror("https://" + member.endpoint, "--forward-identity", *flags, *certified.files(""), *certified.shown(certified.EDGE))
              for flags in (CACHING, ())]

    def reads(name):
        return [certified.User(front, name).attempt("KV/Range", key=b"/app/a", timeout=8)[0] == "ok" for front in fronts]

    def refuses(*names):
        for name in names:
            assert until(lambda name=name: not any(reads(name))), name
        # An idle mirror confirms its clients every five seconds.
        time.sleep(LAG + 2)
        member.kill()
        # The first request waits until the proxies have detected the outage.
        for name in names * 2:
            score.equal(f"{name} does not read again in the outage", reads(name), [False, False])
    for name in ("app", "changed", "deleted"):
        assert all(reads(name)), name
    await_saved(fronts[:1], 3)
    root = certified.User(member, "root")
    root.call("Auth/UserGrantRole", user="changed", role="root")
    root.call("Auth/UserDelete", name="deleted")
    refuses("changed", "deleted")
    score.equal("an unchanged user does", reads("app"), [True, True])
    member = certified.ready(FrontProcess(["another" if word == certified.EDGE else word for word in member.process.args], member.port))
    assert until(lambda: all(metric(front, "following") for front in fronts))
    refuses("app")


def secrets_on_disk():
    member, password = secured_member(), "correct-horse-battery"
    Client(member.endpoint).call("Auth/UserChangePassword", name="app", password=password, metadata=token(member, "root"))
    front = mirror(member.endpoint, *CACHING)
    tokens = [token(front, "app", password)]
    assert read(front, b"/app/a", tokens[0]) == b"1"
    await_saved([front], 1)
    member.kill()
    tokens.append(token(front, "app", password))
    front = restarted(front)
    score.equal("both tokens work after a restart", [read(front, b"/app/a", each) for each in tokens], [b"1", b"1"])
    front.stop()
    folder = pathlib.Path(front.process.args[front.process.args.index("--data-dir") + 1])
    content = b"".join(path.read_bytes() for path in folder.rglob("*") if path.is_file())
    assert b"/skydns/test/web" in content
    # A simple token ends with a Raft index, which is easy to guess.
    for secret in (password, tokens[0][0][1].split(".")[0], tokens[1][0][1][-32:]):
        forms = [secret.encode(), secret.encode().hex().encode(), base64.b64encode(secret.encode())[:-4]]
        score.equal(f"the files do not contain {secret}", [form for form in forms if form in content], [])


score.run({
    "restarts": lambda: upgraded_pair(OURS, restarted), "in_place": lambda: upgraded_pair(OURS, in_place),
    "earlier_release": lambda: upgraded_pair(EARLIER, restarted), "earlier_release_in_place": lambda: upgraded_pair(EARLIER, in_place),
    "ended_access": lambda: ended_access(OURS, False), "ended_jwt": lambda: ended_access(OURS, True),
    "ended_at_34": lambda: ended_access(GO, False), "ended_jwt_at_34": lambda: ended_access(GO, True),
    "ended_at_35": lambda: ended_access(originals.programs("3.5")[0], False), "ended_jwt_at_35": lambda: ended_access(originals.programs("3.5")[0], True),
    "ended_while_down": lambda: ended_while_down(OURS), "ended_while_down_at_34": lambda: ended_while_down(GO),
    **{part.__name__: part for part in (outage_tokens, later_outage, known_to_one, one_cut_off, refused_certificates, secrets_on_disk)}})
