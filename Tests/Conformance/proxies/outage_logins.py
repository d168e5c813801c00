"""A mirror with --cache-credentials: programs start, log in and read while all members are down.

usage: outage_logins.py [part ...]
"""
import json
import pathlib
import time

from support import certified, originals
from support.clusters import Cluster
from support.fronts import ENV, FrontProcess, Watch, fetch
from support.lib import GO, GOCTL, OURCTL, OURS, Client, Score, Server, free_port, message, run, scratch, until
from support.outages import (CACHING, DENIED, INVALID_TOKEN, NO_TOKEN, UNAVAILABLE, USERS, WRONG_PASSWORD, CoreDNS, log_in, metric, mirror, read,
                             restarted, secured_member, set_up, token)

score = Score("outage_logins")
# An idle mirror confirms its clients every five seconds, and no metric shows that it has.
REVIEW_SECONDS = 7


def saves(front, count):
    score.check(f"the proxy has {count} users", until(lambda: metric(front, "saved_users") == count, 60), front.tail())


def restart_in_an_outage():
    member = secured_member()
    front = mirror(member.endpoint, *CACHING)
    before, unseen = token(front, "app"), token(member, "app")
    token(front, "root")
    saves(front, 2)
    member.kill()
    front = restarted(front)
    offline = token(front, "app")
    score.equal("it reads a key that it has never read", read(front, b"/app/b", offline), b"2")
    score.equal("a write permission is no read permission", read(front, b"/secret", offline), DENIED)
    score.equal("root reads every key", read(front, b"/secret", token(front, "root")), b"3")
    score.equal("both branches of a transaction count", Client(front.endpoint).attempt(
        "KV/Txn", metadata=offline, success=[{"request_range": {"key": b"/app/a"}}], failure=[{"request_range": {"key": b"/secret"}}])[:2], DENIED)
    score.equal("a wrong password is refused", log_in(front, "app", "guess")[:2], WRONG_PASSWORD)
    score.equal("a user who has never logged in here cannot", log_in(front, "absent")[:2], UNAVAILABLE)
    score.equal("a token from before the outage still works", read(front, b"/app/a", before), b"1")
    score.equal("with its user's permissions", read(front, b"/secret", before), DENIED)
    score.equal("a token that the proxy has never seen makes its client log in again", read(front, b"/app/a", unseen), INVALID_TOKEN)
    score.equal("anonymous reads are refused", read(front, b"/app/a", None), NO_TOKEN)
    score.equal("the proxy is healthy", fetch(f"http://{front.endpoint}/health")[0], 200)
    watch = Watch(front.endpoint, offline)
    watch.create(b"/secret")
    score.check("a watch without the permission is refused", "permission denied" in watch.next(20).cancel_reason)
    watch.create(b"/app/a")
    score.check("another one opens", not watch.next(20).canceled)
    member.start()
    Client(member.endpoint).call("KV/Put", key=b"/app/a", value=b"new", metadata=token(member, "root"))
    score.equal("the stream ends before any new event", watch.replies.get(timeout=60).code().name, "UNAVAILABLE")
    score.equal("a member refuses the proxy's token", read(member, b"/app/a", offline), INVALID_TOKEN)
    score.check("and so does the proxy", until(lambda: read(front, b"/app/a", offline) == INVALID_TOKEN))
    score.equal("a new login reads the new value", read(front, b"/app/a", token(front, "app")), b"new")


def changed_users(binary=OURS):
    """The users stay idle after their login."""
    member = secured_member(binary)
    front, direct = mirror(member.endpoint, *CACHING), Client(member.endpoint)
    for name in USERS[:4]:
        token(front, name)
    saves(front, 4)
    direct.call("Auth/UserRevokeRole", name="revoked", role="reader", metadata=token(member, "root"))
    # With Go members, each user has its own time of confirmation, so the later changes do not prove that this one was seen.
    time.sleep(0 if binary == OURS else 25)
    direct.call("Auth/UserChangePassword", name="changed", password="other", metadata=token(member, "root"))
    direct.call("Auth/UserDelete", name="deleted", metadata=token(member, "root"))
    saves(front, 2)
    member.kill()
    front = restarted(front)
    score.equal("an unchanged user reads", read(front, b"/app/a", token(front, "app")), b"1")
    score.equal("a revoked permission is gone", read(front, b"/app/a", token(front, "revoked")), DENIED)
    for name in ("changed", "deleted"):
        score.equal(f"the {name} user cannot log in", log_in(front, name)[0], "error")


