"""Authentication beside Debian's etcd: users, roles, permissions, tokens, certificates, snapshots and both etcdctls.

Debian's etcd is 3.4.23, ours behaves as 3.4.45: where a later fix changed an answer, the case names the one that is due
from ours (`later`). Pointed at Debian's etcd on both sides, the answers must simply be equal.
"""
import base64, re, ssl, sys, threading, urllib.error
from support.clusters import *
from support.table import with_version

need(GO, "Debian's etcd-server")
need(GOCTL, "Debian's etcd-client")
need(OURS, "our etcd")
M = message
score = Score("auth")
CHEAP = ["--bcrypt-cost", "4"]
PATIENT = ["--dial-timeout=20s", "--command-timeout=25s"]
READ, WRITE, BOTH = 0, 1, 2


def is_original(server):
    return '"etcdserver":"%s"' % VERSION not in server.get("/version")


def ask(client, method, /, request=None, token=None, **fields):
    metadata = (("token", token),) if token is not None else None
    answer = client.attempt(method, request, metadata=metadata, **fields)
    return ("ok", plain(answer[1])) if answer[0] == "ok" else answer


def begin(client, method, request):
    """A call whose answer is not waited for."""
    reply = client.types(method)[1]
    return client.channel.unary_unary("/etcdserverpb." + method, request_serializer=lambda m: m.SerializeToString(),
                                      response_deserializer=reply.FromString).future(request, timeout=60)


def error(code, text):
    return "error", code, "etcdserver: " + text


EMPTY_USER = error(3, "user name is empty")
DENIED = error(7, "permission denied")
BAD_TOKEN = error(16, "invalid auth token")


class Pair:
    """Ours and Debian's, asked the same things in the same order."""

    def __init__(self, flags=(), **more):
        self.servers = [Server(binary, flags=list(flags), wait=False, **more) for binary in (OURS, GO)]
        for server in self.servers:
            server.wait_ready()
            with_version(server)
        self.same = is_original(self.servers[0])
        self.clients = [Client(server.endpoint) for server in self.servers]

    def both(self, name, function, later=None):
        """Compares what `function(client, side)` answers; ours must answer `later` instead where that is given."""
        answers = []
        for side, client in enumerate(self.clients):
            try:
                answers.append(function(client, side))
            except Exception as failure:  # a crash of one side is a difference, not the end
                answers.append("raised %r" % failure)
        mine, theirs = answers
        if later is not None and not self.same:
            score.check(name + " (as 3.4.45)", mine == later, "%r, due: %r" % (mine, later))
        else:
            score.equal(name, mine, theirs)
        return answers

    def ask(self, title, method, /, request=None, tokens=(None, None), later=None, **fields):
        return self.both(title, lambda c, side: ask(c, method, request, tokens[side], **fields), later)

    def sign_in(self, user, password):
        return tuple(c.call("Auth/Authenticate", name=user, password=password).token for c in self.clients)

    def stop(self):
        for client in self.clients:
            client.close()
        for server in self.servers:
            server.stop()


def permission(kind, key, end=b""):
    return M("Permission")(permType=kind, key=key, range_end=end)


def txn(compare=(), success=(), failure=()):
    t = M("TxnRequest")()
    t.compare.extend(compare)
    t.success.extend(success)
    t.failure.extend(failure)
    return t


def rng(key, end=b"", **more):
    return M("RangeRequest")(key=key, range_end=end, **more)


def put(key, value=b"v", **more):
    return M("PutRequest")(key=key, value=value, **more)


def delete(key, end=b"", **more):
    return M("DeleteRangeRequest")(key=key, range_end=end, **more)


def compare(key, end=b""):
    return M("Compare")(key=key, range_end=end, target=0, result=1, version=-1)


# --- Users and roles

def management(pair):
    """AUTH-01..10: every RPC of the service, good and bad, off and on."""
    a = pair.ask
    for state in ("off", "on"):
        root = (None, None)
        if state == "on":
            a("AUTH-01 enable without root", "Auth/AuthEnable")
            a("AUTH-04 sign in while off", "Auth/Authenticate", name="root", password="x")
            a("AUTH-05 add root", "Auth/UserAdd", name="root", password="root-secret")
            a("AUTH-01 enable without role", "Auth/AuthEnable")
            a("AUTH-07 root role need not exist", "Auth/UserGrantRole", user="root", role="root")
            a("AUTH-02 disable while off", "Auth/AuthDisable")
            a("AUTH-01 enable", "Auth/AuthEnable")
            a("AUTH-01 enable again needs root", "Auth/AuthEnable")
            root = pair.sign_in("root", "root-secret")
            a("AUTH-01 enable again", "Auth/AuthEnable", tokens=root)
        for name, method, fields in (
                ("AUTH-05 add", "UserAdd", dict(name="u", password="secret")),
                ("AUTH-05 add again", "UserAdd", dict(name="u", password="secret")),
                ("AUTH-05 add nobody", "UserAdd", dict(name="", password="secret")),
                ("AUTH-05 add without password", "UserAdd", dict(name="cn", options=M("UserAddOptions")(no_password=True))),
                ("AUTH-05 name of two spellings", "UserAdd", dict(name="\u00e9", password="x")),
                ("AUTH-05 the other spelling is another", "UserAdd", dict(name="e\u0301", password="x")),
                ("AUTH-06 get", "UserGet", dict(name="u")),
                ("AUTH-06 get unknown", "UserGet", dict(name="who")),
                ("AUTH-06 list", "UserList", {}),
                ("AUTH-06 change password", "UserChangePassword", dict(name="u", password="other")),
                ("AUTH-06 change password of unknown", "UserChangePassword", dict(name="who", password="other")),
                ("AUTH-06 delete unknown", "UserDelete", dict(name="who")),
                ("AUTH-08 role add", "RoleAdd", dict(name="r")),
                ("AUTH-08 role add again", "RoleAdd", dict(name="r")),
                ("AUTH-08 role add nameless", "RoleAdd", dict(name="")),
                ("AUTH-08 role add second", "RoleAdd", dict(name="a")),
                ("AUTH-08 role get", "RoleGet", dict(role="r")),
                ("AUTH-08 role get unknown", "RoleGet", dict(role="none")),
                ("AUTH-08 role list", "RoleList", {}),
                ("AUTH-07 grant", "UserGrantRole", dict(user="u", role="r")),
                ("AUTH-07 grant second", "UserGrantRole", dict(user="u", role="a")),
                ("AUTH-07 grant again", "UserGrantRole", dict(user="u", role="r")),
                ("AUTH-07 grant unknown role", "UserGrantRole", dict(user="u", role="none")),
                ("AUTH-07 grant to unknown", "UserGrantRole", dict(user="who", role="r")),
                ("AUTH-07 roles are sorted", "UserGet", dict(name="u")),
                ("AUTH-07 revoke", "UserRevokeRole", dict(name="u", role="a")),
                ("AUTH-07 revoke again", "UserRevokeRole", dict(name="u", role="a")),
                ("AUTH-07 revoke from unknown", "UserRevokeRole", dict(name="who", role="a")),
                ("AUTH-09 grant", "RoleGrantPermission", dict(name="r", perm=permission(READ, b"k", b"m"))),
                ("AUTH-09 grant key", "RoleGrantPermission", dict(name="r", perm=permission(WRITE, b"k"))),
                ("AUTH-09 grant from key", "RoleGrantPermission", dict(name="r", perm=permission(BOTH, b"b", b"\0"))),
                ("AUTH-09 change kind", "RoleGrantPermission", dict(name="r", perm=permission(READ, b"b", b"\0"))),
                ("AUTH-09 second of a key is added again", "RoleGrantPermission", dict(name="r", perm=permission(READ, b"k"))),
                ("AUTH-09 to unknown", "RoleGrantPermission", dict(name="none", perm=permission(READ, b"k"))),
                ("AUTH-09 get", "RoleGet", dict(role="r")),
                ("AUTH-10 revoke", "RoleRevokePermission", dict(role="r", key=b"k", range_end=b"m")),
                ("AUTH-10 revoke again", "RoleRevokePermission", dict(role="r", key=b"k", range_end=b"m")),
                ("AUTH-10 revoke of unknown", "RoleRevokePermission", dict(role="none", key=b"k")),
                ("AUTH-10 get", "RoleGet", dict(role="r")),
                ("AUTH-08 delete strips users", "RoleDelete", dict(role="r")),
                ("AUTH-08 stripped", "UserGet", dict(name="u")),
                ("AUTH-08 delete unknown", "RoleDelete", dict(role="r")),
                ("AUTH-08 delete second", "RoleDelete", dict(role="a")),
                ("AUTH-06 delete", "UserDelete", dict(name="u")),
                ("AUTH-06 delete", "UserDelete", dict(name="cn")),
                ("AUTH-06 delete", "UserDelete", dict(name="\u00e9")),
                ("AUTH-06 one spelling is left", "UserList", {}),
                ("AUTH-06 delete", "UserDelete", dict(name="e\u0301"))):
            a("%s, %s" % (name, state), "Auth/" + method, tokens=root, **fields)
        # FIX-06: a range without a key may not be granted; 3.4.23 ends where there is no permission at all.
        a("role", "Auth/RoleAdd", tokens=root, name="x")
        for key, end in ((b"b", b"a"), (b"b", b"b"), (b"", b"b"), (b"", b"")):
            a("FIX-06 %r to %r" % (key, end), "Auth/RoleGrantPermission", tokens=root, name="x",
              perm=permission(READ, key, end), later=error(3, "invalid auth management"))
        if not pair.same:
            score.check("AUTH-09 no permission", ask(pair.clients[0], "Auth/RoleGrantPermission", token=root[0], name="x")
                        == error(3, "permission not given"))
        pair.both("role", lambda c, side: ask(c, "Auth/RoleDelete", token=root[side], role="x"))
        if state == "on":
            a("AUTH-06 root cannot be deleted", "Auth/UserDelete", tokens=root, name="root")
            a("AUTH-07 root keeps its role", "Auth/UserRevokeRole", tokens=root, name="root", role="root")
            a("AUTH-08 role root cannot be deleted", "Auth/RoleDelete", tokens=root, role="root")
            for user, password in (("root", "wrong"), ("who", "x"), ("", ""), ("root", "")):
                a("AUTH-04 sign in %r %r" % (user, password), "Auth/Authenticate", name=user, password=password)
            a("AUTH-05 without password", "Auth/UserAdd", tokens=root, name="cn", options=M("UserAddOptions")(no_password=True))
            a("AUTH-05 password for nobody's", "Auth/Authenticate", name="cn", password="x",
              later=("error", 3, "etcdserver: authentication failed, invalid user ID or password"))
            long = "p" * 72
            a("72 bytes", "Auth/UserAdd", tokens=root, name="long", password=long)
            a("72 bytes sign in", "Auth/Authenticate", name="long", password="q" + long)
            a("73 bytes", "Auth/UserAdd", tokens=root, name="longer", password=long + "p",
              later=("error", 2, "bcrypt: password length exceeds 72 bytes"))
            ask(pair.clients[1], "Auth/UserDelete", token=root[1], name="longer")
            ask(pair.clients[0], "Auth/UserDelete", token=root[0], name="longer")
            a("AUTH-02 disable", "Auth/AuthDisable", tokens=root)
            # 3.4.45 does not look at tokens while authentication is off, 3.4.23 refuses them.
            pair.both("AUTH-02 tokens mean nothing", lambda c, side: ask(c, "KV/Range", token="nonsense", key=b"k")[0], later="ok")
            pair.both("AUTH-02 old tokens are gone", lambda c, side: c.call("Auth/AuthEnable") and ask(c, "KV/Range", token=root[side], key=b"k"))
            new = pair.sign_in("root", "root-secret")
            a("AUTH-02 a new one", "Auth/UserList", tokens=new)
            if not pair.same:
                secret = b"root-secret"
                logs = os.path.join(pair.servers[0].data, "member", "wal")
                held = any(secret in open(os.path.join(logs, f), "rb").read() for f in os.listdir(logs))
                score.check("AUTH-04 FIX-07 no password in the log", not held)


