"""The JSON gateway: the same requests to Go etcd and to ours, status, headers and bodies compared; streams, WebSocket, and
Debian's python3-etcd3gw as a client of both.

Bodies are compared as text, ids and sizes blanked, so that the order of members and the form of numbers count too.
Intended differences are the ones of docs/differences.md; a case that meets one says so beside it.
"""
import base64, hashlib, json, re, ssl, struct, sys, threading
from support import endpoints
from support.lib import *

need(GO, "Debian's etcd-server")
need(OURS, "our etcd")
CASES = Cases()
NUMBERS = ("cluster_id|member_id|memberID|leader|raft_term|raftTerm|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|hash|"
           "compact_revision")


def blank(text):
    text = re.sub(r'"(%s)":"?\d+"?' % NUMBERS, r'"\1":0', text)
    text = re.sub(r'"ID":"\d{15,}"', '"ID":0', text)
    text = re.sub(r'http://127\.0\.0\.1:\d+', 'URL', text)
    return re.sub(r'"version":"3\.\d\.\d+"', '"version":"3"', text)


def b64(text):
    return base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()


class Gateway:
    """A plain HTTP/1.1 client, so that nothing is hidden: one connection per request unless told otherwise."""

    def __init__(self, server, context=None):
        self.server, self.context = server, context
        self.is_go = server.binary == GO

    def connect(self):
        s = socket.create_connection(("127.0.0.1", self.server.client), timeout=60)
        return self.context.wrap_socket(s) if self.context else s

    def head(self, method, path, headers, host="127.0.0.1"):
        lines = ["%s %s HTTP/1.1" % (method, path), "Host: %s" % host] + ["%s: %s" % h for h in headers]
        return ("\r\n".join(lines) + "\r\n\r\n").encode()

    def raw(self, path, body=b"", method="POST", headers=(), chunks=None):
        """(status, headers, body, trailers); the connection is closed."""
        if isinstance(body, str):
            body = body.encode()
        s = self.connect()
        try:
            with s.makefile("rb") as reply:
                framing = [("Transfer-Encoding", "chunked")] if chunks else [("Content-Length", len(body))]
                s.sendall(self.head(method, path, list(headers) + framing))
                try:
                    for chunk in chunks or []:
                        s.sendall(b"%x\r\n%s\r\n" % (len(chunk), chunk))
                        time.sleep(0.02)
                    s.sendall(b"0\r\n\r\n" if chunks else body)
                except ConnectionError:
                    pass  # a server may answer and close the connection before the body ends
                return read_reply(reply)
        finally:
            s.close()

    def ask(self, path, body=b"", method="POST", headers=(), **more):
        """What a comparison needs of a reply."""
        if not isinstance(body, (str, bytes)):
            body = json.dumps(body)
        if self.is_go and path.startswith("/v3/cluster/"):
            self.raw("/v3/maintenance/alarm", "{}")  # a barrier between membership changes: see Side.prepare in table.py
        status, fields, content, trailers = self.raw(path, body, method, headers, **more)
        kept = {k: v for k, v in fields.items() if k in (
            "content-type", "grpc-metadata-content-type", "trailer", "x-content-type-options", "sec-websocket-version")
            or k.startswith("access-control")}
        text = blank(content.decode("utf-8", "replace"))
        if path.endswith("/alarm") and release(GO) == "3.4":  # there since 3.5
            text = re.sub(r'"header":\{[^}]*\},?', "", text)
        return gateway_status(self.server, status), kept, text, trailers

    def post(self, path, body):
        """The reply of a request that must succeed."""
        status, _, content, _ = self.raw(path, json.dumps(body))
        assert status == 200, (path, status, content)
        return json.loads(content)

    def lines(self, path, body, count, seconds=60):
        """The first lines of a stream whose client then goes away."""
        with self.stream(path, body) as stream:
            return [blank(stream.line(seconds)) for _ in range(count)]

    def stream(self, path, body):
        return Stream(self, path, body)


class Stream:
    """A POST whose reply is read line by line."""

    def __init__(self, gateway, path, body):
        body = body.encode() if isinstance(body, str) else body
        self.socket = gateway.connect()
        self.reply = self.socket.makefile("rb")
        self.socket.sendall(gateway.head("POST", path, [("Content-Length", len(body))]) + body)
        self.status = None
        self.held = b""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.reply.close()
        self.socket.close()

    def line(self, seconds=60):
        self.socket.settimeout(seconds)
        if self.status is None:
            self.status, self.headers = read_head(self.reply)
        while b"\n" not in self.held:
            size = int(self.reply.readline(), 16)
            self.held += self.reply.read(size)
            self.reply.readline()
            if size == 0:
                return "END"
        line, self.held = self.held.split(b"\n", 1)
        return line.decode()


def read_head(reply):
    status = int(reply.readline().split()[1])
    headers = {}
    while True:
        line = reply.readline().strip().decode()
        if not line:
            return status, headers
        name, value = line.split(":", 1)
        headers[name.lower()] = value.strip()


def read_reply(reply):
    status, headers = read_head(reply)
    trailers = {}
    if headers.get("transfer-encoding") == "chunked":
        content = b""
        while True:
            size = int(reply.readline(), 16)
            if size == 0:
                break
            content += reply.read(size)
            reply.readline()
        while True:
            line = reply.readline().strip().decode()
            if not line:
                break
            trailers[line.split(":")[0]] = line.split(":", 1)[1].strip()
    elif "content-length" in headers:
        content = reply.read(int(headers["content-length"]))
    else:
        content = reply.read()
    return status, headers, content, trailers


