"""Every RPC and HTTP route, at a member and each kind of proxy, gives each caller what the table in docs/security.md says.

usage: access_table.py [part ...]
"""
import base64
import http.client
import pathlib
import re
from types import SimpleNamespace
from typing import NamedTuple

from google.protobuf import json_format
from support.callers import Refused
from support.fronts import FrontProcess, fetch
from support.lib import OURS, ROOT, Client, Score, free_port, scratch, until
from support.tenancy import GRPC, JSON, PASSWORD, ca_file, file_with, json_paths, methods, pair_file, server_flags, tenants_text, types, under

score = Score("access_table")
CALLERS = ("nobody", "certificate", "limited", "deleted", "root")
ADMITTED = {"Anyone": CALLERS, "Any identity": ("certificate", "limited", "root"), "Permission": ("limited", "root"), "Root": ("root",),
            "Recovery credentials": ("root",), "The join secret": ()}
# The limited user may use this prefix, and the same prefix inside the namespace.
PREFIX = "/app/"
SECRET = "the-hidden-value"


class Row(NamedTuple):
    audience: str
    readonly: str
    namespace: str


def documented():
    """The rows by route. `KV/Range` is an RPC, and `GET /health` an HTTP route."""
    section = pathlib.Path(ROOT, "docs/security.md").read_text().split("### Who can call what")[1].split("\n#")[0]
    rows = {}
    for line in section.splitlines():
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if len(cells) != 4 or "`" not in cells[0]:
            continue
        verb = service = ""
        for name in re.findall("`(.+?)`", cells[0]):
            if " " in name:
                verb, name = name.split()
            elif "/" in name[1:] and not name.startswith("/"):
                service, name = name.split("/")
            rows[f"{verb} {name}" if name.startswith("/") else f"{service}/{name}"] = Row(*cells[1:])
    return rows


def every_route_has_a_row():
    """Lint makes sure that RouteTable has every HTTP route of a member."""
    source = pathlib.Path(ROOT, "Sources/Proxy/Policy/RouteTable.swift").read_text()
    calls = {"/".join(found) for found in re.findall(r'"/[\w.]+\.(\w+)/(\w+)": \(', source)} | set(methods())
    pages = set(re.findall(r'"(/[^".]*)": \(', source)) | {"/TOKEN/*", "/kv/*", "/console/proxy"}
    # A path stands for those below it.
    listed = {route.split()[-1].removesuffix("/*") for route in documented()}
    score.equal("the routes and the rows", sorted(listed ^ {route.removesuffix("/*") for route in calls | pages}), [])


class Endpoint(FrontProcess):
    has_tls = True
    plain = None

    def __init__(self, name, words, port, traits=""):
        self.name, self.traits = name, traits.split()
        super().__init__([OURS, *words, *([] if words[0] == "gateway" else ["--data-dir", scratch("data")])], port, wait=False)


def plain_port(port):
    return SimpleNamespace(port=port, endpoint=f"127.0.0.1:{port}", has_tls=False, traits=[])


class PlainJSON(JSON):
    def connect(self):
        return http.client.HTTPConnection(self.front.endpoint, timeout=60)