# --- What users may do

ROLES = {"one": [(READ, b"k1", b"")], "adjacent": [(READ, b"a", b"b"), (READ, b"b", b"d"), (READ, b"f", b"h")],
         "prefix": [(WRITE, b"p", b"q"), (READ, b"pa", b"pb")], "open": [(BOTH, b"x", b"\0")],
         "nested": [(BOTH, b"c", b"z"), (BOTH, b"d", b"e")]}


def prepare(pair):
    for server in pair.clients:
        server.call("Auth/UserAdd", name="root", password="root-secret")
        server.call("Auth/UserGrantRole", user="root", role="root")
        for role, grants in ROLES.items():
            server.call("Auth/RoleAdd", name=role)
            for kind, key, end in grants:
                server.call("Auth/RoleGrantPermission", name=role, perm=permission(kind, key, end))
            server.call("Auth/UserAdd", name=role, password="pw-" + role)
            server.call("Auth/UserGrantRole", user=role, role=role)
        server.call("Auth/UserAdd", name="nothing", password="pw-nothing")
        server.call("Auth/UserAdd", name="two", password="pw-two")
        for role in ("adjacent", "prefix"):
            server.call("Auth/UserGrantRole", user="two", role=role)
        for key in (b"a1", b"c1", b"k1", b"k2", b"pa1", b"pb1", b"x1"):
            server.call("KV/Put", key=key, value=b"v")
        for lease in (70, 71, 72, 73):
            server.call("Lease/LeaseGrant", ID=lease, TTL=6000)
        server.call("KV/Put", key=b"c2", value=b"v", lease=71)
        server.call("KV/Put", key=b"pz", value=b"v", lease=71)
        server.call("Auth/AuthEnable")
    tokens = {"nobody": (None, None), "stranger": ("none", "none"), "forger": ("abc.1", "abc.1"),
              "root": pair.sign_in("root", "root-secret")}
    for user in list(ROLES) + ["nothing", "two"]:
        tokens[user] = pair.sign_in(user, "pw-" + user)
    return tokens


RANGES = [(b"a", b""), (b"a", b"b"), (b"a", b"c"), (b"a", b"d"), (b"a", b"e"), (b"b", b"d"), (b"c", b"g"), (b"a\0", b"c1"),
          (b"k1", b""), (b"k1", b"k1\0"), (b"k1", b"k2"), (b"k", b""), (b"k1", b"\0"), (b"\0", b"\0"), (b"p", b"q"), (b"p", b"p0"),
          (b"pa", b"pb"), (b"pa", b"pb\0"), (b"o", b"q"), (b"q", b""), (b"x", b"\0"), (b"w", b"\0"), (b"x", b"z"), (b"zz", b"\0"),
          (b"g", b"f"), (b"d", b"d"), (b"h", b"a"), (b"c", b"z"), (b"e", b"d"), (b"m", b"e1")]


def permissions(pair, tokens):
    """AUTH-11..15, TXN-12: reads, writes, deletions and transactions of each user over each range."""
    for user, token in tokens.items():
        for key, end in RANGES:
            where = "%s %r %r" % (user, key, end)
            pair.ask("%s read %s" % ("AUTH-12" if user == "root" else "AUTH-11", where), "KV/Range", rng(key, end), token)
            pair.ask("AUTH-11 serializable read %s" % where, "KV/Range", rng(key, end, serializable=True), token)
            if end in (b"", b"d", b"q", b"\0"):
                pair.ask("AUTH-11 compare %s" % where, "KV/Txn", txn([compare(key, end)]), token)
            # Root would remove what the others are to find.
            if user != "root":
                pair.ask("AUTH-11 delete %s" % where, "KV/DeleteRange", delete(key, end), token)
                pair.ask("AUTH-11 delete with previous %s" % where, "KV/DeleteRange", delete(key, end, prev_kv=True), token)
        for key in (b"a1", b"k1", b"pa1", b"pb1", b"x1", b"z"):
            where = "%s %r" % (user, key)
            pair.ask("AUTH-11 put %s" % where, "KV/Put", put(key), token)
            pair.ask("AUTH-11 put with previous %s" % where, "KV/Put", put(key, prev_kv=True), token)
            for lease in (70, 71, 99):
                pair.ask("AUTH-11 put with lease %d %s" % (lease, where), "KV/Put", put(key, lease=lease), token)
            pair.ask("AUTH-11 delete %s" % where, "KV/DeleteRange", delete(key), token) if user != "root" else None


def fill_lease(pair, tokens):
    """Nobody but root may read and write both keys of lease 72."""
    for side, client in enumerate(pair.clients):
        for key in (b"i2", b"zy"):
            client.call("KV/Put", key=key, value=b"v", lease=72, metadata=(("token", tokens["root"][side]),))


def transactions(pair, tokens):
    """TXN-12, FIX-20, FIX-21: every place of a transaction is judged, whichever branch runs."""
    cases = [
        ("reads only", txn([], [op(range=rng(b"a", b"c"))], [op(range=rng(b"b"))]), None),
        ("read outside in the other branch", txn([compare(b"a")], [op(range=rng(b"a"))], [op(range=rng(b"k1"))]), None),
        ("compare outside", txn([compare(b"zz")], [op(range=rng(b"a"))]), None),
        ("put and read", txn([], [op(put=put(b"pa1")), op(range=rng(b"pa1"))]), None),
        ("put outside", txn([], [op(range=rng(b"pa1"))], [op(put=put(b"k1"))]), None),
        ("delete", txn([], [op(delete_range=delete(b"p0", b"p1"))]), None),
        ("delete with previous", txn([], [op(delete_range=delete(b"pb", b"pc", prev_kv=True))]), None),
        ("nested put outside", txn([], [op(txn=txn([], [op(put=put(b"a1"))]))]), "nested"),
        ("nested read outside", txn([], [op(put=put(b"pa1")), op(txn=txn([], [op(range=rng(b"zz"))]))]), "nested"),
        ("nested compare outside", txn([], [op(put=put(b"pa1")), op(txn=txn([compare(b"zz")], []))]), "nested"),
        ("previous of a put", txn([], [op(put=put(b"pb1", prev_kv=True))]), "previous"),
        ("lease of a put", txn([], [op(put=put(b"pa1", lease=72))]), "lease"),
        ("nobody's lease", txn([], [op(put=put(b"pa1", lease=70))]), None)]
    fill_lease(pair, tokens)
    for user, token in tokens.items():
        for name, request, fix in cases:
            later = None
            if fix and user == "nobody":
                later = EMPTY_USER
            elif fix and user not in ("stranger", "forger", "root") and (fix, user) != ("previous", "nested"):
                # Debian's lets these pass; none of these users has all the rights that they need.
                later = DENIED
            if later and not pair.same:
                # Only ours, so that both stay at the same revision.
                mine = ask(pair.clients[0], "KV/Txn", request, token[0])
                score.check("FIX-20 FIX-21 %s, %s" % (name, user), mine == later, repr(mine))
            else:
                pair.ask("TXN-12 %s, %s" % (name, user), "KV/Txn", request, token)


