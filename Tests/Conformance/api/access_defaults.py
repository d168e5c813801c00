"""What authentication closes without further settings: the v2 keys, other namespaces' leases, and fields that are not understood.

usage: access_defaults.py [case ...]
"""
import base64
import http.client
import json
import urllib.parse

from support.clusters import Cluster
from support.fronts import FrontProcess, etcd_proxy
from support.lib import GO, GOCTL, OURCTL, OURS, Client, Score, Server, free_port, message, run, scratch, until

CHEAP: list[str] = ["--bcrypt-cost=4", "--unsafe-no-fsync"]
EVERYTHING: dict = {"kv": {"read": ["/*"], "write": ["/*"]}}
# The bcrypt hash of "new".
HASH: bytes = b"$2a$04$r0TshIXZMm6OY8phMDqDhuB5inpgO18f6pm5rx8dzbfR.Ooa.2c1y"


def send(endpoint: str, method: str, path: str, user: str = "", body: dict | None = None, token: str = "") -> http.client.HTTPResponse:
    connection: http.client.HTTPConnection = http.client.HTTPConnection(endpoint, timeout=30)
    authorization: str = "Basic " + base64.b64encode(user.encode()).decode() if user else token
    connection.request(method, path, body if body is None else json.dumps(body), {"Authorization": authorization} if authorization else {})
    return connection.getresponse()


def ctl(member: Server, words: str, api: str = "3", program: str = OURCTL) -> int:
    patience: list[str] = ["--timeout=20s", "--total-timeout=25s"] if api == "2" else ["--dial-timeout=20s", "--command-timeout=25s"]
    return run([program, "--endpoints", member.url, *patience, *words.split()], env={"ETCDCTL_API": api})[0]


def enable(member: Server, api: str = "3") -> None:
    for words in ("user add root:pw", *(["user grant-role root root"] if api == "3" else []), "auth enable"):
        assert ctl(member, words, api) == 0, words


def v2_keys(score: Score) -> None:
    for api in "32":
        member: Server = Server(OURS, flags=CHEAP + ["--serve-discovery"])

        def status(path: str, user: str = "", method: str = "GET", body: dict | None = None, member: Server = member) -> int:
            return send(member.endpoint, method, path, user, body).status

        status("/v2/keys/k?value=hidden", method="PUT")
        token: str = send(member.endpoint, "GET", "/new").read().decode().rsplit("/", 1)[1]
        waiting, joining = (send(member.endpoint, "GET", path + "?wait=true&recursive=true") for path in ("/v2/keys/", "/" + token))
        assert ctl(member, "user add limited:pw") == 0
        enable(member, api)
        score.equal(f"v{api}: root reads and writes", [status("/v2/keys/k?value=new", "root:pw", method) for method in ("GET", "PUT")], [200, 200])
        score.equal("an anonymous watch has ended", waiting.read(), b"")
        listings: list[str] = ["/v2/keys/_etcd?recursive=true", "/v2/keys/_etcd/registry", "/v2/keys/_etcd/registry/", "/v2/keys/%5Fetcd%2Fregistry",
                               "/v2/keys/_etcd/registry?wait=true&recursive=true&waitIndex=1"]
        for user in ("", "limited:pw"):
            found: set[int] = {status(path, user) for path in ["/v2/keys/k", "/v2/keys/", "/v2/auth/users", "/new", "/diagnosis/events", *listings]}
            score.equal(f"{user or 'nobody'} gets nothing", found | {status("/v2/keys/k?value=1", user, "PUT")}, {401})
        detours: list[str] = [f"/{token}/..", f"/{token}/%2e%2e", f"/v2/keys/_etcd/registry/{token}/%2e%2e%2f", "/v2/keys/%2e%2e/2/users"]
        score.check("nor by a detour", 200 not in {status(path) for path in detours})
        score.equal("the members and a known token stay open",
                    [status("/v2/members"), status(f"/{token}/_config/size"), status(f"/{token}/1?value=m", method="PUT"),
                     status(f"/{token}/_config/size?value=9", method="PUT")], [200, 200, 201, 401])
        score.check("as does its watch", b'"value":"m"' in joining.read())
        printed: str = run([OURS, "discovery-token", "--size=1", "--endpoints", f"http://root:pw@{member.endpoint}"])[1]
        score.check("a new token's URL has no password", printed.startswith(f"{member.url}/v2/keys/_etcd/registry/"), printed)
        if api == "2":
            for program, words in ((GOCTL, "--read"), (GOCTL, "--readwrite"), (OURCTL, "--readwrite")):
                score.equal("the usual revocation succeeds", ctl(member, "-u root:pw role revoke guest --path /* " + words, api, program), 0)
            score.equal("and so does the removal", ctl(member, "-u root:pw role remove guest", api, GOCTL), 0)
        status("/v2/auth/roles/guest", "root:pw", "PUT", {"role": "guest", "permissions": EVERYTHING})
        score.equal("an explicit grant opens the keys", [status("/v2/keys/k?value=1", method=method) for method in ("GET", "PUT")], [200, 200])
        score.equal("but not the list of tokens", {status(path) for path in listings}, {401})
        score.check("nor their past events", b"_etcd" not in send(member.endpoint, "GET", "/v2/keys/?wait=true&recursive=true&waitIndex=5").read())
        member.kill()