def go_member():
    changed_users(GO)


def lost_quorum():
    """The first login after the proxy's start must not fail: Traefik tries no second one."""
    cluster = Cluster([OURS] * 3, ["--bcrypt-cost", "4"])
    set_up(Client(cluster.leader().endpoint))
    front = mirror(cluster.endpoints, *CACHING)
    token(front, "app")
    saves(front, 1)
    for member in cluster.members[1:]:
        member.kill()
    front = restarted(front)
    score.equal("the first login succeeds", log_in(front, "app")[0], "ok")
    score.equal("the status names no leader", Client(front.endpoint).call("Maintenance/Status", metadata=token(front, "app")).leader, 0)


def without_the_setting():
    """Also when the directory has records from a time with it."""
    member = secured_member()
    front = mirror(member.endpoint, *CACHING)
    token(front, "app")
    saves(front, 1)
    member.kill()
    front.process.args.remove(*CACHING)
    front = restarted(front)
    score.equal("nobody logs in", log_in(front, "app")[0], "error")
    score.equal("the proxy is not healthy", fetch(f"http://{front.endpoint}/health")[0], 503)
    front.process.args.append(*CACHING)
    score.equal("the records are gone", metric(restarted(front), "saved_users"), 0)
    code, _, errors = run([OURS, "proxy", "--endpoints", member.endpoint, "--mirror", "all", "--data-dir", scratch("proxy"), *CACHING])
    score.check("the setting needs --stale", code != 0 and "requires --mirror and --stale" in errors, errors)


def tenant():
    member, tenants = certified.start_members([OURS, "--identity-proxies", certified.EDGE])[0], scratch("tenants")
    set_up(certified.User(member, ""))
    pathlib.Path(tenants).write_text("tenants:\n  - {name: first, users: [app], prefix: /app/}\n")
    front = mirror("https://" + member.endpoint, "--tenants-file", tenants, *certified.shown(certified.EDGE), *CACHING)
    score.equal("the tenant reads", read(front, b"a", token(front, "app")), b"1")
    saves(front, 1)
    member.kill()
    front = restarted(front)
    score.equal("also after a restart in an outage", read(front, b"b", token(front, "app")), b"2")


def first_questions():
    """The version, the status and the members, without authentication."""
    member = Server(OURS)
    front = mirror(member.endpoint)
    version = fetch(f"http://{front.endpoint}/version")
    # No metric shows that the answers are saved. They are requested as soon as the mirror follows.
    time.sleep(3)
    member.kill()
    front = restarted(front)
    score.check("/version is the member's", until(lambda: fetch(f"http://{front.endpoint}/version") == version), front.tail())
    score.check("it is marked as stale", "etcd-stale-seconds" in run(["curl", "-si", f"http://{front.endpoint}/version"])[1].lower())
    score.equal("the member list has the member", [each.name for each in Client(front.endpoint).call("Cluster/MemberList").members], ["default"])
    status = json.loads(run([OURCTL, "--endpoints", front.endpoint, "endpoint", "status", "-w", "json"])[1])[0]["Status"]
    score.equal("the status has a version and no leader", (bool(status["version"]), status.get("leader", 0)), (True, 0))


