"""Open calls whose user is deleted, gets a new password or loses a permission, and tokens that one client must not take from another.

usage: revoked_access.py [case ...]
"""
import base64
import http.client
import json
import os
import signal
import socket
import subprocess
from collections.abc import Iterator

import grpc

from support.clusters import STEADY, Cluster
from support.fronts import Watch
from support.lib import OURCTL, OURS, Client, Score, Server, message, run, scratch, until
from support.pki import Made, make, root

CHEAP: list[str] = ["--bcrypt-cost=4"]
DENIED: str = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
ANONYMOUS: str = "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"
INVALID: str = "etcdserver: invalid auth token"
Metadata = list[tuple[str, str]]


class Admin:
    """Manages a member as root. Each role may read and write the keys that begin with its name."""

    def __init__(self, client: Client, enable: bool = True) -> None:
        self.client: Client = client
        client.call("Auth/UserAdd", name="root", password="pw", wait=True, timeout=60)
        client.call("Auth/UserGrantRole", user="root", role="root")
        for role in "ab":
            client.call("Auth/RoleAdd", name=role)
            client.call("Auth/RoleGrantPermission", name=role, perm=message("Permission")(permType=2, key=role.encode(), range_end=bytes([ord(role) + 1])))
        if enable:
            client.call("Auth/AuthEnable")

    def token(self, user: str) -> Metadata:
        return [("token", self.client.call("Auth/Authenticate", name=user, password="pw").token)]

    def call(self, method: str, /, **fields: object) -> object:
        return self.client.call(method, metadata=self.token("root"), **fields)

    def add(self, user: str) -> Metadata:
        self.call("Auth/UserAdd", name=user, password="pw")
        for role in "ab":
            self.call("Auth/UserGrantRole", user=user, role=role)
        return self.token(user)

    def put(self, key: bytes) -> None:
        self.call("KV/Put", key=key, value=b"v")


def watching(endpoint: str, token: Metadata | None, *keys: bytes) -> Watch:
    watch: Watch = Watch(endpoint, token)
    for key in keys:
        watch.create(key)
    for _ in keys:
        reply = watch.next(20)
        assert reply.created and not reply.canceled, reply
    return watch


def summary(reply: object) -> tuple:
    """The watch ID with the reason of its cancellation, or with the keys of its events."""
    if not hasattr(reply, "events"):
        return (reply,)
    return reply.watch_id, reply.cancel_reason if reply.canceled else [event.kv.key for event in reply.events]


def replies(watch: Watch, count: int = 1) -> list[tuple]:
    return sorted((summary(watch.next(20)) for _ in range(count)), key=str)


def changes(score: Score, admin: Admin, endpoint: str) -> None:
    for number, (method, fields) in enumerate([
        ("UserRevokeRole", {"name": "u0", "role": "a"}), ("RoleRevokePermission", {"role": "a", "key": b"a", "range_end": b"b"}),
        ("RoleGrantPermission", {"name": "a", "perm": message("Permission")(permType=1, key=b"a", range_end=b"b")}), ("RoleDelete", {"role": "a"}),
    ]):
        watch: Watch = watching(endpoint, admin.add(f"u{number}"), b"a", b"b")
        admin.call("Auth/" + method, **fields)
        admin.put(b"a")
        admin.put(b"b")
        score.equal(f"{method} cancels only the affected watch", [replies(watch), replies(watch)], [[(0, DENIED)], [(1, [b"b"])]])
        watch.close()
        if method == "RoleDelete":
            admin.call("Auth/RoleAdd", name="a")
        admin.call("Auth/RoleGrantPermission", name="a", perm=message("Permission")(permType=2, key=b"a", range_end=b"b"))
    token: Metadata = admin.add("u")
    watch, changed = watching(endpoint, token, b"a", b"b"), watching(endpoint, admin.add("changed"), b"a")
    admin.call("Auth/UserChangePassword", name="changed", password="other")
    admin.put(b"a")
    score.equal("a new password ends the stream without a further event", changed.replies.get(timeout=20).details(), INVALID)
    changed.close()
    score.equal("another user's watch continues", replies(watch), [(0, [b"a"])])
    score.equal("and so does its token", admin.client.attempt("KV/Put", key=b"a1", metadata=token)[0], "ok")
    admin.call("Auth/UserDelete", name="u")
    score.equal("a watch ends with its user", replies(watch, 2), [(0, DENIED), (1, DENIED)])
    watch.close()