def doors(pair, tokens):
    """AUTH-12..15, MAINT-14, FIX-12, FIX-20: every other RPC for each kind of caller."""
    fill_lease(pair, tokens)
    for user, token in tokens.items():
        refusal = EMPTY_USER if user == "nobody" else BAD_TOKEN if user in ("stranger", "forger") else None
        admin = refusal or (None if user == "root" else DENIED)
        for name, request in (("AuthEnable", {}), ("UserList", {}), ("RoleList", {}), ("UserGet", dict(name="one")),
                              ("UserGet", dict(name="who")), ("UserGet", dict(name="root")), ("RoleGet", dict(role="one")),
                              ("RoleGet", dict(role="none")), ("UserAdd", dict(name="one", password="x")),
                              ("UserDelete", dict(name="who")), ("UserChangePassword", dict(name="who", password="x")),
                              ("UserGrantRole", dict(user="who", role="one")), ("UserRevokeRole", dict(name="who", role="one")),
                              ("RoleAdd", dict(name="one")), ("RoleDelete", dict(role="none")),
                              ("RoleGrantPermission", dict(name="none", perm=permission(READ, b"k"))),
                              ("RoleRevokePermission", dict(role="none", key=b"k"))):
            # A gone member of 3.4.23 is no use: AuthDisable comes last, elsewhere.
            pair.ask("AUTH-13 AUTH-14 %s %s by %s" % (name, request, user), "Auth/" + name, tokens=token, **request)
        pair.ask("FIX-20 compaction by %s" % user, "KV/Compact", tokens=token, revision=10 ** 6, later=admin)
        pair.ask("FIX-20 grant by %s" % user, "Lease/LeaseGrant", tokens=token, ID=72, TTL=6000, later=refusal)
        pair.ask("revoke of none by %s" % user, "Lease/LeaseRevoke", tokens=token, ID=12345, later=refusal)
        if user != "root":
            pair.ask("revoke by %s" % user, "Lease/LeaseRevoke", tokens=token, ID=72)
        may_read = user == "root"
        pair.both("FIX-12 time to live by %s" % user, lambda c, side: type(ask(c, "Lease/LeaseTimeToLive", token=token[side], ID=72)[1]).__name__,
                  later=None if not refusal else "int")
        pair.both("FIX-12 time to live with keys by %s" % user,
                  lambda c, side: tuple(sorted(c.call("Lease/LeaseTimeToLive", ID=72, keys=True, metadata=(("token", token[side]),)).keys)) if may_read
                  else sorted_keys(ask(c, "Lease/LeaseTimeToLive", token=token[side], ID=72, keys=True)), later=refusal or (None if may_read else DENIED))
        pair.both("FIX-20 leases by %s" % user, lambda c, side: ask(c, "Lease/LeaseLeases", token=token[side])[0:3] if user != "root" else "ok",
                  later=refusal or (None if may_read else DENIED))
        pair.both("FIX-20 keep alive by %s" % user, lambda c, side: keep_alive(c, token[side], 72), later=refusal or (None if may_read else DENIED))
        pair.both("keep alive of a bare lease by %s" % user, lambda c, side: keep_alive(c, token[side], 73), later=refusal)
        pair.both("FIX-20 members by %s" % user, lambda c, side: ask(c, "Cluster/MemberList", token=token[side])[0:3] if refusal else "known", later=refusal)
        if user != "root":
            pair.ask("member add by %s" % user, "Cluster/MemberAdd", tokens=token, peerURLs=["http://127.0.0.1:1"])
        pair.both("FIX-20 status by %s" % user, lambda c, side: ask(c, "Maintenance/Status", token=token[side])[0:3] if refusal else "known", later=refusal)
        pair.ask("FIX-20 alarms by %s" % user, "Maintenance/Alarm", tokens=token, action=0, later=refusal)
        pair.ask("FIX-20 alarm off by %s" % user, "Maintenance/Alarm", tokens=token, action=2, alarm=1, later=admin)
        # 3.4 sends raw texts under code 2 here; ours are those of the table.
        pair.ask("MAINT-14 defragment by %s" % user, "Maintenance/Defragment", tokens=token, later=admin)
        pair.both("MAINT-14 hash by %s" % user, lambda c, side: ask(c, "Maintenance/Hash", token=token[side])[0:3] if user != "root" else "ok", later=admin)
        pair.ask("MAINT-14 hash at a revision by %s" % user, "Maintenance/HashKV", tokens=token, revision=0, later=admin)
        pair.both("MAINT-14 snapshot by %s" % user, lambda c, side: snapshot(c, token[side]), later=admin)
        pair.ask("MAINT-14 move leader by %s" % user, "Maintenance/MoveLeader", tokens=token, targetID=1, later=admin)
    pair.both("AUTH-15 the other name of the token", lambda c, side: c.attempt(
        "KV/Range", rng(b"k1"), metadata=(("authorization", tokens["one"][side]),))[0])


def sorted_keys(answer):
    """A reply with the lines of its keys in order: Debian's has them in any."""
    return ("ok", sorted(answer[1].splitlines())) if answer[0] == "ok" else answer


def keep_alive(client, token, lease):
    request = M("LeaseKeepAliveRequest")(ID=lease)
    try:
        reply = next(client.stream("Lease/LeaseKeepAlive", iter([request]), timeout=60, metadata=(("token", token),) if token else None))
        return "ok", reply.TTL
    except client.grpc.RpcError as failure:
        return "error", failure.code().value[0], failure.details()


def snapshot(client, token):
    try:
        return "ok", sum(1 for _ in client.download("Maintenance/Snapshot", M("SnapshotRequest")(), metadata=(("token", token),) if token else None)) > 0
    except client.grpc.RpcError as failure:
        return "error", failure.code().value[0], failure.details()


def watches(pair, tokens):
    """Who may create a watcher; FIX-22: the right to one key is not the right to all behind it."""
    def watch(client, token, key, end=b"", start=0):
        create = M("WatchCreateRequest")(key=key, range_end=end, start_revision=start)
        going = threading.Event()

        def requests():
            yield M("WatchRequest")(create_request=create)
            going.wait(60)
        try:
            reply = next(client.stream("Watch/Watch", requests(), timeout=60, metadata=(("token", token),) if token else None))
            return reply.watch_id, reply.created, reply.canceled, reply.cancel_reason
        finally:
            going.set()
    for user, token in tokens.items():
        for key, end in ((b"k1", b""), (b"k1", b"\0"), (b"a", b"d"), (b"a", b"e"), (b"", b""), (b"", b"\0"), (b"x", b"\0"), (b"x5", b"\0"), (b"w", b"\0")):
            later = None
            # Debian's takes "from this key on" for the key alone.
            if end == b"\0" and user in ROLES and not (user == "open" and key >= b"x"):
                later = (-1, True, True, "rpc error: code = PermissionDenied desc = etcdserver: permission denied")
            pair.both("watch %r %r by %s" % (key, end, user), lambda c, side: watch(c, token[side], key, end), later=later)


# --- The gateway

def post(server, path, body, headers=(), context=None):
    """Status and answer of a POST to the gateway, ids and terms blanked."""
    request = urllib.request.Request(server.url + path, data=json.dumps(body).encode(), headers=dict(headers))
    try:
        with urllib.request.urlopen(request, timeout=60, context=context) as reply:
            status, text = reply.status, reply.read().decode()
    except urllib.error.HTTPError as failure:
        status, text = failure.code, failure.read().decode()
    return gateway_status(server, status), re.sub(r'"(cluster_id|member_id|raft_term|token)":"[^"]*"', r'"\1":""', text)


def gateway(pair, tokens):
    """AUTH-04, AUTH-10, AUTH-15 by JSON: the token travels as Authorization."""
    key = base64.b64encode(b"k1").decode()
    bodies = [("/v3/auth/authenticate", dict(name="one", password="pw-one")), ("/v3/auth/authenticate", dict(name="one", password="wrong")),
              ("/v3/kv/range", dict(key=key)), ("/v3/kv/put", dict(key=key, value="")), ("/v3/auth/user/list", {}), ("/v3/auth/user/get", dict(name="one")),
              ("/v3/auth/role/get", dict(role="one")), ("/v3/auth/role/revoke", dict(role="none", key=key)), ("/v3/auth/enable", {})]
    for path, body in bodies:
        for name, fields in (("none", lambda side: {}), ("authorization", lambda side: {"Authorization": tokens["one"][side]}),
                             ("metadata", lambda side: {"Grpc-Metadata-Token": tokens["one"][side]}), ("bearer", None),
                             ("bare token", lambda side: {"token": tokens["one"][side]}), ("root", lambda side: {"Authorization": tokens["root"][side]})):
            if name == "root" and path in ("/v3/kv/put", "/v3/kv/range"):
                continue
            if name == "bearer" and path == "/v3/auth/authenticate":
                continue  # 3.4.45 does not look at a token here, 3.4.23 does
            if name == "bearer":  # since 3.6 it is the same as the bare token, which Go's 3.4 gets
                fields = lambda side: {"Authorization": "Bearer " * (pair.servers[side].binary == OURS) + tokens["one"][side]}
            pair.both("GW %s %s by %s" % (path, body, name), lambda c, side: post(pair.servers[side], path, body, fields(side)))


# --- Tokens

