"""Requests that nobody sends in earnest: numbers at the ends of their range, names that are empty or huge, messages without their
parts, unknown enums, deep nesting, for every service, page and peer message.

Each is made from a seed and a number alone, so that one that did harm can be made again.
"""
import base64, re
from urllib.parse import quote
from support.lib import *

LIKELY = [0, 0, 0, 1, 2, 3, 7]
NUMBERS = [50, -1, -2, 1 << 31, (1 << 31) - 1, -1 << 31, (1 << 32) - 1, 1 << 32, 1 << 33, 1 << 62, (1 << 63) - 1,
           -1 << 63, (1 << 64) - 1, (1 << 64) - 2, 4611686018427387905, 9000000000, 9000000001]
# Few names, so that requests meet each other's keys, users and locks. Nobody is called root: who enables authentication is alone.
NAMES = ["a", "a", "b", "b", "a/b", "/", "k0", "k1", "\0", "\u00e9", "", "..", "a" * 300]
# Without these most requests go no further than the first check.
NEEDED = {"key", "name", "user", "role", "peerURLs", "leader"}
HUGE = [1 << 12, 1 << 16, 1 << 20, 1600000]

# What waits until something happens is given up at once.
WAITING = {"Watch", "LeaseKeepAlive", "Lock", "Campaign", "Observe", "Leader"}


def bytes_of(rng):
    if rng.random() < 0.01:
        return rng.choice([b"\0", b"a", b"\xff"]) * rng.choice(HUGE)
    if rng.random() < 0.05:
        return bytes(rng.randrange(256) for _ in range(rng.randrange(20)))
    return rng.choice(NAMES).encode()


def varint(number):
    number &= (1 << 64) - 1
    out = bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    return bytes(out + bytes([number]))


def delimited(tag, content):
    return varint(tag << 3 | 2) + varint(len(content)) + content


class Tree:
    """A message of some kind, to be written as bytes or as JSON."""

    def __init__(self, rng, kind, ids=(), depth=0):
        self.fields, self.extra = [], b""
        for field in kind.fields:
            if rng.random() < (0.05 if field.name in NEEDED else 0.3 if depth < 4 else 0.8):
                continue
            count = rng.choice([0, 1, 1, 2, 3]) if field.label == field.LABEL_REPEATED else 1
            for _ in range(count):
                self.fields.append((field, self.value(rng, field, ids, depth)))
        if rng.random() < 0.01:
            tag = rng.choice([0, 1, 2, 5, 100, (1 << 29) - 1])
            self.extra = rng.choice([delimited(tag, b"x"), varint(tag << 3) + varint(-1), varint(tag << 3 | rng.randrange(8)),
                                     b"\xff" * 11, delimited(tag, b"")[:-1] + varint(1 << 31)])

    def value(self, rng, field, ids, depth):
        if field.type == field.TYPE_MESSAGE:
            return Tree(rng, field.message_type, ids, depth + 1)
        if field.name == "peerURLs" and rng.random() < 0.8:
            return "http://127.0.0.1:%d" % rng.choice([1, 2, 65535, 65536])
        if field.type == field.TYPE_STRING:
            return rng.choice(NAMES) if rng.random() < 0.99 else "n" * rng.choice(HUGE)
        if field.type == field.TYPE_BYTES:
            return bytes_of(rng)
        if field.type == field.TYPE_BOOL:
            return rng.random() < 0.2
        if field.type == field.TYPE_ENUM and rng.random() < 0.8:
            return rng.choice(field.enum_type.values).number
        if ids and rng.random() < 0.2:
            return rng.choice(ids)
        return rng.choice(LIKELY if rng.random() < 0.7 else NUMBERS)

    @property
    def wire(self):
        parts = []
        for field, value in self.fields:
            if isinstance(value, Tree):
                parts.append(delimited(field.number, value.wire))
            elif isinstance(value, (bytes, str)):
                parts.append(delimited(field.number, value if isinstance(value, bytes) else value.encode()))
            else:
                parts.append(varint(field.number << 3) + varint(int(value)))
        return b"".join(parts) + self.extra

    @property
    def plain(self):
        """As the JSON of the gateway: bytes in base64, long numbers as text."""
        found = {}
        for field, value in self.fields:
            if isinstance(value, Tree):
                value = value.plain
            elif isinstance(value, bytes):
                value = base64.b64encode(value).decode()
            elif isinstance(value, int) and not isinstance(value, bool) and field.type != field.TYPE_ENUM:
                value = str(value)
            if field.label == field.LABEL_REPEATED:
                found.setdefault(field.name, []).append(value)
            else:
                found[field.name] = value
        return found


