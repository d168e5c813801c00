"""A mirror while authentication is enabled, its token is lost, or its rights change.

usage: mirror_users.py [part ...]
"""
import time

from support.fronts import Watch, etcd_proxy, fetch, value
from support.lib import OURS, Client, Score, Server, message, scratch, until

score = Score("mirror_users")
ANONYMOUS = ("error", 3)
PERMISSION_DENIED = ("error", 7)
OUT_OF_RANGE = ("error", 11)


def member_with_users():
    """Has the users root and mirror, but authentication is still off."""
    member = Server(OURS, flags=["--bcrypt-cost", "4"])
    client = Client(member.endpoint)
    client.call("KV/Put", key=b"k", value=b"first")
    for name in ("root", "mirror"):
        client.call("Auth/UserAdd", name=name, password="pw")
        client.call("Auth/RoleAdd", name=name)
        client.call("Auth/UserGrantRole", user=name, role=name)
    client.call("Auth/RoleGrantPermission", name="mirror", perm=message("Permission")(permType=0, key=b"\0", range_end=b"\0"))
    return member, client


def sign_in(client, name="root"):
    return (("token", client.call("Auth/Authenticate", name=name, password="pw", wait=True).token),)


def mirror(member, data, *flags):
    return etcd_proxy(member.endpoint, "--mirror", "all", "--stale", "always", "--data-dir", data, *flags)


def serves_from_its_copy(front, **options):
    client = Client(front.endpoint)

    def answered():
        return value(fetch("http://%s/metrics" % front.endpoint)[1], "etcd_proxy_mirror_reads_total")
    return until(lambda: client.attempt("KV/Range", key=b"k", **options)[0] == "ok" and answered() > 0)


def keeps_following():
    member, direct = member_with_users()
    # A copy that is too old would pass reads to the member, which hides that it has stopped following.
    front = mirror(member, scratch("proxy"), "--mirror-user", "mirror:pw", "--max-staleness", "1h")
    score.check("the mirror serves", serves_from_its_copy(front))

    def follows(event):
        token = sign_in(direct)
        direct.call("KV/Put", key=b"k", value=event.encode(), metadata=token)
        client = Client(front.endpoint)
        assert until(lambda: client.attempt("Maintenance/Status", metadata=token)[0] == "ok"), front.tail()
        score.check("the copy is current after " + event, until(lambda: client.call(
            "KV/Range", key=b"k", serializable=True, metadata=token).kvs[0].value == event.encode(), 20), front.tail())
        watch = Watch(front.endpoint, token)
        watch.create(b"k")
        score.check("a watch opens after " + event, watch.next(20).created)
        direct.call("KV/Put", key=b"k", value=b"next", metadata=token)
        score.equal("it gets events after " + event, [each[3] for each in watch.events(1, 20)], [b"next"])

    direct.call("Auth/AuthEnable")
    follows("enabling authentication")
    score.check("the log names the interruption", until(lambda: "a member cancelled its watch" in front.tail(100)), front.tail())
    direct.call("Auth/UserRevokeRole", name="mirror", role="mirror", metadata=sign_in(direct))
    direct.call("Auth/UserGrantRole", user="mirror", role="mirror", metadata=sign_in(direct))
    follows("a role was revoked and granted again")
    member.kill()
    member.start()
    # The test's own client may still hold its connection to the killed process.
    assert until(lambda: direct.attempt("Auth/Authenticate", name="root", password="pw")[0] == "ok")
    follows("a restart of the member")


def restart_in_an_outage():
    """A copy that was made while authentication was off must not be served to everybody once it is on."""
    member, direct = member_with_users()
    directories = [scratch("proxy") for _ in range(2)]
    fronts = [mirror(member, directories[0], "--mirror-user", "mirror:pw"), mirror(member, directories[1])]
    for index, front in enumerate(fronts):
        score.check("the mirror serves", serves_from_its_copy(front))
        # A clean stop records that authentication is off.
        front.process.terminate()
        front.process.wait(60)
        fronts[index] = mirror(member, directories[index], *["--mirror-user", "mirror:pw"] * (index == 0))
        score.check("it serves after a restart", serves_from_its_copy(fronts[index]))
    direct.call("Auth/AuthEnable")
    for front in fronts:
        client = Client(front.endpoint)
        score.check("anonymous reads are refused", until(lambda client=client: client.attempt("KV/Range", key=b"k")[:2] == ANONYMOUS))
    member.kill()
    for front, data in zip(fronts, directories, strict=True):
        score.equal("also during an outage", Client(front.endpoint).attempt("KV/Range", key=b"k", timeout=3)[0], "error")
        front.kill()
        client = Client(mirror(member, data).endpoint)
        for serializable in (False, True):
            score.equal("and after a restart", client.attempt("KV/Range", key=b"k", serializable=serializable, timeout=6)[0], "error")