def simple_tokens(score: Score) -> None:
    member: Server = Server(OURS, flags=CHEAP)
    admin: Admin = Admin(Client(member.endpoint), enable=False)
    watch: Watch = watching(member.endpoint, None, b"a")
    admin.client.call("Auth/AuthEnable")
    score.equal("enabling authentication cancels an anonymous watch", replies(watch), [(0, ANONYMOUS)])
    watch.close()
    changes(score, admin, member.endpoint)
    # More watchers than one step of the review checks.
    watch = watching(member.endpoint, admin.add("many"), *[b"a"] * 2100)
    admin.call("Auth/UserDelete", name="many")
    admin.put(b"a")
    score.check("2,100 watchers are cancelled without an event", set(map(str, replies(watch, 2100))) == {str((number, DENIED)) for number in range(2100)})
    score.check("and are gone", member.watched(0))
    watch.close()


def etcdctl_watch(score: Score) -> None:
    member: Server = Server(OURS, flags=CHEAP)
    admin: Admin = Admin(Client(member.endpoint))
    admin.add("ann")
    command: list[str] = [OURCTL, "--endpoints", member.endpoint, "--dial-timeout=20s", "--user", "ann:pw", "watch", "a"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as watch:
        try:
            score.check("etcdctl watches", member.watched(1))
            admin.call("Auth/UserDelete", name="ann")
            error: str = watch.communicate(timeout=30)[1]
        finally:
            watch.kill()
    score.check("it says why the watch ended", "permission denied" in error, error)


def failed_stream(score: Score) -> None:
    member: Server = Server(OURS)
    client: Client = Client(member.endpoint)
    stream: Iterator = client.channel.stream_stream("/etcdserverpb.Watch/Watch")(iter([b"\x0a\x03\x0a\x01a", b"\xff\xff"]), timeout=60)
    next(stream)
    score.check("a stream that fails on a malformed request leaves no watcher", stream.exception(20) and member.watched(0))


def signed_tokens(score: Score) -> None:
    secret: str = scratch("secret")
    with open(secret, "w") as file:
        file.write("secret")
    member: Server = Server(OURS, flags=CHEAP + [f"--auth-token=jwt,priv-key={secret},sign-method=HS256"])
    admin: Admin = Admin(Client(member.endpoint))
    changes(score, admin, member.endpoint)
    kept, replaced, old_root = admin.add("kept"), admin.add("replaced"), admin.token("root")
    admin.call("Auth/UserDelete", name="replaced")
    admin.add("replaced")
    admin.call("Auth/UserChangePassword", name="root", password="pw")
    lease: int = admin.call("Lease/LeaseGrant", TTL=600).ID
    calls: dict[str, dict] = {"Auth/UserChangePassword": {"name": "root", "password": "stolen"}, "Lease/LeaseGrant": {"TTL": 60},
                              "Lease/LeaseRevoke": {"ID": lease}, "Maintenance/Status": {}, "Cluster/MemberList": {}, "KV/Put": {"key": b"a"}}
    for when in ("at once", "after a restart"):
        client: Client = Client(member.endpoint)
        for title, token in (("the old password", old_root), ("a replaced user", replaced)):
            found: set = {client.attempt(method, metadata=token, **fields)[2:] for method, fields in calls.items()}
            score.equal(f"{when}, the token of {title} is refused", found, {(INVALID,)})
        score.equal(f"{when}, another user's token works", client.attempt("KV/Put", key=b"a", metadata=kept)[0], "ok")
        client.close()
        member.stop()
        member.start()


def restored_tokens(score: Score) -> None:
    """After a restore, the auth revision of an old token belongs to another password."""
    secret, snapshot, data = scratch("secret"), scratch("snapshot"), scratch("restored")
    with open(secret, "w") as file:
        file.write("secret")
    flags: list[str] = CHEAP + [f"--auth-token=jwt,priv-key={secret},sign-method=HS256"]
    member: Server = Server(OURS, flags=flags)
    admin: Admin = Admin(Client(member.endpoint))
    assert run([OURCTL, "--endpoints", member.endpoint, "--dial-timeout=20s", "--user=root:pw", "snapshot", "save", snapshot])[0] == 0
    admin.call("Auth/UserChangePassword", name="root", password="pw")
    old: Metadata = admin.token("root")
    assert run([OURCTL, "snapshot", "restore", snapshot, "--data-dir", data])[0] == 0
    member = Server(OURS, data=data, flags=flags)
    admin.client = Client(member.endpoint)
    admin.call("Auth/UserChangePassword", name="root", password="other")
    member.stop()
    member.start()
    score.equal("a token of the former timeline is refused", Client(member.endpoint).attempt("Auth/UserList", metadata=old)[2:], (INVALID,))


def certificate_users(score: Score) -> None:
    ca: Made = root()
    server, alice, pair, trusted = make("/CN=server", ca), make("/CN=alice", ca), scratch("pair"), scratch("ca")
    for path, content in ((pair, server.pem + server.key_pem()), (trusted, ca.pem)):
        with open(path, "wb") as file:
            file.write(content)

    class Secure(Server):
        url = property(lambda self: "https://" + self.endpoint)

    member: Server = Secure(OURS, wait=False, flags=CHEAP + [f"--cert-file={pair}", f"--key-file={pair}", f"--trusted-ca-file={trusted}", "--client-cert-auth"])
    client: Client = Client(member.endpoint, grpc.ssl_channel_credentials(ca.pem, alice.key_pem(), alice.pem), [("grpc.initial_reconnect_backoff_ms", 100)])
    admin: Admin = Admin(client, enable=False)
    client.call("Auth/UserAdd", name="alice", password="pw")
    client.call("Auth/UserGrantRole", user="alice", role="a")
    requests: list = [message("WatchRequest")(create_request=message("WatchCreateRequest")(key=key)) for key in (b"a", b"b")]
    stream: Iterator = client.stream("Watch/Watch", iter(requests), timeout=60)
    assert next(stream).created and next(stream).created
    client.call("Auth/AuthEnable")
    admin.put(b"a")
    score.equal("enabling authentication leaves what the certificate's user may read", [summary(next(stream)) for _ in "ab"], [(1, DENIED), (0, [b"a"])])
    admin.call("Auth/UserChangePassword", name="alice", password="other")
    admin.put(b"a")
    score.equal("a new password does not concern it", summary(next(stream)), (0, [b"a"]))
    admin.call("Auth/UserDelete", name="alice")
    score.equal("until that user is deleted", summary(next(stream)), (0, DENIED))


def gateway(score: Score) -> None:
    member: Server = Server(OURS, flags=CHEAP)
    admin: Admin = Admin(Client(member.endpoint))
    token: str = admin.add("u")[0][1]
    body: bytes = b'{"create_request":{"key":"YQ=="}}'
    connection: http.client.HTTPConnection = http.client.HTTPConnection(member.endpoint, timeout=20)
    connection.request("POST", "/v3/watch", body, {"Authorization": token})
    lines: http.client.HTTPResponse = connection.getresponse()
    with socket.create_connection((member.address, member.client), 20) as websocket, websocket.makefile("rb") as frames:
        websocket.sendall(f"GET /v3/watch HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                          f"Sec-WebSocket-Key: {'A' * 22}==\r\nSec-WebSocket-Protocol: Bearer, {token}\r\n\r\n".encode())
        while frames.readline().strip():
            pass
        websocket.sendall(bytes([0x81, 0x80 | len(body), 0, 0, 0, 0]) + body)

        def frame() -> bytes:
            size: int = frames.read(2)[1]
            return frames.read(int.from_bytes(frames.read(2), "big") if size == 126 else size)

        assert all(json.loads(read())["result"]["created"] for read in (lines.readline, frame))
        admin.call("Auth/UserDelete", name="u")
        for title, read in (("JSON", lines.readline), ("WebSocket", frame)):
            score.equal(f"a watch over {title} is cancelled", json.loads(read())["result"].get("cancel_reason"), DENIED)


def elections(score: Score) -> None:
    member: Server = Server(OURS, flags=CHEAP)
    admin: Admin = Admin(Client(member.endpoint))
    channel: grpc.Channel = admin.client.channel
    lease: int = admin.call("Lease/LeaseGrant", TTL=600).ID
    admin.call("KV/Put", key=b"a/leader", value=b"1", lease=lease)

    def count() -> int:
        return admin.call("KV/Range", key=b"a/", range_end=b"a0").count

    for method, fields, error in (("UserRevokeRole", {"role": "a"}, "etcdserver: permission denied"), ("UserChangePassword", {"password": "other"}, INVALID)):
        token: Metadata = admin.add(method)
        observed: Iterator = channel.unary_stream("/v3electionpb.Election/Observe")(b"\x0a\x01a", timeout=60, metadata=token)
        next(observed)
        waiting: list[grpc.Future] = [channel.unary_unary(path).future(b"\x0a\x01a", timeout=60, metadata=token)
                                      for path in ("/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign")]
        assert until(lambda: count() == 3)
        admin.call("Auth/UserChangePassword", name="root", password="pw")
        admin.call("KV/Put", key=b"a/leader", value=b"second", lease=lease)
        score.check("the calls survive a change of another user", b"second" in next(observed) and not any(call.done() for call in waiting))
        admin.call("Auth/" + method, name=method, **fields)
        for title, call in zip(("Observe", "Lock", "Campaign"), [observed, *waiting]):
            score.equal(f"{title} fails after {method}", call.exception(20).details(), error)
        score.check("the keys of the waiting calls are removed", until(lambda: count() == 1))


def v2(score: Score) -> None:
    member: Server = Server(OURS, flags=CHEAP + ["--enable-v2"])

    def send(method: str, path: str, user: str = "root:pw", body: dict | None = None) -> http.client.HTTPResponse:
        connection: http.client.HTTPConnection = http.client.HTTPConnection(member.endpoint, timeout=20)
        headers: dict[str, str] = {"Authorization": "Basic " + base64.b64encode(user.encode()).decode()} if user else {}
        connection.request(method, "/v2/" + path, body and json.dumps(body), {"Content-Type": "application/json", **headers})
        reply: http.client.HTTPResponse = connection.getresponse()
        assert reply.status < 300, (path, reply.status, reply.read())
        return reply

    def watch(user: str) -> http.client.HTTPResponse:
        return send("GET", "keys/a?wait=true&stream=true", user)

    send("PUT", "auth/users/root", body={"user": "root", "password": "pw"})
    send("PUT", "auth/roles/r", body={"role": "r", "permissions": {"kv": {"read": ["/a"]}}})
    for user in ("kept", "deleted", "demoted", "changed"):
        send("PUT", "auth/users/" + user, body={"user": user, "password": "pw", "roles": ["r"]})
    send("PUT", "auth/roles/guest", body={"role": "guest", "permissions": {"kv": {"read": ["/a"]}}})
    kept, guest, impostor = watch("kept:pw"), watch(""), watch("kept:wrong")
    send("PUT", "auth/enable")
    score.equal("enabling authentication ends a watch with a wrong password", impostor.read(), b"")
    deleted, demoted, changed = watch("deleted:pw"), watch("demoted:pw"), watch("changed:pw")
    send("DELETE", "auth/roles/guest")
    score.equal("a guest's watch ends with the guest role", guest.read(), b"")
    send("PUT", "auth/users/changed", body={"user": "changed", "password": "other"})
    send("DELETE", "auth/users/deleted")
    send("PUT", "auth/users/demoted", body={"user": "demoted", "revoke": ["r"]})
    send("PUT", "keys/a?value=1")
    score.equal("a watch ends with its user, role or password, before the next event", (deleted.read(), demoted.read(), changed.read()), (b"", b"", b""))
    score.check("another user's continues", b'"value":"1"' in kept.readline())


def lagging_follower(score: Score) -> None:
    """A follower applies many changes at once, and holds back requests whose token it does not know yet."""
    cluster: Cluster = Cluster([OURS] * 3, flags=CHEAP + STEADY)
    leader: Server = cluster.leader()
    follower: Server = next(member for member in cluster.members if member is not leader)
    admin: Admin = Admin(Client(leader.endpoint))
    watch: Watch = watching(follower.endpoint, admin.add("u"), b"a")
    os.kill(follower.process.pid, signal.SIGSTOP)
    admin.call("Auth/UserDelete", name="u")
    admin.add("u")
    admin.put(b"a")
    os.kill(follower.process.pid, signal.SIGCONT)
    score.equal("a new user of the same name does not inherit a watch", replies(watch), [(0, DENIED)])
    watch.close()

    def ask(client: Client, token: str) -> grpc.Future:
        return client.channel.unary_unary("/etcdserverpb.KV/Range").future(b"\x0a\x01a", timeout=60, metadata=[("token", token)])

    flood, honest = Client(follower.endpoint), Client(follower.endpoint)
    os.kill(follower.process.pid, signal.SIGSTOP)
    token: str = admin.add("v")[0][1]
    forged: list[grpc.Future] = [ask(flood, "forged.99999999") for _ in range(1001)]
    early: grpc.Future = ask(honest, token)
    os.kill(follower.process.pid, signal.SIGCONT)
    score.equal("a new token is accepted, although another client floods the member with forged ones", early.code(), grpc.StatusCode.OK)
    score.equal("tokens that name a future entry are refused", {call.code() for call in forged}, {grpc.StatusCode.UNAUTHENTICATED})
    flood.close()
    honest.close()


Score("revoked_access").run([simple_tokens, etcdctl_watch, failed_stream, signed_tokens, restored_tokens, certificate_users, gateway,
                             elections, v2, lagging_follower])