def automatic_guest(score: Score) -> None:
    original: Server = Server(GO, flags=["--enable-v2"])
    enable(original, "2")
    score.equal("Go etcd lets the guest write", send(original.endpoint, "PUT", "/v2/keys/k?value=1").status, 201)
    assert ctl(original, "-u root:pw role revoke guest --path /* --write", "2") == 0
    original.stop()
    member: Server = Server(OURS, data=original.data)

    def statuses() -> list[int]:
        return [send(member.endpoint, method, "/v2/keys/k?value=1").status for method in ("GET", "PUT")]

    score.equal("what is left of the role that it has created grants nothing", statuses(), [401, 401])
    for words, expected in (("revoke guest --path /* --write", [401, 401]), ("grant guest --path /* --readwrite", [200, 200])):
        score.equal(words, (ctl(member, "-u root:pw role " + words, "2"), statuses()), (0, expected))


def v2_root(score: Score) -> None:
    """With only v2 authentication, the v3 API must not lead to the v2 keys."""
    member: Server = Server(OURS, flags=CHEAP)
    enable(member, "2")
    assert ctl(member, "-u root:pw user add plain:pw", "2") == 0 and ctl(member, "user add other:pw") == 0
    for words in (f"snapshot save {scratch('snapshot')}", "member add new --learner --peer-urls=http://127.0.0.1:1",
                  "user add root:own", "user grant-role other root"):
        found: list[bool] = [ctl(member, user + words) == 0 for user in ("", "--user=plain:pw ", "--user=root:wrong ", "--user=root:pw ")]
        score.equal(words.split(" /")[0] + " needs the v2 root", found, [False, False, False, True])
    record: str = json.dumps({"user": "root", "password": HASH.decode(), "roles": ["root"]})
    assert send(member.endpoint, "PUT", "/v2/keys/k?value=" + urllib.parse.quote(record), "root:pw").status == 201
    score.equal("a key is no user", {send(member.endpoint, "GET", path, "../../1/k:new").status for path in ("/v2/auth/users", "/diagnosis")}, {401})
    body: dict = {"name": "root", "password": "stolen"}
    score.equal("so does a new password", [send(member.endpoint, "POST", "/v3/auth/user/changepw", user, body).status for user in ("", "root:pw")], [403, 200])
    score.equal("v3 keys stay open, also with an unknown user", (ctl(member, "put k v"), ctl(member, "--user=who:x put k v")), (0, 0))


def v2_root_beside_go(score: Score) -> None:
    """Go etcd 3.4 would refuse the token of the v2 root, and log the password in it."""
    cluster: Cluster = Cluster([OURS, GO], flags=["--enable-v2", "--bcrypt-cost=4"])
    ours: Server = cluster.members[0]
    assert until(lambda: "not_decided" not in ours.get("/version"))
    enable(ours, "2")
    score.equal("no token is issued", Client(ours.endpoint).attempt("Auth/Authenticate", name="root", password="pw")[:2], ("error", 9))


def v2_mirror(score: Score) -> None:
    member: Server = Server(OURS, flags=CHEAP)
    send(member.endpoint, "PUT", "/v2/keys/k?value=hidden")
    port: int = free_port()
    front: FrontProcess = FrontProcess([OURS, "proxy", f"--listen-addr=127.0.0.1:{port}", "--endpoints", member.endpoint, "--mirror=all"], port)
    assert until(lambda: send(front.endpoint, "GET", "/v2/keys/k").status == 200
                 and b"etcd_proxy_mirror_reads_total 0" not in send(front.endpoint, "GET", "/metrics").read())
    waiting: http.client.HTTPResponse = send(front.endpoint, "GET", "/v2/keys/k?wait=true")
    enable(member)
    send(member.endpoint, "PUT", "/v2/keys/k?value=later", "root:pw")
    score.equal("a watch at the mirror ends without the event", waiting.read(), b"")
    score.equal("the copy is closed", [send(front.endpoint, "GET", "/v2/keys/k", user).status for user in ("", "root:pw")], [401, 200])


