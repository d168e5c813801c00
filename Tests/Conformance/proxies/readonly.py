"""Every reader gets through a readonly proxy, and no writer does.

usage: readonly.py [part ...]
"""
import base64
import json
import re

from support.clusters import STEADY
from support.fronts import etcd_proxy
from support.lib import GO, NEWERCTL, OURCTL, OURS, Client, Score, Server, message, need, need_newer, pb, run, until
from support.proxies import Proxy, ask
from support.readonly_fronts import REFUSAL, enable_users, mixed_cluster, only_reads
from support.websockets import JSONSocket

need(GO, "Debian's etcd-server")
score = Score("readonly")


def fronts(member):
    """Readonly proxies of each design, by name."""
    http = Proxy(OURS, "readonly", ["http://127.0.0.1:%d" % member.peer])
    http.wait_endpoints()
    return {"HTTP proxy": http, "sharing proxy": etcd_proxy(member.endpoint, "--readonly", "--share"),
            "mirror": etcd_proxy(member.endpoint, "--readonly", "--mirror", "all")}


def outcome(client, path, request):
    """The status of a call of any kind, up to its first reply."""
    call = client.channel.stream_stream(path)(iter([request.SerializeToString()]), timeout=20)
    try:
        next(call, None)
        return 0, ""
    except client.grpc.RpcError as error:
        return error.code().value[0], error.details()
    finally:
        call.cancel()


def every_call():
    """Each RPC of the protocol either gets the member's own answer, or is refused."""
    member = Server(OURS)
    direct = Client(member.endpoint)
    direct.call("KV/Put", key=b"election/1", value=b"leader")
    until(lambda: "not_decided" not in member.get("/version"))
    samples = {"Observe": [{"name": b"election"}], "Leader": [{"name": b"election"}], "Watch": [{"create_request": {"key": b"k"}}],
               "Alarm": [{"action": action, "alarm": 1} for action in range(3)], "Downgrade": [{"action": action, "version": "3.4"} for action in range(3)],
               "Txn": [{"success": [{"request_range": {"key": b"k"}}]}, {"failure": [{"request_put": {"key": b"k"}}]}]}
    methods = [method for module in pb().values() for service in module.DESCRIPTOR.services_by_name.values() for method in service.methods]
    score.check("the protocol has its RPCs", len(methods) > 50, len(methods))
    for name, front in fronts(member).items():
        client = Client(front.endpoint)
        for method in methods:
            path = "/%s/%s" % (method.containing_service.full_name, method.name)
            for fields in [{}] if "Health" in path else samples.get(method.name, [{}]):
                request = message(method.input_type.name)(**fields)
                wanted = outcome(direct, path, request) if only_reads(method.name, request) else REFUSAL
                score.equal("%s: %s %s" % (name, path, fields), outcome(client, path, request), wanted)
    score.equal("no alarm was raised", list(direct.call("Maintenance/Alarm").alarms), [])


def every_page():
    # A slow fsync would fail the health checks.
    member = Server(OURS, flags=["--serve-discovery", "--unsafe-no-fsync"])
    token = ask(member.client, "GET", "/new").body.decode().rsplit("/", 1)[1]
    pages = ["/version", "/health", "/livez/serializable_read", "/readyz/linearizable_read", "/v2/keys/", "/v2/members", "/v2/machines", "/v2/stats/store",
             "/v2/auth/enable", "/v2/auth/users", "/diagnosis", "/diagnosis/events", "/console/space", "/%76ersion", "/%s/_config/size" % token]
    for name, front in fronts(member).items():
        for page in pages:
            score.equal("%s: GET %s" % (name, page), ask(front.port, "GET", page).status, 200)
            score.equal("%s: PUT %s" % (name, page), ask(front.port, "PUT", page).status, 501)
        for path, body, status in [("/v3/maintenance/alarm", {}, 200), ("/v3/maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE"}, 403),
                                   ("/v3/auth/status", {}, 200), ("/%763/kv/%72ange", {"key": "aw=="}, 200), ("/%763/kv/put", {"key": "aw=="}, 403)]:
            score.equal("%s: %s %s" % (name, path, body), ask(front.port, "POST", path, json.dumps(body).encode()).status, status)


def inspected_bodies():
    """A JSON request that the proxy has read to check it reaches the member with its body."""
    member = Server(OURS)
    Client(member.endpoint).call("KV/Put", key=b"k", value=b"value")
    others = {flag: etcd_proxy(member.endpoint, "--readonly", "--forward-pages=false", flag) for flag in ("--share", "--mirror=other/")}
    for name, front in (fronts(member) | others).items():
        reply = ask(front.port, "POST", "/v3/kv/txn", b'{"success": [{"request_range": {"key": "aw=="}}]}')
        score.check(name + ": a transaction", base64.b64encode(b"value") in reply.body, reply.body)
        score.equal(name + ": the alarms", ask(front.port, "POST", "/v3/maintenance/alarm", b'{"action": "GET"}').status, 200)