def token_life(pair, tokens):
    """AUTH-16, AUTH-20: form and life of simple tokens."""
    root = tokens["root"]
    for side, token in enumerate(root):
        score.check("AUTH-20 form of %s" % ("ours", "theirs")[side], re.fullmatch(r"[A-Za-z]{16}\.\d+", token) is not None, token)
    number = [int(t.split(".")[1]) for t in pair.sign_in("one", "pw-one")]
    status = lambda: [c.call("Maintenance/Status", metadata=(("token", root[side]),)).raftAppliedIndex for side, c in enumerate(pair.clients)]
    # Members of 3.5, and so ours, name the entry before it. A token is good at all members only if they agree.
    before = [release(binary) != "3.4" for binary in (OURS, GO)]
    score.check("AUTH-20 a token names its entry", until(lambda: [n + b for n, b in zip(number, before)] == status()), "%r %r" % (number, status()))
    for name, method, fields in (("UserChangePassword", "Auth/UserChangePassword", dict(name="one", password="pw-new")),
                                 ("a role taken", "Auth/UserRevokeRole", dict(name="adjacent", role="adjacent")),
                                 ("UserDelete", "Auth/UserDelete", dict(name="nothing"))):
        pair.ask(name, method, tokens=root, **fields)
    pair.ask("AUTH-06 tokens die with the password", "KV/Range", rng(b"k1"), tokens["one"])
    pair.ask("AUTH-06 tokens die with the user", "KV/Range", rng(b"k1"), tokens["nothing"])
    pair.ask("AUTH-16 a simple token lives on when roles change", "KV/Range", rng(b"a"), tokens["adjacent"])
    pair.ask("AUTH-06 the old password", "Auth/Authenticate", name="one", password="pw-one")
    new = pair.sign_in("one", "pw-new")
    pair.ask("AUTH-06 the new password", "KV/Range", rng(b"k1"), new)
    for malformed in ("", ".", "a.b", "a.1.2", root[0].split(".")[0], "Q" * 4000):
        pair.ask("AUTH-20 malformed %r" % malformed[:20], "KV/Range", rng(b"k1"), (malformed, malformed))


def lease_end(pair, tokens):
    """AUTH-27: the member itself ends leases as root."""
    root = tokens["root"]
    for side, client in enumerate(pair.clients):
        meta = (("token", root[side]),)
        client.call("Lease/LeaseGrant", ID=88, TTL=6, metadata=meta)
        client.call("KV/Put", key=b"k1", value=b"short", lease=88, metadata=meta)
    end = time.time() + 60
    left = [1, 1]
    while time.time() < end and any(left):
        time.sleep(0.1)
        left = [c.call("KV/Range", key=b"k1", metadata=(("token", root[s]),)).count for s, c in enumerate(pair.clients)]
    score.check("AUTH-27 leases end under authentication", left == [0, 0], str(left))


def restart(pair, tokens):
    """AUTH-20, AUTH-26, FIX-02: users and roles are there again, simple tokens are not; also after a kill."""
    for how in ("stop", "kill"):
        for side, server in enumerate(pair.servers):
            pair.clients[side].close()
            if how == "stop":
                server.stop()
            else:
                pair.servers[side].kill()
            server.start(wait=False)
        for side, server in enumerate(pair.servers):
            server.wait_ready()
            pair.clients[side] = Client(server.endpoint)
        pair.ask("AUTH-26 still on after a %s" % how, "KV/Range", rng(b"k1"))
        if how == "stop":
            pair.ask("AUTH-20 tokens are forgotten", "KV/Range", rng(b"k1"), tokens["root"])
        root = pair.sign_in("root", "root-secret")
        pair.ask("AUTH-26 users after a %s" % how, "Auth/UserList", tokens=root)
        pair.ask("AUTH-26 role after a %s" % how, "Auth/RoleGet", tokens=root, role="adjacent")
        # The next entries are only in the log when the process is killed.
        pair.ask("AUTH-26 late user", "Auth/UserAdd", tokens=root, name="late-" + how, password="late")
        pair.ask("AUTH-26 late role", "Auth/UserGrantRole", tokens=root, user="late-" + how, role="open")
        late = pair.sign_in("late-" + how, "late")
        pair.ask("AUTH-26 late user's right", "KV/Range", rng(b"x", b"\0", count_only=True), late)
    tokens["root"] = pair.sign_in("root", "root-secret")


def short_life():
    """AUTH-20: a token lives as long as it is used."""
    pair = Pair(CHEAP + ["--auth-token-ttl", "8"])
    for client in pair.clients:
        client.call("Auth/UserAdd", name="root", password="x")
        client.call("Auth/UserGrantRole", user="root", role="root")
        client.call("Auth/AuthEnable")
    used, unused = pair.sign_in("root", "x"), pair.sign_in("root", "x")
    # The unused token cannot be polled, since that would renew it.
    for _ in range(26):
        time.sleep(0.5)
        pair.ask("AUTH-20 used token", "KV/Range", rng(b"k"), used)
    pair.ask("AUTH-20 unused token", "KV/Range", rng(b"k"), unused)
    if not pair.same:
        with open(pair.servers[0].log, "rb") as log:
            text = log.read().decode()
        score.check("AUTH-21 warning", "simple token is not cryptographically signed" in text)
        score.check("FIX-19 no token in the log", used[0] not in text and unused[0] not in text)
    pair.stop()


# --- Signed tokens

def keys(method):
    """Files of a key pair for a method, made by openssl."""
    directory = scratch_folder("keys")
    private, public = os.path.join(directory, "private.pem"), os.path.join(directory, "public.pem")
    if method.startswith("HS"):
        with open(private, "wb") as out:
            out.write(b"a secret of both\n")
        return private, public
    if method.startswith("ES"):
        curve = {"ES256": "prime256v1", "ES384": "secp384r1", "ES512": "secp521r1"}[method]
        subprocess.check_call(["openssl", "ecparam", "-name", curve, "-genkey", "-noout", "-out", private])
    else:
        subprocess.check_call(["openssl", "genrsa", "-out", private, "2048"], stderr=subprocess.DEVNULL)
    subprocess.check_call(["openssl", "pkey", "-in", private, "-pubout", "-out", public], stderr=subprocess.DEVNULL)
    return private, public


def part(token, index):
    text = token.split(".")[index]
    return json.loads(base64.urlsafe_b64decode(text + "=" * (-len(text) % 4)))


def signed(method):
    """AUTH-22, AUTH-23, AUTH-16: both issue, each accepts the other's."""
    private, public = keys(method)
    option = "jwt,priv-key=%s,sign-method=%s,ttl=10m" % (private, method)
    if not method.startswith("HS"):
        option += ",pub-key=" + public
    pair = Pair(CHEAP + ["--auth-token", option])
    for client in pair.clients:
        client.call("Auth/UserAdd", name="root", password="x")
        client.call("Auth/UserGrantRole", user="root", role="root")
        client.call("Auth/UserAdd", name="u", password="x")
        client.call("Auth/AuthEnable")
    tokens = pair.sign_in("u", "x")
    root = pair.sign_in("root", "x")
    score.equal("AUTH-22 %s header" % method, part(tokens[0], 0), part(tokens[1], 0))
    claims = [part(t, 1) for t in tokens]
    for c in claims:
        score.check("AUTH-22 %s end" % method, abs(c.pop("exp") - time.time() - 600) < 30)
    claims[0] = {name: claim for name, claim in claims[0].items() if name not in ("stamp", "timeline")}
    score.equal("AUTH-22 %s claims" % method, *claims)
    other = tokens[::-1]
    pair.ask("AUTH-23 %s own token" % method, "Auth/UserGet", tokens=tokens, name="u")
    pair.ask("AUTH-23 %s the other's token" % method, "Auth/UserGet", tokens=other, name="u")
    pair.ask("AUTH-23 %s twice" % method, "Auth/UserGet", tokens=other, name="u")
    broken = [t[:-8] + ("AAAAAAAA" if not t.endswith("AAAAAAAA") else "BBBBBBBB") for t in tokens]
    pair.ask("AUTH-23 %s wrong signature" % method, "Auth/UserGet", tokens=broken, name="u")
    head, body, seal = tokens[0].split(".")
    for name, header in (("none", {"alg": "none", "typ": "JWT"}), ("another", {"alg": "HS256" if method != "HS256" else "HS384", "typ": "JWT"}), ("no alg", {})):
        text = base64.urlsafe_b64encode(json.dumps(header).encode()).decode().rstrip("=")
        for end in ("", seal):
            forged = "%s.%s.%s" % (text, body, end)
            pair.ask("AUTH-23 %s algorithm %s" % (method, name), "KV/Range", rng(b"k"), (forged, forged))
    if method == "HS256":
        import hashlib, hmac
        def make(claims):
            def enc(b):
                return base64.urlsafe_b64encode(b).decode().rstrip("=")
            text = enc(b'{"alg":"HS256","typ":"JWT"}') + "." + enc(json.dumps(claims).encode() if isinstance(claims, dict) else claims)
            return text + "." + enc(hmac.new(b"a secret of both\n", text.encode(), hashlib.sha256).digest())
        revision = claims[0]["revision"]
        now = int(time.time())
        for name, given, later in (
                ("good", dict(username="u", revision=revision, exp=now + 100), None),
                ("without end", dict(username="u", revision=revision), None),
                ("over", dict(username="u", revision=revision, exp=now - 100), None),
                ("not yet", dict(username="u", revision=revision, nbf=now + 100), None),
                ("old revision", dict(username="u", revision=revision - 1), None),
                ("revision to come", dict(username="u", revision=revision + 5), None),
                ("unknown user", dict(username="who", revision=revision), None),
                ("FIX-08 no revision", dict(username="u"), BAD_TOKEN),
                ("FIX-08 no user", dict(revision=revision), BAD_TOKEN),
                ("FIX-08 user of another type", dict(username=1, revision=revision), BAD_TOKEN),
                ("no object", b"[]", None), ("no JSON", b"{", None)):
            token = make(given)
            if later:  # ends Debian's etcd
                if not pair.same:
                    score.check("AUTH-22 %s" % name, ask(pair.clients[0], "KV/Range", rng(b"k"), token) == later)
                continue
            # A token from before the user's password, from after this state, or of no user identifies nobody here.
            refusal = BAD_TOKEN if name in ("old revision", "revision to come", "unknown user") else None
            pair.ask("AUTH-22 %s" % name, "KV/Range", rng(b"k"), (token, token), later=refusal)
            pair.ask("AUTH-22 %s writes" % name, "KV/Put", put(b"k"), (token, token), later=refusal)
    pair.ask("AUTH-16 change", "Auth/RoleAdd", tokens=root, name="later")
    pair.ask("AUTH-16 %s an older token" % method, "KV/Range", rng(b"k"), tokens, later=DENIED)
    pair.ask("AUTH-16 %s an older token writes" % method, "KV/Put", put(b"k"), tokens, later=DENIED)
    pair.stop()
    return private, public