class WebSocket:
    """A client of RFC 6455: just enough to ask and to be rude."""

    def __init__(self, gateway, path, headers=()):
        self.socket = gateway.connect()
        key = b64(os.urandom(16))
        self.socket.sendall(gateway.head("GET", path, [
            ("Upgrade", "websocket"), ("Connection", "Upgrade"), ("Sec-WebSocket-Version", "13"),
            ("Sec-WebSocket-Key", key)] + list(headers)))
        self.reply = self.socket.makefile("rb")
        self.status, self.headers = read_head(self.reply)
        wanted = b64(hashlib.sha1((key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").encode()).digest())
        self.is_accepted = self.status == 101 and self.headers.get("sec-websocket-accept") == wanted

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.reply.close()
        self.socket.close()

    def frame(self, opcode, payload, final=True, masked=True):
        payload = payload.encode() if isinstance(payload, str) else payload
        head = bytes([(0x80 if final else 0) | opcode])
        bit = 0x80 if masked else 0
        if len(payload) < 126:
            head += bytes([bit | len(payload)])
        elif len(payload) < 65536:
            head += bytes([bit | 126]) + struct.pack(">H", len(payload))
        else:
            head += bytes([bit | 127]) + struct.pack(">Q", len(payload))
        if not masked:
            return head + payload
        mask = os.urandom(4)
        return head + mask + bytes(b ^ mask[i & 3] for i, b in enumerate(payload))

    def send(self, payload, opcode=1, **more):
        self.socket.sendall(self.frame(opcode, payload if isinstance(payload, (str, bytes)) else json.dumps(payload), **more))

    def read(self, seconds=60):
        """(opcode, payload), or ("end",) when the connection is over."""
        self.socket.settimeout(seconds)
        try:
            head = self.reply.read(2)
            if len(head) < 2:
                return ("end",)
            self.is_final = bool(head[0] & 0x80)
            size = head[1] & 0x7f
            if size >= 126:
                size = int.from_bytes(self.reply.read(2 if size == 126 else 8), "big")
            return head[0] & 15, self.reply.read(size)
        except ConnectionError:
            return ("end",)

    def text(self, seconds=60):
        got = self.read(seconds)
        while got[0] == 1 and not self.is_final:
            got = 1, got[1] + self.read(seconds)[1]
        return blank(got[1].decode()) if got[0] == 1 else got


def fill(c, prefix, count=5):
    for i in range(count):
        c.post("/v3/kv/put", {"key": b64("%s%d" % (prefix, i)), "value": b64("v%d" % i)})


# --- Paths and methods

@CASES.case("GW-01 prefixes")
def _(c):
    return [c.ask(prefix + "kv/range", {"key": b64("none")}) for prefix in ("/v3/", "/v3beta/")] + [
        c.ask("/v3alpha/kv/range", {"key": b64("none")})[0], c.ask("/v3/kv/%72ange?x=1", {"key": b64("none")})]


@CASES.case("GW-09 methods and unknown paths")
def _(c):
    out = [c.ask("/v3/kv/range", method=m) for m in ("GET", "PUT", "DELETE", "PATCH", "OPTIONS")]
    # A HEAD's reply has no body to read.
    return out + [c.ask(path) for path in ("/v3/", "/v3/kv", "/v3/kv/range/", "/v3/nothing", "/v3beta/nothing")]


@CASES.case("GW-09 origins")
def _(c):
    # What a page of another origin gets by default is a difference: see origins().
    return [c.ask("/v3/kv/range", {"key": b64("x")}, headers=[("Origin", "http://127.0.0.1")])[0],
            c.ask("/v3/kv/range", "", "OPTIONS", headers=[("Origin", "http://a"), ("Access-Control-Request-Method", "POST")])[0]]


# --- The services

@CASES.case("GW-02, GW-13 KV")
def _(c):
    fill(c, "kv")
    key = b64("kv0")
    return [c.ask("/v3/kv/range", {"key": key}),
            c.ask("/v3/kv/range", {"key": b64("kv"), "range_end": b64("kw"), "limit": "2"}),
            c.ask("/v3/kv/range", {"key": b64("kv"), "range_end": b64("kw"), "count_only": True}),
            c.ask("/v3/kv/range", {"key": b64("kv"), "range_end": b64("kw"), "keys_only": True, "sort_order": "DESCEND"}),
            c.ask("/v3/kv/range", {"key": b64("\0"), "range_end": b64("\0"), "serializable": True, "limit": 3}),
            c.ask("/v3/kv/put", {"key": key, "value": b64("new"), "prev_kv": True}),
            c.ask("/v3/kv/put", {"key": key, "ignore_value": True, "value": b64("x")}),
            c.ask("/v3/kv/put", {"key": b64("none"), "ignore_lease": True}),
            c.ask("/v3/kv/put", {"key": key, "lease": "77"}),
            c.ask("/v3/kv/deleterange", {"key": b64("kv1"), "range_end": b64("kv3"), "prev_kv": True}),
            c.ask("/v3/kv/deleterange", {"key": b64("none")}),
            c.ask("/v3/kv/range", {"key": key, "revision": "99999"}),
            c.ask("/v3/kv/range", {}), c.ask("/v3/kv/put", {"value": b64("x")}),
            c.ask("/v3/kv/put", {"key": b64("odd"), "value": b64(bytes(range(256)))}), c.ask("/v3/kv/range", {"key": b64("odd")})]


@CASES.case("GW-02 a large range, over HTTP and WebSocket")
def _(c):
    for first in range(0, 3000, 100):
        c.post("/v3/kv/txn", {"success": [{"request_put": {"key": b64("lr%04d" % i), "value": b64("v" * (i % 900))}}
                                          for i in range(first, first + 100)]})
    ask = {"key": b64("lr"), "range_end": b64("ls")}
    out = [c.ask("/v3/kv/range", dict(ask, **more)) for more in ({}, {"sort_order": "DESCEND", "sort_target": "VERSION"}, {"keys_only": True})]
    with WebSocket(c, "/v3/kv/range") as ws:
        ws.send(ask)
        out.append(ws.text())
    # What is compared is short when it differs.
    return [hashlib.sha256(repr(x).encode()).hexdigest() for x in out] + [out[0][0], len(out[0][2]), out[3] == out[0][2]]


@CASES.case("GW-02 Txn and compaction")
def _(c):
    fill(c, "tx")
    key = b64("tx0")
    revision = c.post("/v3/kv/range", {"key": key})["kvs"][0]["mod_revision"]
    txn = {"compare": [{"result": "EQUAL", "target": "VERSION", "key": key, "version": "1"},
                       {"target": "MOD", "key": key, "modRevision": revision}],
           "success": [{"requestPut": {"key": key, "value": b64("won")}}, {"request_range": {"key": key}},
                       {"request_delete_range": {"key": b64("tx1"), "prev_kv": True}}],
           "failure": [{"request_range": {"key": b64("tx2")}}, {"requestTxn": {"success": [{"request_put": {"key": b64("txn")}}]}}]}
    out = [c.ask("/v3/kv/txn", txn), c.ask("/v3/kv/txn", txn), c.ask("/v3/kv/txn", {}),
           c.ask("/v3/kv/txn", {"compare": [{"target": "VALUE", "key": key, "value": b64("won"), "result": 0}]}),
           c.ask("/v3/kv/txn", {"compare": [{"target": 4, "key": key, "lease": 0}]}),
           c.ask("/v3/kv/txn", {"success": [{"request_put": {"key": key}}, {"request_put": {"key": key}}]}),
           c.ask("/v3/kv/txn", {"compare": [{"target": "CREATE", "key": key, "create_revision": "1", "result": "GREATER"}]})]
    now = int(c.post("/v3/kv/range", {"key": key})["header"]["revision"])
    return out + [c.ask("/v3/kv/compaction", {"revision": str(now - 1), "physical": True}),
                  c.ask("/v3/kv/compaction", {"revision": now - 1}), c.ask("/v3/kv/compaction", {"revision": "99999"}),
                  c.ask("/v3/kv/range", {"key": key, "revision": now - 2})]


@CASES.case("GW-04 leases")
def _(c):
    out = [c.ask("/v3/lease/grant", {"TTL": "1000", "ID": "4001"}), c.ask("/v3/lease/grant", {"TTL": 1000, "ID": 4001}),
           c.ask("/v3/lease/grant", {"TTL": "99999999999"}),
           c.ask("/v3/kv/put", {"key": b64("leased"), "lease": "4001"}),
           c.ask("/v3/lease/timetolive", {"ID": "4001", "keys": True}), c.ask("/v3/kv/lease/timetolive", {"ID": "4001", "keys": True}),
           c.ask("/v3/lease/timetolive", {"ID": "5"}), c.ask("/v3/lease/leases", {}), c.ask("/v3/kv/lease/leases", ""),
           c.ask("/v3/lease/keepalive", {"ID": "4001"}), c.ask("/v3/lease/keepalive", {"ID": "5"}),
           c.ask("/v3/lease/keepalive", '{"ID":"4001"}\n{"ID":4001}\n\n{"ID":"5"}'), c.ask("/v3/lease/keepalive", ""),
           c.ask("/v3/lease/revoke", {"ID": "4001"}), c.ask("/v3/lease/revoke", {"ID": "4001"}),
           c.ask("/v3/kv/lease/revoke", {"ID": "4001"})]
    # Seconds pass between the calls.
    return [(a[0], a[1], re.sub(r'"TTL":"9[7-9]\d"', '"TTL":"1000"', a[2]), a[3]) for a in out]


@CASES.case("GW-05 cluster")
def _(c):
    out = [c.ask("/v3/cluster/member/list", {}), c.ask("/v3/cluster/member/add", {"peerURLs": ["http://127.0.0.1:1"], "isLearner": True})]
    if out[-1][0] != 200:
        return out
    url = {"peerURLs": ["http://127.0.0.1:2"]}
    learner = next(m["ID"] for m in c.post("/v3/cluster/member/list", {})["members"] if m.get("isLearner"))
    out += [c.ask("/v3/cluster/member/" + path, body) for path, body in (
        ("list", {}), ("add", {"peerURLs": ["http://127.0.0.1:3"], "isLearner": 1}), ("add", {"peerURLs": ["http://127.0.0.1:3"], "isLearner": True}),
        ("promote", {"ID": learner}), ("update", dict(url, ID=learner)), ("list", {}), ("update", dict(url, ID="5")), ("remove", {"ID": learner}),
        ("remove", {"ID": learner}), ("list", {}))]

    def alike(reply):
        """Members stand in the order of their ids, which are drawn; and 3.4 forgets with an update that a member is a learner."""
        try:
            parsed = json.loads(reply[2].replace(',"isLearner":true', ""))
        except ValueError:
            return reply
        parsed["members"] = sorted(parsed.get("members", []), key=repr)
        return reply[:2] + (parsed,) + reply[3:]
    return [alike(reply) for reply in out]


@CASES.case("GW-06 maintenance")
def _(c):
    answers = []
    for path, body in (
            ("alarm", {}), ("alarm", {"action": "ACTIVATE", "memberID": "5", "alarm": "CORRUPT"}), ("alarm", {"action": 0, "alarm": 0}),
            ("alarm", {"action": "DEACTIVATE", "memberID": 5, "alarm": "CORRUPT"}), ("defragment", {}), ("hash", {}),
            ("transfer-leadership", {"targetID": "5"})):
        status, fields, text, trailers = c.ask("/v3/maintenance/" + path, body)
        if path == "alarm":
            text = re.sub(r'"header":\{[^}]*\},?', "", text)  # there since 3.5
        answers.append((status, fields, text, trailers))
    return answers


@CASES.case("GW-06 status")
def _(c):
    status, headers, text, _ = c.ask("/v3/maintenance/status", {})
    return status, headers, [name for name in json.loads(text) if name not in ("storageVersion", "dbSizeQuota", "downgradeInfo")]  # of 3.6


@CASES.case("GW-06 hashkv has a path of its own, a difference")
def _(c):
    return c.ask("/v3/maintenance/hashkv", {"revision": 0})[0] == (404 if c.is_go else 200)


@CASES.case("GW-06, GW-13 snapshot, with its headers and trailers")
def _(c):
    status, headers, content, trailers = c.raw("/v3/maintenance/snapshot", "{}")
    lines = [json.loads(line)["result"] for line in content.splitlines()]
    blobs = [base64.b64decode(line.get("blob", "")) for line in lines]
    image = b"".join(blobs)
    left = [int(line.get("remaining_bytes", 0)) for line in lines]
    return (status, headers.get("content-type"), headers.get("grpc-metadata-content-type"), trailers,
            hashlib.sha256(image[:-32]).digest() == image[-32:], left == sorted(left, reverse=True), left[-1])


@CASES.case("GW-07 authentication that is off")
def _(c):
    return [c.ask("/v3/auth/" + path, body) for path, body in (
        ("authenticate", {"name": "a", "password": "b"}), ("user/list", {}), ("role/list", {}), ("disable", {}), ("user/get", {"name": "a"}),
        ("user/delete", {"name": "a"}), ("role/get", {"role": "a"}), ("role/delete", {"role": "a"}))]


@CASES.case("GW-08 locks")
def _(c):
    c.ask("/v3/lease/grant", {"TTL": "1000", "ID": "8001"})
    name = b64("gw-lock")
    out = [c.ask("/v3/lock/lock", {"name": name, "lease": "8001"})]
    key = json.loads(out[0][2])["key"]
    return out + [key, c.ask("/v3/lock/lock", {"name": name, "lease": "8001"}), c.ask("/v3/lock/unlock", {"key": key}), c.ask("/v3/lock/unlock", {"key": key}),
                  c.ask("/v3/lock/lock", {"name": name, "lease": "77"}), c.ask("/v3/lock/unlock", {}), c.ask("/v3/lock/lock", "{bad")]


@CASES.case("GW-08 a lock that is waited for")
def _(c):
    for number in ("8011", "8012"):
        c.ask("/v3/lease/grant", {"TTL": "1000", "ID": number})
    first = c.post("/v3/lock/lock", {"name": b64("gw-wait"), "lease": "8011"})
    out = []
    waiter = threading.Thread(target=lambda: out.append(c.ask("/v3/lock/lock", {"name": b64("gw-wait"), "lease": "8012"})))
    waiter.start()
    assert until(lambda: c.post("/v3/kv/range", {"key": b64("gw-wait/"), "range_end": b64("gw-wait0")})["count"] == "2")
    time.sleep(0.3)
    out.append(len(out))
    c.post("/v3/lock/unlock", {"key": first["key"]})
    waiter.join(60)
    return out


@CASES.case("GW-08 elections")
def _(c):
    c.ask("/v3/lease/grant", {"TTL": "1000", "ID": "8021"})
    name = b64("gw-election")
    out = [c.ask("/v3/election/leader", {"name": name}), c.ask("/v3/election/campaign", {"name": name, "lease": "8021", "value": b64("one")})]
    leader = json.loads(out[1][2])["leader"]
    with c.stream("/v3/election/observe", json.dumps({"name": name})) as s:
        out += [blank(s.line()), s.status, s.headers["content-type"]]
        out.append(c.ask("/v3/election/proclaim", {"leader": leader, "value": b64("two")}))
        out.append(blank(s.line()))
    return out + [c.ask("/v3/election/leader", {"name": name}), c.ask("/v3/election/resign", {"leader": leader}), c.ask("/v3/election/leader", {"name": name}),
                  c.ask("/v3/election/campaign", {"name": name, "lease": "77"}), c.ask("/v3/election/resign", {})]


# --- JSON in

# Forms that only later releases accept are in operations/deployments.py.
BODIES = [b"", b" ", b"{}", b"null", b"{bad", b"}", b"{", b"[]", b"5", b'"x"', b"tru", b"true", b'{"key":"Zm9v"', b'{"key":"Zm9v"}x', b'{"key":"Zm9v"} {"key":1}',
          b'{"key":5}', b'{"key":"?"}', b'{"key":"Zm9v=="}', b'{"key":"Zm9v\\n"}', b'{"key":"Zm\\u0039v"}', b'{"key":["Zm9v"]}', b'{"key":[102,111,111]}', b'{"key":[300]}', b'{"key":[1.5]}', b'{"key":[null,1]}', b'{"key":[]}',
          b'{"key":null}', b'{"key":"Zm9v","unknown":{"a":[1,{}]}}', b'{"KEY":"Zm9v"}', b'{"key":"Zm9v","key":"YmFy"}',
          b'{"key":"Zm9v","limit":"1"}', b'{"key":"Zm9v","limit":1}',
          b'{"key":"Zm9v","limit":"1.5"}', b'{"key":"Zm9v","limit":"x"}', b'{"key":"Zm9v","limit":""}', b'{"key":"Zm9v","limit":true}',
          b'{"key":"Zm9v","limit":99999999999999999999}', b'{"key":"Zm9v","limit":"-1"}', b'{"key":"Zm9v","limit":null}', b'{"key":"Zm9v","limit":{}}',
          b'{"key":"Zm9v","rangeEnd":"Zm9w"}', b'{"key":"Zm9v","range_end":"Zm9w"}', b'{"key":"Zm9v","sort_order":"ASCEND"}', b'{"key":"Zm9v","sort_order":1}',
          b'{"key":"Zm9v","sort_order":"UP"}', b'{"key":"Zm9v","sort_order":"1"}', b'{"key":"Zm9v","sort_order":1.5}',
          b'{"key":"Zm9v","serializable":1}', b'{"key":"Zm9v","serializable":"true"}', b'{"key":"Zm9v","serializable":true}',
          b'{"key":"Zm9v",}', b"{'key':1}", b'{"key":"Zm9v" "limit":1}', b'{"key":"\x01"}', b'{"key":"\\x"}', b'{"key":"\\u12g4"}', b'{"key":01}', b'{"key":-}', b'{"key":1.}', b'{"key":1e}',
          b'\xef\xbb\xbf{"key":"Zm9v"}', b"\xff", b'{"key":"\xff"}', b'\n\t {"key" : "Zm9v" , "limit" : "1" }\r\n', b"0", b"-", b"12", b"1 2", b"nul", b"n"]


@CASES.case("GW-10, GW-14 bodies of a unary call")
def _(c):
    return [(body,) + c.ask("/v3/kv/range", body) for body in BODIES]


@CASES.case("GW-10, GW-14 bodies of a put")
def _(c):
    return [(body,) + c.ask("/v3/kv/put", body) for body in (
        b'{"key":"Zm9v","value":null}', b'{"key":"Zm9v","value":""}', b'{"key":"Zm9v","lease":"0"}', b'{"key":"Zm9v","prev_kv":false}',
        b'{"key":"Zm9v","prevKv":true}', b'{"key":"Zm9v","prev_kv":true,"ignoreLease":true}', b'{"key":"Zm9v","ignore_value":true}')]


@CASES.case("GW-10, GW-14 the first body of a stream")
def _(c):
    return [(body,) + c.ask("/v3/lease/keepalive", body) for body in (
        b"", b"{}", b"null", b"{bad", b"{", b"[]", b'{"ID":"x"}', b'{"ID":{}}', b'{"ID":"1"}{bad', b'{"ID":"1"}{"ID":', b'{"ID":"1"} null {}',
        b'{"ID":"1"}{"ID":"x"}{"ID":"2"}')]


@CASES.case("GW-10 the body of a server's stream")
def _(c):
    return [(body,) + c.ask("/v3/maintenance/snapshot", body) for body in (b"{bad", b"[]", b"{")]


@CASES.case("GW-10 a body in chunks, and as a form's content type")
def _(c):
    return [c.ask("/v3/kv/range", chunks=[b'{"ke', b'y":"Zm', b'9v"', b"}"]), c.ask("/v3/kv/range", chunks=[b"{}", b"}}}"]),
            c.ask("/v3/kv/range", b'{"key":"Zm9v"}', headers=[("Content-Type", "application/x-www-form-urlencoded")]),
            c.ask("/v3/kv/range", b'{"key":"Zm9v"}', headers=[("Content-Type", "text/nonsense"), ("Accept", "image/png")])]


@CASES.case("GW-10 nesting")
def _(c):
    return [c.ask("/v3/kv/range", b'{"key":"Zm9v","x":' + b"[" * n + b"]" * n + b"}")[0] for n in (1, 100, 900)]


@CASES.case("GW-10 a large body")
def _(c):
    big = json.dumps({"key": b64("big"), "value": b64(bytes(1024 * 1024))})
    out = [c.ask("/v3/kv/put", big), c.ask("/v3/kv/range", {"key": b64("big")})]
    # 1.5 MiB and more is refused by the store, 2 MiB and more by the limit of a message.
    for size in (1700 * 1024, 1024 * 1024 * 5 // 2):
        out.append(c.ask("/v3/kv/put", json.dumps({"key": b64("big"), "value": b64(bytes(size))})))
    return out


@CASES.case("GW-10 a body beyond all limits is refused with its code, whatever the count in the text")
def _(c):
    status, headers, text, _ = c.ask("/v3/kv/put", json.dumps({"key": b64("big"), "value": b64(bytes(8 * 1024 * 1024))}))
    return status, headers, json.loads(text)["code"], "received message larger than max" in text


# --- Errors

@CASES.case("GW-11 codes and statuses")
def _(c):
    return [c.ask(path, body)[0::2] for path, body in (
        ("/v3/kv/put", {}), ("/v3/kv/range", {"key": "YQ==", "revision": "99999"}), ("/v3/lease/revoke", {"ID": "9"}),
        ("/v3/lease/grant", {"TTL": "1000", "ID": "31"}), ("/v3/lease/grant", {"TTL": "1000", "ID": "31"}),
        ("/v3/auth/authenticate", {"name": "a"}), ("/v3/lease/timetolive", {"ID": "-1"}), ("/v3/kv/put", {"key": "YQ==", "lease": "9"}))]


@CASES.case("GW-11, GW-16 metadata: tokens, timeouts, a client's own headers")
def _(c):
    key = {"key": b64("kv0")}
    out = [c.ask("/v3/kv/range", key, headers=[h]) for h in (
        ("Token", "zz"), ("Grpc-Metadata-Hasleader", "true"), ("Hasleader", "true"),
        ("Grpc-Timeout", "50S"), ("Grpc-Timeout", "5"), ("Grpc-Timeout", "x"), ("Grpc-Timeout", "5x"), ("Client-Api-Version", "9"))]
    out.append(c.ask("/v3/maintenance/status", {}, headers=[("Authorization", "zz")])[0])
    out.append(c.ask("/v3/lease/keepalive", {"ID": "1"}, headers=[("Grpc-Timeout", "x")]))
    return out


@CASES.case("GW-12 errors of streams")
def _(c):
    return [c.ask("/v3/watch", {"create_request": {"key": b64("x")}}, headers=[("Grpc-Timeout", "4000m")])[0],
            c.ask("/v3/maintenance/snapshot", "{}", headers=[("Grpc-Timeout", "5")])]


# --- Streams

@CASES.case("GW-03 a watch")
def _(c):
    c.post("/v3/kv/put", {"key": b64("w1"), "value": b64("1")})
    revision = int(c.post("/v3/kv/range", {"key": b64("w1")})["header"]["revision"])
    with c.stream("/v3/watch", json.dumps({"create_request": {"key": b64("w"), "range_end": b64("x"), "start_revision": str(revision), "prev_kv": True}})) as s:
        out = [s.line(), s.line(), s.status, s.headers["content-type"], s.headers["grpc-metadata-content-type"]]
        c.post("/v3/kv/put", {"key": b64("w1"), "value": b64("2")})
        out.append(s.line())
        c.post("/v3/kv/deleterange", {"key": b64("w1")})
        out.append(s.line())
        c.post("/v3/kv/txn", {"success": [{"request_put": {"key": b64("w2")}}, {"request_put": {"key": b64("w3")}}]})
        out.append(s.line())
    return [blank(x) if isinstance(x, str) else x for x in out]


@CASES.case("GW-03 several requests in one body")
def _(c):
    out = c.lines("/v3/watch", '{"create_request":{"key":"d2E=","watch_id":"7"}}\n{"create_request":{"key":"d2I="}}{"create_request":{"key":"d2E=","watch_id":7}}'
                  '\n\n{"cancel_request":{"watch_id":"7"}}', 4)
    return out + c.lines("/v3/watch", '{"createRequest":{"key":"d2E=","filters":["NOPUT",1],"progressNotify":true}} {bad', 1)


@CASES.case("GW-03 a watch of a compacted revision")
def _(c):
    fill(c, "wc", 3)
    now = c.post("/v3/kv/range", {"key": b64("wc0")})["header"]["revision"]
    c.post("/v3/kv/compaction", {"revision": now})
    return c.lines("/v3/watch", json.dumps({"create_request": {"key": b64("wc0"), "start_revision": "1"}}), 2)


@CASES.case("GW-03 a client that leaves is forgotten")
def _(c):
    def watchers():
        text = c.server.get("/metrics")
        return [int(float(line.split()[1])) for line in text.splitlines()
                if line.startswith(("etcd_debugging_mvcc_watcher_total", "etcd_debugging_mvcc_watch_stream_total"))]
    before = [0, 0]
    assert until(lambda: watchers() == before), "watches of earlier cases remain"
    streams = [c.stream("/v3/watch", '{"create_request":{"key":"eA=="}}') for _ in range(20)] + [WebSocket(c, "/v3/watch") for _ in range(20)]
    for s in streams[20:]:
        s.send('{"create_request":{"key":"eA=="}}')
    for s in streams:
        s.line() if isinstance(s, Stream) else s.text()
    during = [a - b for a, b in zip(watchers(), before)]
    for s in streams:
        s.__exit__()
    return during, until(lambda: watchers() == before)


@CASES.case("one connection serves many requests")
def _(c):
    s = c.connect()
    out = []
    with s.makefile("rb") as reply:
        for body in (b'{"key":"Zm9v"}', b"{bad", b"", b'{"key":"Zm9v"}'):
            s.sendall(c.head("POST", "/v3/kv/range", [("Content-Length", len(body))]) + body)
            status, _, content, trailers = read_reply(reply)
            out.append((status, blank(content.decode()), trailers))
        one = c.head("POST", "/v3/kv/range", [("Content-Length", 14)]) + b'{"key":"Zm9v"}'
        s.sendall(one * 10)
        out += [read_reply(reply)[0] for _ in range(10)]
    s.close()
    return out


# --- WebSocket

@CASES.case("GW-15 unary calls over WebSocket")
def _(c):
    out = []
    for path, body in (("/v3/kv/put", {"key": b64("ws"), "value": b64("1")}), ("/v3beta/kv/range", {"key": b64("ws")}), ("/v3/kv/range", "{bad"),
                       ("/v3/kv/range", {}), ("/v3/nothing", "{}"), ("/v3/lease/revoke", {"ID": "9"})):
        with WebSocket(c, path) as ws:
            ws.send(body)
            out.append((ws.is_accepted, ws.text()))
    return out


@CASES.case("GW-15 a stream over WebSocket")
def _(c):
    with WebSocket(c, "/v3/watch") as ws:
        ws.send({"create_request": {"key": b64("ws"), "range_end": b64("wt")}})
        out = [ws.text()]
        c.post("/v3/kv/put", {"key": b64("ws1"), "value": b64("a")})
        out.append(ws.text())
        ws.send('{"create_request":', final=False)
        ws.send("", opcode=9)
        out.append(ws.read())
        ws.send('{"key":"%s"}}' % b64("other"), opcode=0)
        out.append(ws.text())
        ws.send(b'{"cancel_request":{"watch_id":"1"}}', opcode=2)
        out.append(ws.text())
        ws.send("ping", opcode=9)
        out.append(ws.read())
        ws.send('{"create_request":{"key":"YQ=="}}{"create_request":{"key":"Yg=="}}')
        out += [ws.text(), ws.text()]
        return out


@CASES.case("GW-15 keep-alives over WebSocket")
def _(c):
    c.raw("/v3/lease/grant", '{"TTL":"1000","ID":"4900"}')
    with WebSocket(c, "/v3/lease/keepalive") as ws:
        out = []
        for number in ("4900", "1", "4900"):
            ws.send({"ID": number})
            out.append(ws.text())
        return out


@CASES.case("GW-15 handshakes that are refused")
def _(c):
    good = [("Upgrade", "websocket"), ("Connection", "keep-alive, Upgrade"), ("Sec-WebSocket-Version", "13"), ("Sec-WebSocket-Key", b64(bytes(16)))]
    out = [c.ask("/v3/watch", "", "POST", good)[0], c.ask("/v3/watch", "", "GET", good[:2] + good[3:])[0], c.ask("/v3/watch", "", "GET", good[:3])[0],
           c.ask("/v3/watch", "", "GET", good[1:])[0], c.ask("/v3/watch", "", "GET", good[:1] + good[2:])[0]]
    return out


@CASES.case("GW-15 clients that break the rules lose the connection")
def _(c):
    out = []
    for frames in (lambda ws: ws.frame(1, "{}", masked=False), lambda ws: ws.frame(3, "x"), lambda ws: ws.frame(0, "x"),
                   lambda ws: ws.frame(9, "x" * 126), lambda ws: ws.frame(9, "x", final=False), lambda ws: b"\xf1\x80\0\0\0\0",
                   lambda ws: b"\x81\xff" + b"\xff" * 8 + b"\0" * 4):
        with WebSocket(c, "/v3/watch") as ws:
            ws.socket.sendall(frames(ws))
            got = ws.read()
            if got[0] == 8:
                got = ws.read()
            out.append(got)
    return out


# --- Only ours: what Go's HTTP/1.1 server cannot do, or does worse

def first_line(*arguments):
    """The first line of a stream that curl reads."""
    with subprocess.Popen(["curl", "-sN", "-m", "60", *arguments], stdout=subprocess.PIPE, text=True) as curl:
        line = curl.stdout.readline()
        curl.kill()
    return line


def own(score, c):
    with WebSocket(c, "/v3/kv/range") as ws:
        ws.send({"key": b64("ws")})
        ws.text()
        score.equal("a close frame ends a unary call's WebSocket", (ws.read(), ws.read()), ((8, struct.pack(">H", 1000)), ("end",)))
    with WebSocket(c, "/v3/watch") as ws:
        ws.send(struct.pack(">H", 1001), opcode=8)
        score.equal("a client's close is answered", ws.read(), (8, struct.pack(">H", 1001)))
    for path, body in (("user/add", {"name": "root", "password": "x"}), ("user/grant", {"user": "root", "role": "root"}), ("enable", {})):
        c.ask("/v3/auth/" + path, body)
    token = c.post("/v3/auth/authenticate", {"name": "root", "password": "x"})["token"]
    for shown, answer in (("zz", "invalid auth token"), (token, "revision")):
        with WebSocket(c, "/v3/kv/range", [("Sec-WebSocket-Protocol", "Bearer, " + shown)]) as ws:
            ws.send({"key": b64("ws")})
            score.check("GW-16 a browser's token arrives", answer in ws.text() and ws.headers["sec-websocket-protocol"] == "Bearer")
    c.ask("/v3/auth/disable", {}, headers=[("Authorization", token)])

    # A stream of requests with replies in between, over plain HTTP/1.1.
    s = c.connect()
    with s.makefile("rb") as reply:
        s.sendall(c.head("POST", "/v3/lease/keepalive", [("Transfer-Encoding", "chunked")]))
        got = []
        for number in (1, 2, 3):
            body = b'{"ID":"%d"}' % number
            s.sendall(b"%x\r\n%s\r\n" % (len(body), body))
            if number == 1:
                score.equal("both directions at once", read_head(reply)[0], 200)
            size = int(reply.readline(), 16)
            got.append(json.loads(reply.read(size))["result"]["ID"])
            reply.readline()
        s.sendall(b"0\r\n\r\n")
        score.equal("each request is answered as it comes", (got, reply.readline()), (["1", "2", "3"], b"0\r\n"))
    s.close()

    # An error is found before the body's end.
    s = c.connect()
    with s.makefile("rb") as reply:
        s.sendall(c.head("POST", "/v3/kv/range", [("Transfer-Encoding", "chunked")]) + b"4\r\n{bad\r\n")
        score.equal("bad JSON is refused at its first byte", read_head(reply)[0], 400)
    s.close()

    code, out, err = run(["curl", "-s", "--http2-prior-knowledge", "-w", " %{http_code} %{http_version}", "-d", '{"key":"Zm9v"}',
                          c.server.url + "/v3/kv/range"])
    score.check("HTTP/2 without TLS", out.endswith(" 200 2") and '"kvs"' in out, out + err)
    out = first_line("--http2-prior-knowledge", "-d", '{"create_request":{"key":"Zm9v"}}', c.server.url + "/v3/watch")
    score.check("a stream over HTTP/2", '"created":true' in out, out)
    assert c.server.watched(0)

    # Bytes of the message, not of the JSON, are counted as received.
    def number(name):
        return sum(float(l.split()[-1]) for l in c.server.get("/metrics").splitlines() if l.startswith(name))
    before = number("grpc_server_handled_total"), number("etcd_network_client_grpc_received_bytes_total")
    c.post("/v3/kv/range", {"key": b64("x" * 300)})
    after = number("grpc_server_handled_total"), number("etcd_network_client_grpc_received_bytes_total")
    score.equal("calls and bytes are counted", (after[0] - before[0], 300 < after[1] - before[1] < 330), (1, True))


def paths():
    """Every path of the gateway, from the schema."""
    folder = os.path.join(ROOT, "Sources", "Common", "Wire", "Protos")
    found = []
    for name in sorted(os.listdir(folder)):
        for line in open(os.path.join(folder, name)):
            if "// post:" in line:
                found += line.split("// post:")[1].replace(",", " ").split()
    return found


def survey(score, ours, go):
    """Each path with an empty object, those of Lock and Election (GW-08) too: served by both, and answered alike."""
    unbuilt = []
    for path in paths():
        if path in ("/v3/watch", "/v3/maintenance/snapshot", "/v3/maintenance/status", "/v3/maintenance/hashkv", "/v3/election/observe",
                    "/v3/lease/grant", "/v3/cluster/member/update", "/v3/election/campaign", "/v3/lock/lock", "/v3/auth/role/grant", "/v3/auth/status",
                    "/v3/maintenance/alarm", "/v3/maintenance/downgrade"):
            continue  # each is new in 3.5, has a case of its own, changes with every call, was fixed later (see auth.py) or differs on purpose
        # Only ours refuses an empty password.
        body = '{"password":"new"}' if path == "/v3/auth/user/changepw" else "{}"
        mine, theirs = ours.ask(path, body), go.ask(path, body)
        if mine[0] == 501:
            unbuilt.append(path)
        else:
            score.equal("GW " + path, mine, theirs)
    if unbuilt:
        print("gateway: %d paths of services that refuse: %s" % (len(unbuilt), " ".join(unbuilt)))


def without(score):
    """--enable-grpc-gateway=false, and the peer port."""
    answers = []
    for binary in (OURS, GO):
        server = Server(binary, flags=["--enable-grpc-gateway=false"])
        c = Gateway(server)
        answers.append([c.ask("/v3/kv/range", {"key": "Zm9v"})[0::2], c.ask("/v3beta/kv/range", {})[0]])
        server.client = server.peer
        answers[-1].append(c.ask("/v3/kv/range", {"key": "Zm9v"})[0])
        server.kill()
    score.equal("CFG-79 without the gateway", *answers)


def origins(score):
    """Pages of other origins, by default and where --cors names some."""
    if OURS != GO:
        for flags, status in (([], 403), (["--cors", "*"], 200)):
            server = Server(OURS, flags=flags)
            c = Gateway(server)
            # Neither needs the browser to ask first.
            foreign = [("Origin", "http://evil.example")]
            put = {"key": b64("k"), "value": b64("v")}
            answers = [c.raw("/v3/kv/put", json.dumps(put), headers=foreign + [("Content-Type", "text/plain")])[0],
                       c.raw("/v2/keys/k", "value=v", "POST", foreign + [("Content-Type", "application/x-www-form-urlencoded")])[0],
                       c.raw("/config/local/log", '{"Level":"INFO"}', "PUT", foreign + [("Connection", "close")])[0]]
            score.equal("a form or plain text from a foreign page, %s" % flags, [a < 300 for a in answers], [status == 200] * 3)
            score.equal("what it wrote, %s" % flags, "kvs" in c.raw("/v3/kv/range", json.dumps({"key": b64("k")}))[2].decode(), status == 200)
            score.equal("the page's own origin may write, %s" % flags, c.raw("/v3/kv/put", json.dumps(put), headers=[("Origin", "http://127.0.0.1")])[0], 200)
            server.kill()
    server = Server(OURS, flags=["--cors", "http://good:80"])
    c = Gateway(server)
    score.equal("GW-09 origins are told apart", [c.ask("/v3/kv/range", {"key": "Zm9v"}, headers=[("Origin", o)])[1].get("access-control-allow-origin")
                                                 for o in ("http://good:80", "http://bad:80")], ["http://good:80", None])
    found = []
    for fields in ([("Origin", "http://good:80")], [("Origin", "http://bad:80")], []):
        with WebSocket(c, "/v3/kv/range", fields) as ws:
            found.append(ws.status)
    # Go takes all three, a difference.
    score.equal("GW-15 a page of another origin opens no WebSocket", found, [101, 101 if OURS == GO else 403, 101])
    server.kill()


def secure(score):
    """The gateway behind TLS, by HTTP/1.1 and HTTP/2."""
    folder = scratch_folder("tls")
    key, cert = os.path.join(folder, "key.pem"), os.path.join(folder, "cert.pem")
    code, _, err = run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", cert, "-days", "2", "-subj", "/CN=localhost",
                        "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost"])
    if code != 0:
        print("SKIPPED: openssl cannot make a certificate: " + err)
        return
    answers = []
    for binary in (OURS, GO):
        class Secure(Server):
            @property
            def url(self):
                return "https://127.0.0.1:%d" % self.client
        server = Secure(binary, wait=False, flags=["--cert-file", cert, "--key-file", key])
        context = ssl._create_unverified_context()
        c = Gateway(server, context)
        out = None
        for _ in range(1200):
            try:
                if c.ask("/v3/kv/put", {"key": b64("tls"), "value": b64("1")})[0] == 200:
                    break
            except OSError:
                pass
            time.sleep(0.05)
        # Behind TLS Go sends the metadata of an error in its head: another half of grpc-go serves there.
        out = [c.ask("/v3/kv/range", {"key": b64("tls")})[:3], c.ask("/v3/kv/range", {})[0::2], c.lines("/v3/watch", '{"create_request":{"key":"dGxz"}}', 1)]
        with WebSocket(c, "/v3/kv/range") as ws:
            ws.send({"key": b64("none")})
            out.append(re.sub(r'"revision":"\d+"', "", ws.text()))
        for body in ('{"key":"dGxz"}', "{bad", "", '{"key":"dGxz","revision":"99"}'):
            _, text, _ = run(["curl", "-sk", "--http2", "-w", " %{http_code} %{http_version} %{content_type}", "-d", body, server.url + "/v3/kv/range"])
            out.append(blank(text))
        text = first_line("-k", "--http2", "-d", '{"create_request":{"key":"dGxz"}}', server.url + "/v3/watch")
        out.append(blank(text))
        answers.append([re.sub(r'"(revision|create_revision|mod_revision|version)":"\d+"', "", repr(x)) for x in out])
        server.kill()
    for index, (mine, theirs) in enumerate(zip(*answers)):
        score.equal("GW over TLS [%d]" % index, mine, theirs)


def client_library(score, ours, go):
    """Debian's python3-etcd3gw, which speaks to the gateway only."""
    try:
        import etcd3gw
    except ImportError:
        print("SKIPPED: python3-etcd3gw is missing")
        return

    def work(server):
        c = etcd3gw.Etcd3Client(host="127.0.0.1", port=server.client, api_path="/v3/")
        out = [sorted(c.status())[:2], len(c.members()), c.put("gw/a", "1"), c.put("gw/b", "2"), c.get("gw/a"), c.get_prefix("gw/")[0][0],
               [m["key"] for _, m in c.get_prefix("gw/", sort_order="descend", sort_target="key")], c.create("gw/a", "x"), c.create("gw/c", "3"),
               c.replace("gw/a", "1", "one"), c.replace("gw/a", "1", "two"), c.get("gw/a", metadata=True)[0][0], c.delete("gw/b"), c.delete("gw/b")]
        lease = c.lease(ttl=500)
        out += [c.put("gw/l", "leased", lease=lease), 450 <= lease.ttl() <= 500, lease.keys(), lease.refresh() == 500, lease.revoke(), c.get("gw/l")]
        with c.lock("gw-lock", ttl=200) as lock:
            out.append(lock.is_acquired())
        assert server.watched(0)
        events, cancel = c.watch("gw/w")
        seen = []
        reader = threading.Thread(target=lambda: seen.append([next(events)["kv"]["value"] for _ in range(2)]), daemon=True)
        reader.start()
        assert server.watched(1)
        c.put("gw/w", "first")
        c.put("gw/w", "second")
        reader.join(60)
        cancel()
        assert server.watched(0)
        threading.Thread(target=lambda: server.watched(1) and c.put("gw/w", "third")).start()
        out += [seen, c.watch_once("gw/w", timeout=60)["kv"]["value"], len(c.delete_prefix("gw/") and [1])]
        return out
    answers = []
    for c in (ours, go):
        try:
            answers.append(work(c.server))
        except Exception as error:
            answers.append("raised %r" % error)
    score.check("python3-etcd3gw", answers[0] == answers[1] and isinstance(answers[0], list), answers)


def main():
    own_parts = [part for part in (survey, client_library, own, without, origins, secure) if part is not own or OURS != GO]
    names = chosen([name for name, _ in CASES] + [part.__name__ for part in own_parts])
    score = Score("json_gateway")
    ours = Gateway(endpoints.ours())
    go = endpoints.compare_cases(score, [each for each in CASES if each[0] in names], ours, Gateway)
    for part in own_parts:
        if part.__name__ in names:
            part(*(score, ours, go)[:part.__code__.co_argcount])
    score.close()


main()