def mirror_with_former_reader():
    """The reader has read `k` from the mirror, and then lost its role. Returns the member, a client of the mirror, and two tokens."""
    member, direct = member_with_users()
    direct.call("Auth/UserAdd", name="reader", password="pw")
    direct.call("Auth/UserGrantRole", user="reader", role="mirror")
    direct.call("Auth/AuthEnable")
    front = mirror(member, scratch("proxy"), "--mirror-user", "mirror:pw")
    client, root, reader = Client(front.endpoint), sign_in(direct), sign_in(direct, "reader")
    score.check("the mirror serves the reader", serves_from_its_copy(front, metadata=reader))
    direct.call("Auth/UserRevokeRole", name="reader", role="mirror", metadata=root)
    return member, client, root, reader


def only_root_reads_during_outage(member, client, root, reader):
    member.kill()
    score.equal("root reads during the outage", client.attempt("KV/Range", key=b"k", metadata=root, timeout=20)[0], "ok")
    score.equal("the former reader does not", client.attempt("KV/Range", key=b"k", metadata=reader, timeout=6)[0], "error")


def forwarded_reads():
    """The last verdict on a read applies during an outage, even if the mirror forwarded that read."""
    member, client, root, reader = mirror_with_former_reader()
    # The mirror forwards reads at a revision that it lacks. They are repeated, because it caches a verdict for up to a second.
    for _ in range(8):
        replies = [client.attempt("KV/Range", key=b"k", revision=1000, metadata=token)[:2] for token in (root, reader)]
        time.sleep(0.5)
    score.equal("the member lets only root read", replies, [OUT_OF_RANGE, PERMISSION_DENIED])
    only_root_reads_during_outage(member, client, root, reader)


def denied_transaction():
    """A denial also ends the permissions that the mirror remembers for the client's other reads."""
    member, client, root, reader = mirror_with_former_reader()
    for _ in range(8):
        client.call("KV/Range", key=b"k", metadata=root)
        reply = client.attempt("KV/Txn", success=[{"request_range": {"key": b"k"}}], metadata=reader)[:2]
        time.sleep(0.5)
    score.equal("the transaction is denied", reply, PERMISSION_DENIED)
    only_root_reads_during_outage(member, client, root, reader)


def granted_permission():
    """A denial that the mirror has cached does not outlast the grant of the permission."""
    _, client, root, reader = mirror_with_former_reader()
    for _ in range(3):
        assert until(lambda: client.attempt("KV/Range", key=b"k", metadata=reader)[:2] == PERMISSION_DENIED)
        client.call("Auth/UserGrantRole", user="reader", role="mirror", metadata=root)
        score.equal("the next read succeeds", client.attempt("KV/Range", key=b"k", metadata=reader)[0], "ok")
        client.call("Auth/UserRevokeRole", name="reader", role="mirror", metadata=root)


def health_without_permissions():
    """Permissions do not survive a restart, so a load balancer must prefer the mirrors that still have them."""
    member, direct = member_with_users()
    direct.call("Auth/AuthEnable")
    arguments = (member, scratch("proxy"), "--mirror-user", "mirror:pw")
    front = mirror(*arguments)
    score.check("the mirror serves root", serves_from_its_copy(front, metadata=sign_in(direct)))
    # The permission may be from before the copy was loaded. No metric shows the review that confirms it for the copy.
    time.sleep(2)
    member.kill()
    score.equal("it is healthy during an outage", fetch("http://%s/health" % front.endpoint)[0], 200)
    front.process.terminate()
    front.process.wait(60)
    front = mirror(*arguments)
    for page in ("health", "readyz"):
        score.equal("/%s fails after a restart" % page, fetch("http://%s/%s" % (front.endpoint, page))[0], 503)


score.run([keeps_following, restart_in_an_outage, forwarded_reads, denied_transaction, granted_permission, health_without_permissions])