def tree(rng, name, ids=(), **fields):
    kind = message(name).DESCRIPTOR
    made = Tree(rng, kind, ids)
    for key, value in fields.items():
        field = kind.fields_by_name[key]
        made.fields = [(f, v) for f, v in made.fields if f.name != key]
        if value is not None:
            made.fields += [(field, each) for each in (value if isinstance(value, list) else [value])]
    return made


def nested(rng):
    """A transaction in a transaction, and so on."""
    content = b""
    for _ in range(rng.choice([3, 90, 101, 130, 3000])):
        content = delimited(2, delimited(4, content))
    return content


class Service:
    """One method, as the .proto files tell."""

    def __init__(self, path, request, is_asked_once, is_answered_once, pages):
        self.path, self.request, self.pages = path, request, pages
        self.is_asked_once, self.is_answered_once = is_asked_once, is_answered_once
        self.name = path.split("/")[2]


def services():
    place = os.path.join(ROOT, "Sources", "Common", "Wire", "Protos")
    found = []
    for name in sorted(os.listdir(place)):
        with open(os.path.join(place, name)) as f:
            text = f.read()
        package = re.search(r"^package ([\w.]+);", text, re.M)
        service = ""
        for line in text.splitlines():
            start = re.match(r"service (\w+)", line)
            service = start.group(1) if start else service
            call = re.match(r" *rpc (\w+)\((stream )?(\w+)\) returns \((stream )?(\w+)\);(?: *// post: (.*))?", line)
            if call:
                found.append(Service("/%s.%s/%s" % (package.group(1), service, call.group(1)), call.group(3),
                                     not call.group(2), not call.group(4), (call.group(6) or "").split()))
    return found


SERVICES = services()


class GRPCRequest:
    def __init__(self, service, messages, metadata):
        self.service, self.messages, self.metadata = service, messages, metadata

    def send(self, target):
        channel, service = target.channel, self.service
        make = getattr(channel, ("unary" if service.is_asked_once else "stream") + "_" + (
            "unary" if service.is_answered_once else "stream"))
        asked = self.messages[0] if service.is_asked_once else iter(self.messages)
        call = make(service.path)(asked, timeout=0.1 if service.name in WAITING else 5, metadata=self.metadata)
        if not service.is_answered_once:
            for _, _ in zip(range(20), call):
                pass
            call.cancel()

    def command(self, target):
        body = b"".join(b"\0" + len(m).to_bytes(4, "big") + m for m in self.messages)
        fields = [("content-type", "application/grpc"), ("te", "trailers")] + self.metadata
        return curl(target.endpoint, "POST", self.service.path, fields, body, "--http2-prior-knowledge ")


class HTTPRequest:
    def __init__(self, method, path, fields=(), body=b"", is_peer=False):
        self.method, self.path, self.fields, self.body, self.is_peer = method, path, list(fields), body, is_peer

    def send(self, target):
        endpoint = target.peer_endpoint if self.is_peer else target.endpoint
        host, port = endpoint.split(":")
        lines = ["%s %s HTTP/1.1" % (self.method, self.path), "Host: " + endpoint, "Connection: close"]
        lines += ["%s: %s" % field for field in self.fields]
        if self.body or self.method in ("POST", "PUT"):
            lines.append("Content-Length: %d" % len(self.body))
        with socket.create_connection((host, int(port)), 5) as s:
            s.settimeout(0.2)
            s.sendall(("\r\n".join(lines) + "\r\n\r\n").encode() + self.body)
            for _ in range(50):
                if not s.recv(1 << 16):
                    break

    def command(self, target):
        return curl(target.peer_endpoint if self.is_peer else target.endpoint, self.method, self.path, self.fields, self.body)


def curl(endpoint, method, path, fields, body, option=""):
    heads = "".join(" -H '%s: %s'" % field for field in fields)
    text = "curl -sm2 %s-X %s%s 'http://%s%s'" % (option, method, heads, endpoint, path)
    if not body:
        return text
    if len(body) > 3000:
        return text + "  # with a body of %d bytes" % len(body)
    plain = set(range(32, 127)) - set(b"%\\'")
    return "printf '%s' | %s --data-binary @-" % ("".join(chr(b) if b in plain else "\\%03o" % b for b in body), text)


# MARK: Of clients

def service_messages(rng, service, target):
    """Some requests of one kind. What ends a cluster as it should is left out: members that are there stay, those that are added do
    not vote."""
    count = 1 if service.is_asked_once else rng.choice([1, 2, 4])
    if service.name == "Txn" and rng.random() < 0.05:
        return [nested(rng)], {}
    fields, ids = {}, target.ids
    if service.name == "MemberAdd":
        fields = {"isLearner": True}
    if service.name in ("MemberRemove", "MemberUpdate"):
        ids = ()
    if service.name == "Alarm" and rng.random() < 0.8:
        fields = {"action": 0}
    made = [tree(rng, service.request, ids, **fields) for _ in range(count)]
    return [m.wire for m in made], made[0].plain