def behind_a_namespace():
    """The user's permission for /app/ must not open the key that the mirror knows by that name."""
    member, port = secured_member(), free_port()
    Client(member.endpoint).call("KV/Put", key=b"/inner/app/a", value=b"hidden", metadata=token(member, "root"))
    inner = FrontProcess([OURS, "proxy", "--endpoints", member.endpoint, "--listen-addr", f"127.0.0.1:{port}", "--data-dir", scratch("proxy"),
                          "--namespace", "/inner"], port)
    front = mirror(inner.endpoint, *CACHING)
    token(front, "app")
    score.check("the user is not saved", until(lambda: '"app" cannot use the mirror' in front.tail()), front.tail())
    token(front, "mirror")
    saves(front, 1)
    member.kill()
    score.equal("one who can read everything is", until(lambda: read(front, b"/app/a", token(front, "mirror")) == b"hidden"), True)


def several_prefixes():
    member = Server(OURS)
    Client(member.endpoint).call("KV/Put", key=b"/b/k", value=b"1")
    front = mirror(member.endpoint, prefixes="/a/,/b/")
    # The mirror must have learned that authentication is off.
    assert until(lambda: read(front, b"/b/k", None) and metric(front, "reads_total"))
    front.process.terminate()
    front.process.wait(60)
    member.kill()
    front = restarted(front)
    # Until the proxy has tried its members, it forwards reads.
    score.check("the copy is served after a restart", until(lambda: read(front, b"/b/k", None) == b"1", 10), front.tail())


def long_password():
    """The new password is longer than bcrypt allows. A login with it must not confirm the hash of the old one."""
    member = secured_member()
    front, direct, root = mirror(member.endpoint, *CACHING), Client(member.endpoint), token(member, "root")
    token(front, "app")
    saves(front, 1)
    direct.call("Auth/UserChangePassword", name="app", password="x" * 72, metadata=root)
    fresh = token(front, "app", "x" * 80)
    direct.call("KV/Put", key=b"/app/a", value=b"later", metadata=root)
    time.sleep(REVIEW_SECONDS)
    member.kill()
    score.equal("the token of the new password reads", read(front, b"/app/a", fresh), b"later")
    score.equal("the old password logs nobody in", log_in(front, "app")[0], "error")


def later_grant():
    member = secured_member()
    front = mirror(member.endpoint, *CACHING)
    before = token(front, "app")
    assert read(front, b"/app/a", before) == b"1"
    saves(front, 1)
    Client(member.endpoint).call("Auth/RoleGrantPermission", name="reader", perm=message("Permission")(permType=2, key=b"/secret"),
                                 metadata=token(member, "root"))
    time.sleep(REVIEW_SECONDS)
    after = token(front, "app")
    member.kill()
    for title, each in (("from before the grant", before), ("from after it", after), ("of the outage", token(front, "app"))):
        score.equal(f"a token {title} has the new permission", read(front, b"/secret", each), b"3")


def many_logins():
    """Together, the permissions of one user's tokens exceed what the mirror keeps for all tokens."""
    member = secured_member()
    direct, root = Client(member.endpoint), token(member, "root")
    direct.call("Auth/RoleAdd", name="wide", metadata=root)
    for team in range(100):
        prefix = b"/services/production/eu-west-1/team-%d/config" % team
        direct.call("Auth/RoleGrantPermission", name="wide", perm=message("Permission")(key=prefix + b"/", range_end=prefix + b"0"), metadata=root)
    direct.call("Auth/UserGrantRole", user="changed", role="wide", metadata=root)
    front, quiet = mirror(member.endpoint, *CACHING), token(member, "app")
    assert read(front, b"/app/a", quiet) == b"1"
    token(front, "changed")
    saves(front, 1)
    for _ in range(150):
        last = token(front, "changed")
    time.sleep(REVIEW_SECONDS)
    member.kill()
    score.equal("another user's token is not evicted", read(front, b"/app/a", quiet), b"1")
    score.equal("nor is the newest one", read(front, b"/app/a", last), b"1")