class Deployment:
    """A member with users, and the proxies in front of it. Root sets it up through a plain port."""

    def __init__(self):
        port, plain, self.peer = free_port(), free_port(), f"http://127.0.0.1:{free_port()}"
        self.url, self.plain = f"https://127.0.0.1:{port}", f"http://127.0.0.1:{plain}"
        self.member = Endpoint("member", [
            "--join", self.peer, "--cluster-size=1", "--name=m", "--listen-peer-urls", self.peer, "--listen-client-urls", f"{self.url},{self.plain}",
            "--advertise-client-urls", self.url, *server_flags(""), "--client-cert-auth", "--identity-proxies=proxy", "--bcrypt-cost=4",
            "--join-secret-file", file_with(b"a" * 64), "--unsafe-no-fsync", "--serve-discovery", "--debug", "--log-outputs=/dev/null"], port, "direct")
        self.member.wait_port(plain, 60)
        self.member.plain = plain_port(plain)
        self.client, self.tokens = Client(f"127.0.0.1:{plain}"), {}
        assert until(lambda: self.client.attempt("KV/Put", key=b"/secret", value=SECRET.encode())[0] == "ok", 60), self.member.tail()
        JSON(self.member).page("/v2/keys/secret?value=" + SECRET, "PUT")
        self.discovery_token = fetch(self.plain + "/new")[1].rsplit("/", 1)[1]
        for user in ("root", "limited"):
            self.add_user(user)
        self.call("Auth/UserAdd", name="spare", password=PASSWORD)
        for prefix in (PREFIX, "ns" + PREFIX):
            self.call("Auth/RoleGrantPermission", name="limited", perm={"permType": "READWRITE", **under(prefix)})
        self.enable()

    def call(self, method, **fields):
        return self.client.call(method, metadata=[("token", self.tokens["root"])] if self.tokens else None, **fields)

    def add_user(self, user):
        self.call("Auth/UserAdd", name=user, password=PASSWORD)
        if user != "deleted":
            self.call("Auth/RoleAdd", name=user)
        self.call("Auth/UserGrantRole", user=user, role="limited" if user == "limited" else "root")

    def enable(self):
        """The deleted user had the root role, and a token."""
        self.tokens = {}
        self.add_user("deleted")
        self.call("Auth/AuthEnable")
        self.tokens = {user: self.client.call("Auth/Authenticate", name=user, password=PASSWORD).token for user in CALLERS[2:]}
        self.call("Auth/UserDelete", name="deleted")

    def proxy(self, name, command, flags, traits):
        """Only `etcd proxy` can forward identities. Go's commands present a certificate without a name."""
        port, own_name = free_port(), "proxy" if command == "proxy" else ""
        if command == "--proxy":
            words = [command, *flags, "--initial-cluster", "m=" + self.peer, "--listen-client-urls", f"https://127.0.0.1:{port}", *server_flags("")]
        else:
            words = [*command.split(), *flags, "--endpoints", self.url, "--listen-addr", f"127.0.0.1:{port}"]
        if command != "--proxy" and "direct" not in traits:
            words += ["--cert", pair_file(own_name), "--key", pair_file(own_name), "--cacert", ca_file(), *server_flags("")]
            words += ["--forward-identity"] if own_name else []
        front = Endpoint(name, words, port, traits)
        front.wait_open()
        if "direct" in traits:
            port = free_port()
            Endpoint(name, [*command.split(), *flags, "--endpoints", self.plain, "--listen-addr", f"127.0.0.1:{port}"], port, traits).wait_open()
            front.plain = plain_port(port)
        assert until(lambda: ask_call(self, GRPC(front, token=self.tokens["limited"]), "KV/Range")[0]), front.tail()
        return front


def request_of(site, method, front):
    """One that passes validation, and does no harm if it is admitted."""
    key = (PREFIX + "k").encode()
    service, name = method.split("/")
    if service in ("Lock", "Election") or name in ("LeaseRevoke", "LeaseKeepAlive", "LeaseTimeToLive"):
        lease = owned_lease(site, front, key)
        place = {"name": (PREFIX + "held").encode(), "lease": lease}
        leader = {"leader": {"name": key, "key": key, "rev": 1, "lease": lease}}
        return {"Lock": place, "Campaign": place, "Unlock": {"key": key}, "Proclaim": leader, "Resign": leader, "Leader": {"name": key},
                "Observe": {"name": key}, "LeaseTimeToLive": {"ID": lease, "keys": True}}.get(name, {"ID": lease})
    if service == "Auth":
        return {"Authenticate": {"name": "limited", "password": PASSWORD}, "UserAdd": {"name": "limited", "password": PASSWORD},
                "UserChangePassword": {"name": "spare", "password": PASSWORD}, "UserGrantRole": {"user": "spare", "role": "absent"},
                "UserRevokeRole": {"name": "spare", "role": "absent"}, "RoleAdd": {"name": "limited"}, "RoleGet": {"role": "absent"},
                "RoleDelete": {"role": "absent"}, "RoleGrantPermission": {"name": "absent", "perm": {"key": key}},
                "RoleRevokePermission": {"role": "absent", "key": key}, "UserGet": {"name": "spare"}, "UserDelete": {"name": "root"}}.get(name, {})
    return {"Txn": {"success": [{"request_range": {"key": key}}]}, "Compact": {"revision": 1}, "Watch": {"create_request": {"key": key}},
            "LeaseGrant": {"TTL": 1 << 62}, "MemberAdd": {"peerURLs": [site.peer]}, "MemberRemove": {"ID": 1}, "MemberPromote": {"ID": 1},
            "MemberUpdate": {"ID": 1, "peerURLs": ["http://127.0.0.1:1"]}, "MoveLeader": {"targetID": 1}, "Downgrade": {"version": "3.0"},
            "Alarm": {"action": "DEACTIVATE", "alarm": "NOSPACE"},
            }.get(name, {"key": key} if service == "KV" else {}) if service != "Health" else {}