def grpc_request(rng, target):
    service = rng.choice(SERVICES)
    messages, _ = service_messages(rng, service, target)
    metadata = rng.choice([[], [], [], [("token", rng.choice(["", "x", "a.1"]))], [("hasleader", "true")]])
    return GRPCRequest(service, messages, metadata)


def json_request(rng, target):
    service = rng.choice([s for s in SERVICES if s.pages])
    _, plain = service_messages(rng, service, target)
    body = json.dumps(plain).encode()
    if rng.random() < 0.05:
        body = rng.choice([b"", b"{", b"[]", b"null", b'{"a":' * 20000, b"[" * 200000, body + body, b'{"limit":1e400}',
                           b'{"limit":"99999999999999999999"}', b'{"key":"\\ud800"}', b'{"target_id":-0.5}'])
    return HTTPRequest("POST", rng.choice(service.pages), body=body)


V2_PATHS = ["/v2/keys"] * 12 + ["/v2/stats/self", "/v2/stats/store", "/v2/stats/leader", "/v2/machines", "/v2/members", "/v2/auth/users",
                                "/v2/auth/roles", "/v2/auth/enable", "/version", "/health", "/metrics", "/debug/vars", "/debug/requests",
                                "/debug/pprof/profile", "/debug/pprof/symbol", "/config/local/proxy", "/v2/config/local/proxy"]
V2_PARAMETERS = ["recursive", "sorted", "quorum", "wait", "waitIndex", "stream", "prevValue", "prevIndex", "prevExist", "ttl", "dir",
                 "refresh", "noValueOnSuccess", "value", "seconds", "consistent"]


def page_request(rng, _):
    method, path = rng.choice(["GET", "GET", "PUT", "PUT", "POST", "DELETE", "HEAD", "PATCH", "OPTIONS"]), rng.choice(V2_PATHS)
    if path == "/v2/members" and method == "POST":
        method = "GET"
    for _ in range(rng.choice([0, 1, 1, 2, 3]) if path.startswith("/v2") else 0):
        path += "/" + quote(rng.choice(NAMES + [str(rng.choice(NUMBERS))]), safe="/")
    if rng.random() < 0.01:
        path += "/d" * rng.choice([399, 400, 401, 3000])
    def text():
        return rng.choice(["true", "false", "", str(rng.choice(NUMBERS)), quote(rng.choice(NAMES))])
    form = "&".join("%s=%s" % (name, text()) for name in rng.sample(V2_PARAMETERS, rng.choice([0, 1, 2, 4, 8])))
    if method not in ("PUT", "POST"):
        return HTTPRequest(method, path + ("?" + form if form else ""))
    if path.startswith("/v2/auth") and rng.random() < 0.8:
        names = {"user": "a", "role": "b", "password": "c", "roles": ["b"], "grant": ["b"], "revoke": rng.choice([["b"], 1, None]),
                 "permissions": {"kv": {"read": ["/*"], "write": rng.choice([["*"], [], None, 1 << 70])}}}
        chosen = {name: names[name] for name in rng.sample(sorted(names), rng.randrange(len(names)))}
        return HTTPRequest(method, path, [("Content-Type", "application/json")], json.dumps(chosen).encode())
    return HTTPRequest(method, path, [("Content-Type", "application/x-www-form-urlencoded")], form.encode())


def client_request(rng, target):
    return rng.choice([grpc_request, grpc_request, json_request, page_request])(rng, target)


def http_request(rng, target):
    return rng.choice([json_request, page_request, page_request])(rng, target)


# MARK: Of other members

PROPOSAL, SNAPSHOT, ADD, REMOVE, UPDATE, LEARNER = 2, 7, 0, 1, 2, 3


def entry_data(rng, target, kind):
    """What the entry of a log holds: a request of either API, or a change of members, which leaves those that are there alone."""
    if rng.random() < 0.1:
        return bytes_of(rng)
    if kind == 1:
        change = rng.choice([REMOVE, UPDATE, LEARNER, 9])
        return tree(rng, "ConfChange", type=change, node_id=rng.choice(NUMBERS)).wire
    if rng.random() < 0.2:
        path = rng.choice(["/0/members/%x/attributes" % rng.choice(target.ids or [1]), "/0/version", "/0", "/0/members/x", "/1/a", "/1",
                           "/1" + "/d" * 500, "", "/"])
        value = rng.choice(["", "{}", '{"name":"x"}', "3.4.0", "9.9.9", "null"])
        return tree(rng, "Request", Method=rng.choice(["PUT", "POST", "DELETE", "QGET", "SYNC", "x"]), Path=path, Val=value).wire
    return tree(rng, "InternalRaftRequest", target.ids, auth_enable=None).wire