def changes_end_jwts():
    """At a Go member, each change of a role ends all JWTs, including the one with which the proxy is checking a password."""
    secret = pathlib.Path(scratch("secret"))
    secret.write_text("secret")
    member = secured_member(originals.programs("3.5")[0], f"--auth-token=jwt,priv-key={secret},sign-method=HS256")
    front, direct = mirror(member.endpoint, *CACHING), Client(member.endpoint)
    token(front, "app")
    saves(front, 1)
    for number in range(200):
        direct.call("Auth/RoleAdd", name=f"unrelated-{number}", metadata=token(member, "root"))
        direct.call("KV/Put", key=b"/app/a", value=b"new", metadata=token(member, "root"))
    time.sleep(REVIEW_SECONDS)
    member.kill()
    score.equal("the user is still saved", read(front, b"/app/a", token(front, "app")), b"new")


def only_watches():
    """The client has logged in at a member, and never reads through the proxy."""
    member = secured_member()
    front, elsewhere = mirror(member.endpoint, *CACHING), token(member, "app")
    # The mirror has no history from before it loaded the keys.
    revision = Client(member.endpoint).call("KV/Put", key=b"/app/a", value=b"new", metadata=token(member, "root")).header.revision

    def replayed():
        watch = Watch(front.endpoint, elsewhere)
        watch.create(b"/app/a", start_revision=revision)
        return [event[3] for event in watch.events(1, 20)]
    assert replayed() == [b"new"]
    time.sleep(REVIEW_SECONDS)
    member.kill()
    # Before the outage begins, a new stream fails with UNAVAILABLE. This waits for it, and shows no credential to the proxy.
    fetch(f"http://{front.endpoint}/health")
    score.equal("it opens a watch during the outage", replayed(), [b"new"])


def real_clients():
    """With TLS, users and three members, all of which are down while the proxy and its clients start."""
    members = certified.start_members(*[[OURS, "--identity-proxies", certified.EDGE]] * 3)
    set_up(certified.User(members[0], ""))
    front = mirror(",".join("https://" + each.endpoint for each in members), "--readonly", "--forward-identity", *CACHING,
                   *certified.files(""), *certified.shown(certified.EDGE))
    go = [f"--endpoints=https://{front.endpoint}", *certified.shown(""), "--user=app:pw", "--dial-timeout=20s", "--command-timeout=20s"]

    def curl(key, name, *words):
        return run(["curl", "-s", "--cacert", certified.CA, "--cert", certified.pair(name), *words, f"https://{front.endpoint}/kv{key}"])[1]
    score.equal("a password and a certificate read", (curl("/app/a", "", "-u", "app:pw"), curl("/app/a", "absent")), ("1", "1"))
    saves(front, 2)
    for member in members:
        member.kill()
    front = restarted(front)
    score.check("curl reads with a password", until(lambda: curl("/app/b", "", "-u", "app:pw") == "2"), front.tail())
    score.equal("and with a certificate", curl("/app/b", "absent"), "2")
    score.check("but not everything", "permission denied" in curl("/secret", "absent"))
    for program in (GOCTL, originals.programs("3.5")[1], OURCTL):
        score.equal(f"{program} reads", run([program, *go, "get", "/app/b"], env=ENV)[:2], (0, "/app/b\n2\n"))
    # The watches of Go's etcdctl require a leader.
    watch = FrontProcess([OURCTL, *go, "watch", "/app/b", "--rev=1"], 0, wait=False)
    dns = CoreDNS([front])
    score.equal("CoreDNS resolves a name", dns.address(), "10.0.0.7")
    members = [FrontProcess(each.process.args, each.port) for each in members]
    root = certified.User(certified.ready(members[0]), "root")
    root.call("KV/Put", key=b"/skydns/test/web", value=b'{"host":"10.0.0.8"}')
    root.call("KV/Put", key=b"/app/b", value=b"changed")
    score.check("CoreDNS gets the change", until(lambda: dns.address() == "10.0.0.8"), dns.tail())
    score.equal("curl gets it", curl("/app/b", "", "-u", "app:pw"), "changed")
    score.check("so does a watch", until(lambda: "changed" in watch.tail()), watch.tail())


score.run([restart_in_an_outage, changed_users, go_member, lost_quorum, without_the_setting, tenant, first_questions, behind_a_namespace,
           several_prefixes, long_password, later_grant, many_logins, changes_end_jwts, only_watches, real_clients])