def verify_only(private, public):
    """AUTH-24: a public key alone accepts tokens and issues none."""
    flags = CHEAP + ["--auth-token", "jwt,pub-key=%s,sign-method=RS256" % public]
    pair = Pair(flags)
    for client in pair.clients:
        client.call("Auth/UserAdd", name="root", password="x")
        client.call("Auth/UserGrantRole", user="root", role="root")
        client.call("Auth/AuthEnable")
    pair.ask("AUTH-24 issuing", "Auth/Authenticate", name="root", password="x")
    pair.ask("AUTH-24 a wrong password", "Auth/Authenticate", name="root", password="y")
    claims = b'{"exp":%d,"revision":3,"username":"root"}' % (time.time() + 60)
    text = b".".join(base64.urlsafe_b64encode(p).rstrip(b"=") for p in (b'{"alg":"RS256","typ":"JWT"}', claims))
    seal = subprocess.run(["openssl", "dgst", "-sha256", "-sign", private], input=text, stdout=subprocess.PIPE, check=True).stdout
    token = (text + b"." + base64.urlsafe_b64encode(seal).rstrip(b"=")).decode()
    pair.ask("AUTH-24 another's token", "Auth/UserList", tokens=(token, token))
    if not pair.same:
        # Debian's cannot make itself a token, and its leases never end.
        client, meta = pair.clients[0], (("token", token),)
        client.call("Lease/LeaseGrant", ID=5, TTL=6, metadata=meta)
        client.call("KV/Put", key=b"k", lease=5, metadata=meta)
        until(lambda: not client.call("KV/Range", key=b"k", metadata=meta).count, 60)
        score.check("AUTH-27 AUTH-24 leases end without a key to sign", client.call("KV/Range", key=b"k", metadata=meta).count == 0)
    pair.stop()


def bad_options(private, public):
    """AUTH-25 and wrong options: both refuse to start."""
    other, other_public = keys("ES256")
    cases = [("jwt", "auth: invalid auth options"), ("jwt,sign-method=RS256", "auth: missing key data"),
             ("jwt,sign-method=HS256", "auth: missing key data"), ("jwt,sign-method=none,priv-key=" + private, None),
             ("jwt,sign-method=RS256,priv-key=/nowhere", None), ("jwt,sign-method", "auth: invalid auth options"),
             ("jwt,sign-method=RS256,sign-method=RS256", "auth: invalid auth options"),
             ("jwt,sign-method=RS256,ttl=x,priv-key=" + private, "auth: invalid auth options"),
             ("jwt,sign-method=ES256,priv-key=" + private, None), ("other", "auth: invalid auth options")]
    third, third_public = keys("RS256")
    # Debian's compares the pair so that one with the usual exponent always passes.
    ours_only = [("jwt,sign-method=RS256,priv-key=%s,pub-key=%s" % (private, third_public), "auth: public and private keys don't match"),
                 ("jwt,sign-method=ES384,priv-key=%s" % other, "key is invalid")]
    for option, text in cases + ours_only:
        for binary in (OURS, GO) if (option, text) in cases else (OURS,):
            if (option, text) in ours_only and "etcd Version: " + VERSION not in run([binary, "--version"])[1]:
                continue
            server = Server(binary, flags=["--auth-token", option], wait=False)
            try:
                code = server.process.wait(60)
            except subprocess.TimeoutExpired:
                code = "no end"
            server.kill()
            said = text is None or text in server.tail()
            score.check("AUTH-25 %s ends %s" % (option, binary), code == 1 and said, "code %s: %s" % (code, server.tail(5)))


# --- Certificates

class SecureServer(Server):
    """A member whose clients need certificates; health over a port of its own."""

    def __init__(self, binary, directory, flags, secures_peers=False):
        self.health = free_port()
        self.directory = directory
        self.secures_peers = secures_peers
        super().__init__(binary, flags=flags, wait=False)

    @property
    def url(self):
        return "https://127.0.0.1:%d" % self.client

    def arguments(self):
        d = self.directory
        plain = super().arguments()
        if self.secures_peers:
            plain = [a.replace("http://127.0.0.1:%d" % self.peer, "https://127.0.0.1:%d" % self.peer) for a in plain]
            plain += ["--peer-client-cert-auth", "--peer-trusted-ca-file", d + "/ca.pem", "--peer-cert-file", d + "/server.pem",
                      "--peer-key-file", d + "/server.key", "--peer-cert-allowed-cn", "root"]
        return plain + ["--listen-metrics-urls", "http://127.0.0.1:%d" % self.health, "--client-cert-auth",
                                      "--trusted-ca-file", d + "/ca.pem", "--cert-file", d + "/server.pem", "--key-file", d + "/server.key"]

    def get(self, path, timeout=60):
        with urllib.request.urlopen("http://127.0.0.1:%d%s" % (self.health, path), timeout=timeout) as reply:
            return reply.read().decode()

    def wait_ready(self, seconds=60):
        end = time.time() + seconds
        while time.time() < end:
            try:
                if "true" in self.get("/health"):
                    return
            except OSError:
                time.sleep(0.05)
        raise AssertionError("%s is not healthy:\n%s" % (self.binary, self.tail()))