def websockets():
    for binary in (OURS, GO):
        member = Server(binary)
        direct = Client(member.endpoint)
        for name, front in fronts(member).items():
            name = "%s before %s" % (name, "ours" if binary == OURS else "Go")
            watch = JSONSocket(front.port, "/v3/watch")
            if not score.equal("%s: the handshake" % name, watch.status, 101):
                continue
            # Each proxy has its own key, because a mirror that lags would begin the watch before the writes for the previous proxy.
            key = name.encode()
            watch.send({"create_request": {"key": base64.b64encode(key).decode()}})
            score.check("%s: the watch is created" % name, watch.receive()["result"].get("created"))
            # Debian's 3.4 cannot send long lines over a WebSocket.
            for value in (b"short", b"x" * (1_000_000 if binary == OURS else 10_000)):
                direct.call("KV/Put", key=key, value=value)
                score.check("%s: an event of %d bytes" % (name, len(value)), base64.b64decode(watch.receive()["result"]["events"][0]["kv"]["value"]) == value)
            watch.close()
            txn = JSONSocket(front.port, "/v3/kv/txn")
            txn.send({"success": [{"request_put": {"key": "bmV3"}}]})
            score.equal("%s: a transaction that writes is refused" % name, (txn.receive()["code"], direct.call("KV/Range", key=b"new").count), (7, 0))
            for path in ("/v3/kv/put", "/v3/lease/keepalive", "/v3beta/kv/deleterange", "/v3/kv/%70ut"):
                score.equal("%s: %s is refused" % (name, path), JSONSocket(front.port, path).status, 403)
            score.equal("%s: a foreign web page is refused" % name, JSONSocket(front.port, "/v3/watch", [("Origin", "http://other.test")]).status, 403)
            if "HTTP" in name:
                score.check("%s: the socket ends with its client" % name, until(lambda: front.metric("etcd_proxy_requests_under_way") == 0))


def tools():
    """With users, a learner and a witness."""
    need_newer()
    cluster = mixed_cluster([*STEADY, "--bcrypt-cost", "4", "--unsafe-no-fsync"])
    member = cluster.members[0]
    Client(member.endpoint).call("KV/Put", key=b"k", value=b"v")
    enable_users(Client(member.endpoint))
    shared = [["get", "k"], ["alarm", "list"], ["auth", "status"], ["endpoint", "health"], ["endpoint", "status"], ["user", "list"], ["role", "get", "root"],
              ["member", "list"], ["lease", "list"]]
    for name, front in fronts(member).items():
        for program, commands in ((NEWERCTL, shared), (OURCTL, shared + [["events"], ["doctor"], ["space"]])):
            def ctl(*words):
                return run([program, "--endpoints", front.endpoint, "--user", "root:secret", "--dial-timeout=20s", "--command-timeout=20s", *words], timeout=60)
            for words in commands:
                code, out, err = ctl(*words)
                if words == ["doctor"]:
                    # Any other mention of the mode is a refusal.
                    out, count = re.subn(r"(?m)^(proxy %s): readonly\b" % re.escape(front.endpoint), r"\1", out)
                    score.check("%s: the doctor shows the mode" % name, count == 1, out + err)
                # The doctor has advice for such a cluster.
                score.check("%s: %s %s" % (name, program, words), (code == 0 or words == ["doctor"] and out) and "readonly" not in out + err, out + err)
            if program == OURCTL and "HTTP" not in name:
                score.check("%s: space does not dial the address that the proxy advertises" % name, "retrying" not in ctl("space")[2])
                code, _, err = ctl("space", "recover")
                score.check("%s: space recover asks for a member's endpoint" % name, code != 0 and "--endpoints to a member" in err, err)
            code, _, err = ctl("put", "k", "other")
            score.check("%s: %s put is refused" % (name, program), code != 0 and REFUSAL[1] in err, err)
        token = json.loads(ask(front.port, "POST", "/v3/auth/authenticate", b'{"name":"root","password":"secret"}').body)["token"]
        score.check("%s: a read in JSON" % name, b'"dg=="' in ask(front.port, "POST", "/v3/kv/range", b'{"key":"aw=="}', [("Authorization", token)]).body)
        score.check("%s: none without a token" % name, b'"dg=="' not in ask(front.port, "POST", "/v3/kv/range", b'{"key":"aw=="}').body)


score.run([every_call, every_page, inspected_bodies, websockets, tools])