def owned_lease(site, front, key):
    """A lease with a key of the limited user, so that permissions apply to it. It also makes `key` an election with a leader."""
    if "readonly" in front.traits:
        lease = site.call("Lease/LeaseGrant", TTL=600).ID
        site.call("KV/Put", key=key + b"/1", lease=lease)
        return lease
    front.owner = getattr(front, "owner", None) or GRPC(front)
    front.owner.token = site.tokens["limited"]
    front.owner.call("KV/DeleteRange", **under(PREFIX))
    lease = front.owner.grant()
    front.owner.put(key + b"/1", lease=lease)
    return lease


def is_refusal(code, text):
    reasons = "permission denied|user name is empty|user name not found|invalid auth token|was revoked|may not act for"
    return code in (7, 16) or re.search(reasons, text) is not None


def ask_call(site, caller, method):
    """Whether the call was admitted, and its first reply."""
    fields = request_of(site, method, caller.front)
    try:
        reply = next(caller.open(method, **fields) if isinstance(caller, GRPC) else json_replies(caller, method, fields))
    except Refused as refused:
        return not is_refusal(*refused.args) and refused.args[0] not in (4, 12, 14), str(refused.args)
    finally:
        caller.close()
    if method == "Auth/AuthDisable":
        site.enable()
    return not getattr(reply, "canceled", False), "" if method == "Maintenance/Snapshot" else str(reply)


def json_replies(caller, method, fields):
    if method != "Maintenance/Snapshot":
        yield from caller.open(method, **fields)
    # A snapshot is too long to parse for nothing.
    status, text = caller.page(json_paths()[method], "POST", json_format.MessageToJson(types(method)[0]()))
    if '"blob"' not in text[:1000]:
        raise Refused(7 if status == 403 else 2, text)
    yield None


# What a route needs besides its path, and where a path stands for others. No write is valid, so that none has an effect.
TARGETS = {
    "GET /kv/*": "/kv" + PREFIX + "k", "GET /console/*": "/console/", "GET /debug/pprof": "/debug/pprof/", "GET /v2/keys": "/v2/keys/secret",
    "GET /console/deleted": "/console/deleted?range_end=&key=" + base64.b64encode((PREFIX + "k").encode()).decode(),
    "GET /diagnosis/revision": "/diagnosis/revision?revision=1", "PUT /v2/keys": "/v2/keys/written?value=1",
    "PUT /cluster/peer-port": "/cluster/peer-port?state=closed",
    "DELETE /v2/members": "/v2/members/1", "PUT /v2/auth/users": "/v2/auth/users/absent", "PUT /v2/auth/roles": "/v2/auth/roles/absent"}


def ask_page(site, caller, who, route):
    verb, path = route.split()
    path = TARGETS.get(route, path).replace("/TOKEN/*", f"/{site.discovery_token}/" + ("_config/size" if verb == "GET" else "1?prevExist=true&value=1"))
    if who in site.tokens and path.startswith(("/v2/", "/new", "/kv/")) and path != "/v2/config/local/proxy":
        caller.token = "Basic " + base64.b64encode(f"{who}:{PASSWORD}".encode()).decode()
    status, text = caller.page(path, verb)
    return status not in (401, 403, 501) and status < 502, f"{status} {text}"