def raft_entry(rng, target, **fields):
    kind = rng.choice([0, 0, 0, 0, 1, 1, 2, 9, -1])
    return tree(rng, "Entry", Type=kind, Data=entry_data(rng, target, kind), **fields)


def peer_fields(rng, target):
    fields = [("X-Server-Version", VERSION), ("X-Min-Cluster-Version", "3.0.0"), ("X-Etcd-Cluster-ID", "%x" % target.cluster),
              ("X-Server-From", "%x" % target.ids[-1]), ("X-Raft-To", "%x" % target.ids[0])]
    return fields if rng.random() < 0.95 else rng.sample(fields, rng.randrange(5))


def proposal_request(rng, target):
    """What a member passes on to the leader: the shortest way for anything into the log of all."""
    entries = [raft_entry(rng, target) for _ in range(rng.choice([1, 1, 2]))]
    body = tree(rng, "Message", type=PROPOSAL, to=target.ids[0], term=None, entries=entries, snapshot=None,
                **{"from": rng.choice(target.ids)})
    return HTTPRequest("POST", "/raft", peer_fields(rng, target), body.wire, is_peer=True)


def raft_message(rng, target, kind):
    """Anything, most of it in the name of a member."""
    near = lambda: rng.choice([rng.randrange(60)] * 3 + NUMBERS)
    term, start = rng.choice([rng.randrange(1, 9)] * 6 + [1 << 31, 1 << 33, 1 << 62, -1, 0]), near()
    entries = [raft_entry(rng, target, Index=start + 1 + i, Term=rng.choice([term, term, near()])) for i in range(rng.choice([0, 1, 3]))]
    return tree(rng, "Message", type=kind, to=rng.choice([target.ids[0]] * 9 + NUMBERS), term=term, index=start, logTerm=near(),
                commit=near(), entries=entries, **{"from": rng.choice(target.ids * 4 + NUMBERS)})


def snapshot_request(rng, target):
    """A message with a store behind it, now and then one with a changed byte."""
    state = tree(rng, "ConfState", voters=rng.choice([target.ids, target.ids, target.ids[:1], [], [0], target.ids * 2]),
                 learners=None, voters_outgoing=None, learners_next=None)
    metadata = tree(rng, "SnapshotMetadata", conf_state=state, index=rng.choice([60, 200] + NUMBERS), term=rng.choice([3] + NUMBERS))
    snapshot = tree(rng, "Snapshot", metadata=metadata, data=rng.choice([b"", b"{}", target.tree]))
    head = tree(rng, "Message", type=SNAPSHOT, to=target.ids[0], term=rng.choice([3, 9]), snapshot=snapshot, entries=None,
                **{"from": target.ids[-1]}).wire
    store = bytearray(target.store)
    for _ in range(rng.choice([0, 0, 1, 3]) if store else 0):
        store[rng.randrange(len(store))] = rng.randrange(256)
    length = len(head) if rng.random() < 0.95 else rng.choice(NUMBERS)
    return HTTPRequest("POST", "/raft/snapshot", peer_fields(rng, target), (length & (1 << 64) - 1).to_bytes(8, "big") + head + bytes(store),
                       is_peer=True)


def peer_request(rng, target):
    chance = rng.random()
    if chance < 0.3:
        return proposal_request(rng, target)
    if chance < 0.35:
        return snapshot_request(rng, target)
    if chance < 0.9:
        body = raft_message(rng, target, rng.choice(list(range(19)) + [99, -1])).wire
        return HTTPRequest("POST", "/raft", peer_fields(rng, target), body, is_peer=True)
    path = rng.choice(["/raft/stream/msgapp/%x", "/raft/stream/message/%x", "/raft/stream/%x", "/members/promote/%x", "/members",
                       "/members/hashkv", "/leases", "/leases/internal", "/raft/probing", "/version"])
    if "%" in path:
        path %= rng.choice(target.ids + NUMBERS)
    bodies = [b"", b"{}", b'{"revision":-1}', tree(rng, "LeaseKeepAliveRequest").wire, tree(rng, "LeaseTimeToLiveRequest").wire]
    return HTTPRequest(rng.choice(["GET", "POST"]), path, peer_fields(rng, target), rng.choice(bodies), is_peer=True)