def lease_lists(score: Score) -> None:
    member: Server = Server(OURS, flags=CHEAP)
    direct: Client = Client(member.endpoint)
    clients: dict[str, Client] = {name: Client(etcd_proxy(member.endpoint, f"--namespace=/{name}/").endpoint) for name in "ab"}
    leases: dict[str, list[int]] = {name: [client.call("Lease/LeaseGrant", TTL=600).ID for _ in range(2)] for name, client in clients.items()}
    for name, client in clients.items():
        client.call("KV/Put", key=b"k", lease=leases[name][0])
    for words in ("role add a", "role grant-permission a readwrite --prefix /a/", "role grant-permission a read --prefix /a",
                  "user add a:pw", "user grant-role a a"):
        assert ctl(member, words) == 0, words
    enable(member)
    token: list[tuple[str, str]] = [("token", direct.call("Auth/Authenticate", name="a", password="pw").token)]
    score.equal("a limited user lists its namespace", {lease.ID for lease in clients["a"].call("Lease/LeaseLeases", metadata=token).leases}, set(leases["a"]))
    unused: int = leases["b"][1]
    for title, extra in (("all leases", []), ("another's lease without keys", [("x-etcd-lease-ids", f"{unused}-{unused}")])):
        score.equal("but not " + title, direct.attempt("Lease/LeaseLeases", metadata=token + extra)[:2], ("error", 7))


def fields(score: Score) -> None:
    member: Server = Server(OURS, flags=CHEAP)
    enable(member)
    client: Client = Client(member.endpoint)
    token: str = client.call("Auth/Authenticate", name="root", password="pw").token

    def post(path: str, **body: object) -> int:
        return send(member.endpoint, "POST", "/v3/auth/" + path, body=body, token=token).status

    def passwords(name: str) -> list[str]:
        return [word for word in ("", "old", "new") if client.attempt("Auth/Authenticate", name=name, password=word)[0] == "ok"]

    def encoded(text: bytes) -> str:
        return base64.b64encode(text).decode()

    score.equal("a hash is honored", (post("user/add", name="hashed", hashedPassword=encoded(HASH)), passwords("hashed")), (200, ["new"]))
    post("user/add", name="u", password="old")
    for body in ({}, {"password": ""}, {"hashed_password": encoded(HASH)}, {"Password": "new"}, {"password": "new", "no_password": True},
                 {"password": "new", "hashedPassword": encoded(HASH)}, {"hashedPassword": HASH.decode()}, {"hashedPassword": encoded(HASH[:-1])},
                 {"hashedPassword": encoded(HASH.replace(b"$04$", b"$31$"))}, {"password": "new", "options": {"no_password": True}},
                 {"hashedPassword": encoded(HASH), "options": {"noPassword": True}}, {"password": "new", "options": {"nopassword": True}}):
        score.equal(f"{body} is refused", (post("user/add", name="v", **body), post("user/changepw", name="u", **body)), (400, 400))
    score.equal("and has changed nothing", (passwords("u"), passwords("v")), (["old"], []))
    client.call("Auth/UserChangePassword", name="u", hashedPassword=encoded(HASH), metadata=[("token", token)])
    score.equal("a change to a hash is honored", passwords("u"), ["new"])
    post("user/add", name="certified", options={"no_password": True})
    score.equal("a user with no_password gets none", post("user/changepw", name="certified", password="new"), 400)
    post("role/add", name="r")
    found: list[int] = [post("role/grant", name="r", perm={"key": "aw==", **kind}) for kind in ({"permType": 3}, {"permType": -1}, {"perm_type": "WRITE"})]
    score.equal("unknown permission types are refused", found, [400] * 3)
    score.equal("also over gRPC", client.attempt("Auth/RoleGrantPermission", name="r", perm=message("Permission")(permType=3, key=b"k"),
                                                 metadata=[("token", token)])[:2], ("error", 3))
    send(member.endpoint, "PUT", "/v2/auth/users/u", "root:pw", {"user": "u", "password": "old"})
    score.equal("so is an unknown field of a v2 user",
                send(member.endpoint, "PUT", "/v2/auth/users/u", "root:pw", {"user": "u", "passwd": "new", "grant": ["r"]}).status, 400)


def empty_password(score: Score) -> None:
    original: Server = Server(GO, flags=["--bcrypt-cost=4"])
    Client(original.endpoint).call("Auth/UserAdd", name="open")
    enable(original)
    original.stop()
    member: Server = Server(OURS, data=original.data)
    score.equal("a stored empty password does not authenticate", Client(member.endpoint).attempt("Auth/Authenticate", name="open")[:2], ("error", 3))


Score("access_defaults").run([v2_keys, automatic_guest, v2_root, v2_root_beside_go, v2_mirror, lease_lists, fields, empty_password])