def is_expected(route, row, who, traits):
    """The table, and the exceptions that the manual lists below it."""
    if who == "certificate" and "anonymous" in traits:
        who = "nobody"
    if route == "Auth/AuthStatus" and who == "deleted" or route == "PUT /cluster/recovery" and "direct" not in traits:
        return False
    # As in Go etcd, the gRPC proxy has no health service.
    if "grpc" in traits and route.startswith("Health/"):
        return False
    is_tenant_call = "tenants" in traits and route == "KV/Compact"
    is_isolated = "isolated" in traits and not is_tenant_call
    if "readonly" in traits and row.readonly == "No" or "namespace" in traits and (row.namespace == "No" or row.namespace == "Unless isolated" and is_isolated):
        return False
    if "tenants" in traits and route in ("GET /metrics", "GET /proxy/metrics"):
        return who == "root"
    if "tenants" in traits and route in ("GET /proxy/tenants", "GET /diagnosis/revision", "GET /v2/config/local/proxy"):
        return who in ("limited", "root")
    if "tenants" in traits and not re.fullmatch(r"Auth/Authenticate|Auth/AuthStatus|Health/.*|GET /(?!kv/).*", route):
        return who == "limited" and (is_tenant_call or who in ADMITTED[row.audience])
    if route == "PUT /cluster/init" or route == "Cluster/MemberList" and {"readonly", "namespace"} & set(traits):
        return True
    return who in ADMITTED[row.audience]


def check(site, front):
    callers = {who: [kind(front, "stranger" if who == "certificate" else "") for kind in (GRPC, JSON)] for who in CALLERS}
    # A member takes every certificate for an identity, so nobody uses its plain port.
    if front.plain:
        callers["nobody"] = [GRPC(front.plain), PlainJSON(front.plain)]
    for route, row in documented().items():
        if route == "GET /kv/*" and "kv" not in front.traits:
            continue
        for who, pair in callers.items():
            for caller in pair[1:] if " " in route else pair[:1 + (route in json_paths())]:
                caller.token = site.tokens.get(who)
                is_admitted, reply = ask_page(site, caller, who, route) if " " in route else ask_call(site, caller, route)
                title = f"{front.name}: {route} ({type(caller).__name__}) as {who}"
                # The gRPC proxy serves only the HTTP routes that its console needs.
                if "grpc" in front.traits and reply.startswith("404 "):
                    continue
                score.check(title, is_admitted == is_expected(route, row, who, front.traits), f"is {'admitted' if is_admitted else 'refused'}: {reply[:200]!r}")
                if who != "root" or "namespace" in front.traits:
                    score.check(title + " shows no other key", not re.search(f"/secret|{SECRET}|/_etcd/registry/[0-9a-f]{{32}}\"", reply), reply[:300])


def member():
    site = Deployment()
    check(site, site.member)
    check(site, site.proxy("TCP proxy", "proxy", ["--tcp"], "direct"))


def proxy_command():
    site = Deployment()
    tenants = file_with(tenants_text([{"name": "app", "users": ["limited"], "prefix": "ns"}]).encode())
    for flags, traits in [([], ""), (["--readonly"], "readonly"), (["--mirror=all", "--mirror-user=root:" + PASSWORD], ""),
                          (["--share"], ""), (["--namespace-isolation=false", "--namespace=ns"], "namespace"),
                          (["--namespace=ns"], "namespace isolated"), (["--tenants-file", tenants], "namespace isolated tenants")]:
        check(site, site.proxy(" ".join(["proxy", *flags[:1]]), "proxy", flags, traits + " kv"))


def go_commands():
    site = Deployment()
    for command, flags, traits in [("--proxy", ["on"], "anonymous"), ("--proxy", ["readonly"], "anonymous readonly"), ("gateway start", [], "direct"),
                                   ("grpc-proxy start", ["--advertise-client-url="], "anonymous grpc"),
                                   ("grpc-proxy start", ["--namespace=ns"], "anonymous grpc namespace")]:
        check(site, site.proxy(" ".join([command, *flags]), command, flags, traits))


if __name__ == "__main__":
    score.run([every_route_has_a_row, member, proxy_command, go_commands])