def certificates():
    """A CA, a server's pair and pairs for names, made by openssl."""
    d = scratch_folder("pki")

    def shell(*words):
        subprocess.check_call(["openssl"] + list(words), cwd=d, stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    shell("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=ca", "-days", "2")
    for name, cn in (("server", "127.0.0.1"), ("alice", "alice"), ("root", "root"), ("who", "who"), ("nameless", "")):
        with open(d + "/ext", "w") as out:
            out.write("extendedKeyUsage=serverAuth,clientAuth\n" + ("subjectAltName=IP:127.0.0.1\n" if name == "server" else ""))
        subject = "/O=etcd" + ("/CN=" + cn if cn else "")
        shell("req", "-newkey", "rsa:2048", "-nodes", "-keyout", name + ".key", "-out", name + ".csr", "-subj", subject)
        shell("x509", "-req", "-in", name + ".csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial", "-out", name + ".pem", "-days", "2", "-extfile", "ext")
    return d


def by_certificate():
    """AUTH-17: the certificate's common name is the user where there is no token."""
    import grpc
    d = certificates()

    def load(name):
        with open(os.path.join(d, name), "rb") as f:
            return f.read()
    servers = [SecureServer(binary, d, CHEAP, secures_peers=True) for binary in (OURS, GO)]
    for server in servers:
        server.wait_ready()
    clients = {name: [Client(s.endpoint, grpc.ssl_channel_credentials(load("ca.pem"), load(name + ".key"), load(name + ".pem"))) for s in servers]
               for name in ("alice", "root", "who", "nameless")}
    tokens = []
    for side in (0, 1):
        c = clients["root"][side]
        c.call("Auth/UserAdd", name="root", password="x")
        c.call("Auth/UserGrantRole", user="root", role="root")
        c.call("Auth/UserAdd", name="alice", options=M("UserAddOptions")(no_password=True))
        c.call("Auth/UserAdd", name="bob", password="x")
        c.call("Auth/RoleAdd", name="r")
        c.call("Auth/RoleGrantPermission", name="r", perm=permission(BOTH, b"a", b"b"))
        c.call("Auth/UserGrantRole", user="alice", role="r")
        c.call("Auth/AuthEnable")
        tokens.append(c.call("Auth/Authenticate", name="bob", password="x").token)
    for name, pair in clients.items():
        for what, method, request in (("read", "KV/Range", rng(b"a1")), ("read outside", "KV/Range", rng(b"b")), ("put", "KV/Put", put(b"a1")),
                                      ("put outside", "KV/Put", put(b"b")), ("self", "Auth/UserGet", M("AuthUserGetRequest")(name="alice")),
                                      ("users", "Auth/UserList", M("AuthUserListRequest")())):
            answers = [ask(c, method, request) for c in pair]
            score.equal("AUTH-17 %s %s" % (name, what), *answers)
            answers = [ask(c, method, request, tokens[side]) for side, c in enumerate(pair)]
            score.equal("AUTH-17 %s with bob's token %s" % (name, what), *answers)
            gateway = (("grpcgateway-accept", "*/*"),)
            answers = [c.attempt(method, request, metadata=gateway)[0:3:2] for c in pair]
            score.equal("AUTH-17 %s through a gateway %s" % (name, what), *[str(a)[:80] for a in answers])
    without_name = {}
    for name in ("nameless", "alice"):
        context = ssl.create_default_context(cafile=os.path.join(d, "ca.pem"))
        context.load_cert_chain(os.path.join(d, name + ".pem"), os.path.join(d, name + ".key"))
        for path in ("/v3/kv/range", "/v3beta/kv/range"):
            # Without Accept, Debian's gateway calls the member in the name of its own certificate.
            accept = {"Accept": "*/*"}
            answers = [post(s, path, dict(key=base64.b64encode(b"a1").decode()), accept, context) for s in servers]
            score.equal("AUTH-18 %s at %s" % (name, path), *answers)
            answers = [post(s, path, dict(key=base64.b64encode(b"a1").decode()), {"Authorization": tokens[side]}, context) for side, s in enumerate(servers)]
            if name == "nameless":
                without_name[path] = answers[1]
            # Debian's refuses a common name even beside a token. Ours ignores it, and decides by the token.
            score.equal("AUTH-18 %s at %s with a token" % (name, path), answers[0], answers[1] if OURS == GO else without_name[path])
    # Debian's takes a member's name for a user.
    member = Client("127.0.0.1:%d" % servers[0].peer, grpc.ssl_channel_credentials(load("ca.pem"), load("root.key"), load("root.pem")))
    if OURS != GO:
        score.equal("on the peer port a certificate names no user", [ask(member, "KV/Range", rng(b"a1")), ask(member, "Auth/UserList")], [EMPTY_USER] * 2)
        score.equal("a token works there", ask(member, "KV/Range", rng(b"a1"), tokens[0]), DENIED)
        overtaken(clients["alice"][0], clients["root"][0])
    member.close()
    for pair in clients.values():
        for c in pair:
            c.close()
    for server in servers:
        server.stop()


def overtaken(user, root):
    """Requests of one who is known by certificate succeed while roles change: the member judges them again by itself."""
    refused = set()
    # One change per round: an endless series of changes can starve a request until its timeout, as docs/differences.md says.
    for number in range(20):
        calls = [begin(root, "Auth/RoleAdd", message("AuthRoleAddRequest")(name="role %d" % number))]
        calls += [begin(user, "KV/Put", put(b"a1")) for _ in range(50)]
        refused |= {str(c.exception()) for c in calls if c.exception()}
    score.check("AUTH-16 puts beside changes of roles", not refused, refused)


# --- What only the right ones may do, wherever they ask

def basic(user):
    return {"Authorization": "Basic " + base64.b64encode(user.encode()).decode()} if user else {}


def http_ask(server, method, path, user=None, body=None, fields=()):
    """Status and text of a plain request."""
    request = urllib.request.Request(server.url + path, data=body, method=method, headers=dict(basic(user), **dict(fields)))
    try:
        with urllib.request.urlopen(request, timeout=60) as reply:
            return reply.status, reply.read().decode()
    except urllib.error.HTTPError as failure:
        return failure.code, failure.read().decode()


def plain_requests():
    """While authentication is on, what changes anything by plain HTTP needs root, as do pages that name keys."""
    server = Server(OURS, flags=CHEAP + ["--enable-pprof", "--serve-discovery"])
    client = Client(server.endpoint)
    form, typed = {"Content-Type": "application/x-www-form-urlencoded"}, {"Content-Type": "application/json"}
    changes = [("PUT", "/v2/keys/a", b"value=1", form), ("POST", "/v2/keys/q", b"value=1", form), ("DELETE", "/v2/keys/a", None, ()),
               ("POST", "/v2/members", b'{"peerURLs":[]}', typed), ("DELETE", "/v2/members/1234", None, ()),
               ("PUT", "/v2/members/1234", b'{"peerURLs":["http://127.0.0.1:1"]}', typed), ("PUT", "/v2/auth/roles/r", b'{"role":"r"}', typed),
               ("PUT", "/v2/auth/users/u", b'{"user":"u","password":"p"}', typed), ("PUT", "/v2/auth/enable", None, ()),
               ("GET", "/new?size=1", None, ()), ("PUT", "/config/local/log", b'{"Level":"INFO"}', typed), ("GET", "/debug/top", None, ()),
               ("GET", "/v2/keys/", None, ()), ("GET", "/v2/auth/users", None, ())]
    reads = ["/v2/members", "/v2/machines", "/v2/stats/self", "/v2/auth/enable", "/version", "/health"]
    fill(client)
    for user in (None, "alice:pässwört", "root:wrong", "who:x", ":"):
        for method, path, body, fields in changes:
            answer = http_ask(server, method, path, user, body, fields)
            score.check("%s %s by %s" % (method, path, user), answer[0] == 401, answer)
        for path in reads:
            score.check("GET %s by %s" % (path, user), http_ask(server, "GET", path, user)[0] == 200)
    status, url = http_ask(server, "GET", "/new?size=2", "root:x")
    token = url.rsplit("/", 1)[-1]
    found = [status] + [http_ask(server, "PUT", "/%s/%s" % (token, name), None, b"value=m%3Dhttp://127.0.0.1:1", form)[0] for name in ("1", "_config/size")]
    found.append(http_ask(server, "PUT", "/%s/1" % ("0" * 32), None, b"value=1", form)[0])
    score.equal("DSC-12 a new member registers below a token that root has made, and does nothing else", found, [200, 201, 401, 401])
    answers = [http_ask(server, method, path, "root:x", body, fields)[0] for method, path, body, fields in changes]
    # The new member has no URL, there is no member 1234, and v2 has no root of its own.
    score.equal("root may", answers, [201, 201, 200, 400, 404, 404, 201, 201, 409, 200, 204, 200, 200, 200])
    name = base64.b64encode(b"a").decode()
    refusal = 500, '{"error":"etcdserver: user name is empty","message":"etcdserver: user name is empty","code":2}'
    score.equal("nobody locks", [post(server, "/v3/lock/lock", dict(name=name)), post(server, "/v3/election/campaign", dict(name=name, value=name))], [refusal] * 2)
    root = (("token", sign(client, "root", "x")[1].token),)
    score.equal("and leaves no lease behind", len(client.call("Lease/LeaseLeases", metadata=root).leases), 0)
    code, out, err = run([OURCTL, "--endpoints", server.url, "--timeout=20s", "--total-timeout=25s", "-u", "root:x", "set", "b", "2"], env={"ETCDCTL_API": "2"})
    score.equal("etcdctl in v2 mode", (code, out), (0, "2\n"))
    code, out, err = run([GOCTL, "--endpoints", server.url, "--timeout=20s", "--total-timeout=25s", "-u", "root:x", "set", "b", "3"], env={"ETCDCTL_API": "2"})
    score.equal("Debian's etcdctl in v2 mode", (code, out), (0, "3\n"))
    client.close()
    server.kill()


def v2_users():
    """With both authentications on, users of v2 may what their roles say, guests nothing, v3's root may all."""
    server = Server(OURS, flags=CHEAP)
    client = Client(server.endpoint)
    typed = {"Content-Type": "application/json"}
    for path, body in (("users/root", '{"user":"root","password":"old"}'), ("roles/r", '{"role":"r","permissions":{"kv":{"read":["/a*"],"write":["/a*"]}}}'),
                       ("users/u", '{"user":"u","password":"p","roles":["r"]}'), ("enable", "")):
        answer = http_ask(server, "PUT", "/v2/auth/" + path, "root:old", body.encode(), typed)
        score.check("v2: " + path, answer[0] in (200, 201), answer)
    score.equal("a guest may not write while v3's is off", http_ask(server, "PUT", "/v2/keys/a?value=1")[0], 401)
    score.equal("v2's root adds v3's", run([OURCTL, *PATIENT, "--endpoints", server.endpoint, "--user=root:old", "user", "add", "root:x"])[0], 0)
    fill(client, has_root=True)
    asked = [(who, key, http_ask(server, "PUT", "/v2/keys/%s?value=1" % key, who)[0] < 300)
             for who in (None, "u:p", "u:x", "root:old", "root:x", "alice:pässwört") for key in ("a", "b")]
    allowed = [("u:p", "a"), ("root:old", "a"), ("root:old", "b"), ("root:x", "a"), ("root:x", "b")]
    score.equal("who may write", [(who, key) for who, key, may in asked if may], allowed)
    score.equal("a guest may not read", http_ask(server, "GET", "/v2/keys/a")[0], 401)
    client.close()
    server.kill()


def guessing():
    """Whoever guesses passwords, over its own connection or through the proxy of all, keeps nobody else from signing in."""
    server = Server(OURS)
    client, attacker = Client(server.endpoint), Client(server.endpoint)
    fill(client)
    stop = threading.Event()
    refused = []

    def note(answer):
        if not answer.cancelled() and answer.code().value[0] == 3:
            refused.append(answer)

    def guess():
        number, open_calls = 0, []
        while not stop.is_set():
            open_calls = [c for c in open_calls if not c.done()]
            while len(open_calls) < 150:
                number += 1
                user = ("root", "bob", "nobody %d" % number)[number % 3]
                open_calls.append(begin(attacker, "Auth/Authenticate", M("AuthenticateRequest")(name=user, password="guess %d" % number)))
                open_calls[-1].add_done_callback(note)
            time.sleep(0.002)
    root = (("token", client.call("Auth/Authenticate", name="root", password="x").token),)
    for name in ("bob", "carol", "dave"):
        client.call("Auth/UserAdd", name=name, password="p", metadata=root)
    guesses = threading.Thread(target=guess)
    guesses.start()
    assert until(lambda: len(refused) >= 5, 60)
    ahead = 0
    for name, own in (("carol", client), ("dave", attacker), ("alice", client)):
        password = "pässwört" if name == "alice" else "p"
        before = len(refused)
        answer = sign(own, name, password)
        between = len(refused) - before
        ahead += between
        score.check("%s signs in beside guesses" % name, answer[0] == "ok", str(answer))
        score.check("fewer than ten guesses come before %s" % name, between < 10, between)
    score.check("they do not wait behind even half of the guesses", ahead < 3 * 150 / 2, ahead)
    # Who has signed in before does not wait behind those who guess its password.
    answers = [sign(attacker, "root", "x")[0] for _ in range(20)]
    score.equal("root goes on signing in although its password is guessed", answers, ["ok"] * 20)
    stop.set()
    guesses.join()
    attacker.close()

    def shortest(user):
        times = []
        while len(times) < 3:
            began = time.time()
            if sign(client, user, "wrong %d" % len(times))[1] == 3:
                times.append(time.time() - began)
        return min(times)
    known, unknown = shortest("bob"), shortest("who")
    score.check("an unknown name costs a password check too", unknown > 0.01, unknown)
    score.budget("names cannot be told by the time of a refusal: %.0f and %.0f ms" % (known * 1e3, unknown * 1e3), unknown > known / 3)
    client.close()
    server.kill()


# --- Exchange

def sign(client, user, password):
    return client.attempt("Auth/Authenticate", name=user, password=password, timeout=60)


def judge(name, server):
    """The users made by `fill` work on this server."""
    client = Client(server.endpoint)
    answer = sign(client, "alice", "pässwört")
    if not score.check(name + ": AUTH-19 sign in", answer[0] == "ok", str(answer)):
        return client.close()
    meta = (("token", answer[1].token),)
    score.check(name + ": a wrong password", sign(client, "alice", "passwort") == error(3, "authentication failed, invalid user ID or password"))
    score.check(name + ": her key", client.attempt("KV/Range", rng(b"a1"), metadata=meta)[0] == "ok")
    score.check(name + ": another's key", client.attempt("KV/Range", rng(b"b"), metadata=meta) == DENIED)
    score.check(name + ": nobody", client.attempt("KV/Range", rng(b"a1")) == EMPTY_USER)
    root = sign(client, "root", "x")
    users = client.call("Auth/UserList", metadata=(("token", root[1].token),)).users if root[0] == "ok" else root
    score.check(name + ": users", list(users) == ["alice", "cn", "root"], str(users))
    client.close()


def fill(client, has_root=False):
    if not has_root:
        client.call("Auth/UserAdd", name="root", password="x")
    client.call("Auth/UserGrantRole", user="root", role="root")
    client.call("Auth/UserAdd", name="alice", password="pässwört")
    client.call("Auth/UserAdd", name="cn", options=M("UserAddOptions")(no_password=True))
    client.call("Auth/RoleAdd", name="r")
    client.call("Auth/RoleGrantPermission", name="r", perm=permission(BOTH, b"a", b"b"))
    client.call("Auth/UserGrantRole", user="alice", role="r")
    client.call("KV/Put", key=b"a1", value=b"v")
    client.call("Auth/AuthEnable")


def exchange():
    """AUTH-19, AUTH-26: snapshots both ways, and a data directory of Go's taken over, stopped or killed."""
    for binary, ctl, other, otherctl, name in ((OURS, OURCTL, GO, GOCTL, "ours to Go"), (GO, GOCTL, OURS, OURCTL, "Go to ours")):
        server = Server(binary, flags=CHEAP)
        client = Client(server.endpoint)
        fill(client)
        client.close()
        path = scratch("snapshot")
        code, out, err = run([ctl, *PATIENT, "--endpoints", server.endpoint, "--user", "root:x", "snapshot", "save", path], env={"ETCDCTL_API": "3"})
        score.check(name + ": saved", code == 0, err)
        server.stop()
        data, peer = scratch("restored"), free_port()
        code, out, err = run([otherctl, "snapshot", "restore", path, "--data-dir", data, "--name", "default", "--initial-cluster",
                              "default=http://127.0.0.1:%d" % peer, "--initial-advertise-peer-urls", "http://127.0.0.1:%d" % peer], env={"ETCDCTL_API": "3"})
        score.check(name + ": restored", code == 0, err)
        restored = Server(other, data=data, flags=CHEAP)
        judge(name, restored)
        restored.stop()
    for how in ("stopped", "killed"):
        server = Server(GO, flags=CHEAP)
        client = Client(server.endpoint)
        fill(client)
        client.close()
        server.stop() if how == "stopped" else server.kill()
        taken = Server(OURS, data=server.data, flags=CHEAP)
        judge("data directory of a Go member, %s" % how, taken)
        taken.stop()


# --- etcdctl

FLOW = [
    ("user add root:pw", None), ("user get root", None), ("auth enable", None), ("put a b", None), ("--user root put a b", "pw\n"),
    ("--user root:pw put a 1", None), ("--user root:bad put a 1", None), ("--user root --password pw get a", None), ("auth disable", None),
    ("--user root:pw user add u1 --new-user-password secret", None), ("--user root:pw user add u2 --interactive=false", "secret2\n"),
    ("--user root:pw user add u3", "secret3\nsecret3\n"), ("--user root:pw user add u4", "one\nother\n"), ("--user root:pw user add cn --no-password", None),
    ("--user root:pw user add", None), ("--user root:pw user add u1:again", None), ("--user root:pw user add :nameless", None),
    ("--user root:pw user list", None), ("--user root:pw user list -w json", None), ("--user root:pw role add r", None), ("--user root:pw role add r", None),
    ("--user root:pw role grant-permission r read a", None), ("--user root:pw role grant-permission r write b c", None),
    ("--user root:pw role grant-permission r readwrite p --prefix", None), ("--user root:pw role grant-permission r read x --from-key", None),
    ("--user root:pw role grant-permission r foo a", None), ("--user root:pw role grant-permission none read a", None),
    ("--user root:pw role grant-permission r read a b --prefix", None), ("--user root:pw role get r", None), ("--user root:pw role get r -w json", None),
    ("--user root:pw role get none", None), ("--user root:pw user grant-role u1 r", None), ("--user root:pw user grant-role u1 none", None),
    ("--user root:pw user get u1", None), ("--user root:pw user get u1 --detail", None), ("--user u1:secret user get u1 --detail", None),
    ("--user u1:secret user get u2", None), ("--user u1:secret get a", None), ("--user u1:secret put a x", None), ("--user u1:secret put pp x", None),
    ("--user u1:secret get x --from-key", None), ("--user u1:secret get w --from-key", None), ("--user u2:secret2 get a", None), ("--user u3:secret3 get a", None),
    ("--user cn:x get a", None), ("--user u1:secret role get r", None), ("--user u1:secret role list", None), ("--user root:pw role list", None),
    ("--user root:pw user passwd u1 --interactive=false", "newer\n"), ("--user u1:secret get a", None), ("--user u1:newer get a", None),
    ("--user root:pw role revoke-permission r a", None), ("--user root:pw role revoke-permission r a", None),
    ("--user root:pw role revoke-permission r p --prefix", None), ("--user root:pw role revoke-permission r x --from-key", None),
    ("--user root:pw role get r", None), ("--user u1:newer get a", None), ("--user root:pw user revoke-role u1 r", None), ("--user root:pw user revoke-role u1 r", None),
    ("--user root:pw role delete r", None), ("--user root:pw role delete r", None), ("--user root:pw user delete u1", None), ("--user root:pw user delete u1", None),
    ("--user root:pw user delete root", None), ("--user root:pw lease grant 60", None), ("--user u2:secret2 watch a", None),
    ("--user root:pw endpoint health", None), ("--user root:pw auth disable", None), ("auth disable", None), ("put a after", None), ("--user root:pw get a", None)]


def flows():
    """CTL-37..39: the same session with both etcdctls on both servers."""
    sessions = []
    for binary in (GO, OURS):
        for ctl in (GOCTL, OURCTL):
            if not os.path.exists(ctl):
                print("SKIPPED: %s is missing" % ctl)
                continue
            server = Server(binary, flags=CHEAP)
            said = []
            for line, typed in FLOW:
                try:
                    code, out, err = run([ctl, *PATIENT, "--endpoints", server.endpoint] + line.split(), input=typed or "", env={"ETCDCTL_API": "3"}, timeout=60)
                except subprocess.TimeoutExpired:
                    code, out, err = "still running", "", ""
                if "is healthy" in err:  # since 3.5 on standard output
                    out, err = out + err, ""
                errors = [l for l in err.splitlines() if not l.startswith(("{", "stty:"))]
                said.append((code, tidy(out, server), [tidy(e, server) for e in errors]))
            sessions.append(("%s on %s" % (ctl, binary), said))
            server.stop()
    first = sessions[0]
    for name, said in sessions[1:]:
        for (line, _), mine, theirs in zip(FLOW, said, first[1]):
            if "cn:x" in line and name.endswith(OURS) and OURS != GO:
                # Go tells that the user exists and has no password.
                theirs = (2, "", ["Error: etcdserver: authentication failed, invalid user ID or password"])
            score.equal("CTL-37..39 %s: etcdctl %s" % (name, line), mine, theirs)


def tidy(text, server):
    text = text.replace(server.endpoint, "ENDPOINT")
    text = re.sub(r'"(cluster_id|member_id|raft_term|revision)":\d+', r'"\1":0', text)
    text = re.sub(r"lease [0-9a-f]{16}", "lease ID", text)
    return re.sub(r"took = [0-9.]+m?s|took = [0-9.µ]+s", "took", text)


def streams():
    """CTL-37..39 watch and keep-alive go on after a restart that cost the token: both etcdctls on both servers."""
    for binary in (GO, OURS):
        server = Server(binary, flags=CHEAP)
        client = Client(server.endpoint)
        fill(client)

        def token():
            return (("token", client.call("Auth/Authenticate", name="root", password="x").token),)
        lease = client.call("Lease/LeaseGrant", TTL=20, metadata=token()).ID
        running = []
        for ctl in (GOCTL, OURCTL):
            for words in (["watch", "a"], ["lease", "keep-alive", "%x" % lease]):
                arguments = [ctl, *PATIENT, "--endpoints", server.endpoint, "--user", "root:x"] + words
                running.append((ctl, words[0], subprocess.Popen(arguments, bufsize=0, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=dict(os.environ, ETCDCTL_API="3"))))
        server.watched(2, 60)
        client.call("KV/Put", key=b"a", value=b"first", metadata=token())
        # The first event, and the first renewal.
        begun = [b"".join(process.stdout.readline() for _ in range(3 if what == "watch" else 1)) for _, what, process in running]
        client.close()
        server.stop()
        server.start()
        client = Client(server.endpoint)
        server.watched(2, 60)
        client.call("KV/Put", key=b"a", value=b"second", metadata=token())
        for (ctl, what, process), out in zip(running, begun):
            out += b"".join(process.stdout.readline() for _ in range(3 if what == "watch" else 2))
            name = "%s of %s on %s after a restart" % (what, ctl, binary)
            score.check(name + ": still there", process.poll() is None, str(process.poll()))
            process.terminate()
            out += process.communicate()[0]
            if what == "watch":
                score.equal(name, out, b"PUT\na\nfirst\nPUT\na\nsecond\n")
            else:
                score.check(name, out.count(b"keepalived") >= 3, repr(out))
        client.close()
        server.stop()


# --- Load

def under_load():
    """Password checks hold nobody up; clients go on through changes of roles (AUTH-16)."""
    server = Server(OURS)
    client = Client(server.endpoint)
    fill(client)
    root = sign(client, "root", "x")[1].token
    meta = (("token", root),)
    stop = threading.Event()
    signed_in = [0]

    def login():
        own = Client(server.endpoint)
        while not stop.is_set():
            if sign(own, "alice", "pässwört")[0] == "ok":
                signed_in[0] += 1
        own.close()
    threads = [threading.Thread(target=login) for _ in range(4)]
    for t in threads:
        t.start()
    waits = []
    for i in range(300):
        began = time.time()
        client.call("KV/Put", key=b"a%d" % (i % 10), value=b"v", metadata=meta)
        waits.append(time.time() - began)
        if i % 30 == 0:
            client.call("Auth/RoleAdd", name="r%d" % i, metadata=meta)
        time.sleep(0.01)
    until(lambda: signed_in[0] >= 5, 60)
    stop.set()
    for t in threads:
        t.join()
    waits.sort()
    score.check("sign-ins under load", signed_in[0] >= 5, str(signed_in))
    score.budget("puts beside password checks: median %.1f ms, worst tenth %.1f ms" % (waits[150] * 1e3, waits[270] * 1e3), waits[270] < 0.05)
    client.close()
    server.stop()


# --- Clusters

def cluster():
    """AUTH-26: one state of users in a cluster of both, whoever proposes; tokens work at once on every member."""
    group = Cluster([OURS, GO, OURS], CHEAP + STEADY + ["--snapshot-count", "60"])
    try:
        ours, theirs, third = clients = [Client(m.endpoint) for m in group.members]
        fill(ours)
        theirs_token = None
        for name, c in (("ours", ours), ("Go's", theirs), ("the third", third)):
            answer = sign(c, "alice", "pässwört")
            score.check("a password set through ours is good on %s" % name, answer[0] == "ok", str(answer))
            answer = sign(c, "root", "x")
            theirs_token = answer[1].token if answer[0] == "ok" else theirs_token
        meta = (("token", theirs_token),)
        theirs.call("Auth/UserAdd", name="bob", password="by Go", metadata=meta)
        theirs.call("Auth/UserGrantRole", user="bob", role="r", metadata=meta)
        for name, c in (("ours", ours), ("Go's", theirs), ("the third", third)):
            answer = sign(c, "bob", "by Go")
            score.check("a password set through Go's is good on %s" % name, answer[0] == "ok", str(answer))
        # 3.4.23 answers such questions; 64 of them tell eight bytes.
        far = rng(b"x", revision=2 ** 60)
        for name, c in (("ours", ours), ("the third", third)):
            answers = []
            for value in (b"a", b"z"):
                question = M("Compare")(key=b"a1", target=3, result=1, value=value)
                answers.append(ask(c, "KV/Txn", txn([question], [op(range=far)], [op(put=put(b"x"))])))
            score.equal("nobody compares values through %s" % name, answers, [EMPTY_USER] * 2)
        many = [ask(ours, "KV/Txn", txn([], [op(range=rng(key, key + b"z"))] * 128)) for key in (b"a", b"q")]
        many += [ask(ours, "KV/DeleteRange", delete(key, key + b"z", prev_kv=True)) for key in (b"a", b"q")]
        score.equal("nobody counts keys", many, [EMPTY_USER] * 4)
        late = 0
        for number in range(30):
            fresh = (("token", clients[number % 3].call("Auth/Authenticate", name="bob", password="by Go").token),)
            for c in clients:
                answer = c.attempt("KV/Put", put(b"a%d" % number), metadata=fresh)
                late += answer[0] != "ok"
        score.equal("a token works at once on every member", late, 0)
        for c in clients:
            score.check("outside of the role", c.attempt("KV/Put", put(b"b"), metadata=fresh) == DENIED)
            # Proposed by Debian's, such a transaction is refused there and applied by all others (etcd issue 18667).
            if c is not theirs:
                score.check("a transaction that reads outside", c.attempt(
                    "KV/Txn", txn([], [op(put=put(b"a")), op(range=rng(b"b"))]), metadata=fresh) == DENIED)
        ours.call("Lease/LeaseGrant", ID=7, TTL=6, metadata=meta)
        ours.call("KV/Put", key=b"c", lease=7, metadata=meta)
        score.check("AUTH-27 a lease ends", attempts(lambda: ("ok" if theirs.call("KV/Range", key=b"c", metadata=meta).count == 0 else "no",))[0] == "ok")
        # The third misses changes and so many entries that it gets a snapshot.
        third.close()
        group.members[2].kill()
        for number in range(150):
            attempts(lambda: theirs.attempt("KV/Put", key=b"d%d" % number, metadata=meta))
        theirs.call("Auth/UserAdd", name="carol", password="missed", metadata=meta)
        theirs.call("Auth/UserGrantRole", user="carol", role="r", metadata=meta)
        group.members[2].start()
        third = clients[2] = Client(group.members[2].endpoint)
        answer = sign(third, "carol", "missed")
        score.check("FIX-02 a member that was sent a snapshot knows its users", answer[0] == "ok", str(answer))
        if answer[0] == "ok":
            own = (("token", answer[1].token),)
            score.check("FIX-02 and what they may", third.attempt("KV/Range", rng(b"a", b"b"), metadata=own)[0] == "ok"
                        and third.attempt("KV/Range", rng(b"d1"), metadata=own) == DENIED)
        lists = [list(c.call("Auth/UserList", metadata=(("token", sign(c, "root", "x")[1].token),)).users) for c in clients]
        score.check("all have the same users", lists[0] == lists[1] == lists[2] == ["alice", "bob", "carol", "cn", "root"], str(lists))
        theirs.call("Auth/AuthDisable", metadata=(("token", sign(theirs, "root", "x")[1].token),))
        assert until(lambda: all(c.attempt("KV/Range", key=b"a")[0] == "ok" for c in clients)), "authentication stays enabled"
        revisions = lambda: [c.call("Maintenance/Status").header.revision for c in clients]
        if score.check("all are at the same revision", until(lambda: len(set(revisions())) == 1), str(revisions())):
            score.check("HashKV is equal", group.is_equal(), group.hashes())
        for c in clients:
            c.close()
    finally:
        group.kill()


def attempts(ask, seconds=60):
    """The first good answer within some seconds, or the last."""
    end = time.time() + seconds
    while True:
        answer = ask()
        if answer[0] == "ok" or time.time() > end:
            return answer
        time.sleep(0.1)


def on_a_pair(score):
    """Several groups of calls on one pair of members: each needs the users that `prepare` made."""
    pair = Pair(CHEAP)
    tokens = prepare(pair)
    permissions(pair, tokens)
    transactions(pair, tokens)
    doors(pair, tokens)
    watches(pair, tokens)
    gateway(pair, tokens)
    token_life(pair, tokens)
    lease_end(pair, tokens)
    restart(pair, tokens)
    pair.stop()


def managed():
    pair = Pair(CHEAP)
    management(pair)
    pair.stop()


def tokens_that_are_signed():
    made = {method: signed(method) for method in ("RS256", "PS384", "ES512", "HS256")}
    verify_only(*made["RS256"])
    bad_options(*made["RS256"])


def methods():
    for method in ("RS384", "RS512", "PS256", "PS512", "ES256", "ES384", "HS384", "HS512"):
        signed(method)


score.run({"management": managed, "permissions": on_a_pair, "life": short_life, "signed": tokens_that_are_signed, "methods": methods,
           "certificates": by_certificate, "plain": plain_requests, "v2_users": v2_users, "guessing": guessing, "exchange": exchange,
           "etcdctl": flows, "streams": streams, "cluster": cluster, "load": under_load})
