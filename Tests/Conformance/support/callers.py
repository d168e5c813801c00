"""Clients for gRPC, JSON and WebSockets with one interface, and every kind of proxy, so that a test is written once for all of them."""
import http.client
import json
import socket

from google.protobuf import json_format

from support.fronts import SMALL_WINDOW, FrontProcess, proxy
from support.lib import OURS, Client, free_port, message, scratch, until, value
from support.proxies import Proxy, ask
from support.websockets import JSONSocket

PATHS = {"KV/Range": "kv/range", "KV/Put": "kv/put", "KV/DeleteRange": "kv/deleterange", "KV/Txn": "kv/txn", "KV/Compact": "kv/compaction",
         "Watch/Watch": "watch", "Lease/LeaseGrant": "lease/grant", "Lease/LeaseRevoke": "lease/revoke", "Lease/LeaseLeases": "lease/leases",
         "Lease/LeaseKeepAlive": "lease/keepalive", "Cluster/MemberList": "cluster/member/list", "Maintenance/Status": "maintenance/status",
         "Maintenance/Alarm": "maintenance/alarm"}
PATIENCE = 60


class Refused(Exception):
    """Its arguments are a gRPC status code and the message."""


def failure_of(work, *arguments, **fields):
    """The code and message with which a call fails, or (0, "")."""
    try:
        work(*arguments, **fields)
    except Refused as refused:
        return refused.args
    return 0, ""


def types(method):
    name = method.split("/")[1]
    name = Client.KINDS.get(name, name)
    return message(name.removesuffix("Stream") + "Request"), message(name + "Response")


class Caller:
    """`open` sends one request and returns an iterator of the replies. `headers` has the response headers of the last call."""

    def __init__(self, front):
        self.front, self.headers, self.opened = front, {}, []

    def __str__(self):
        return "%s, %s" % (self.front.name, type(self).__name__)

    def call(self, method, metadata=(), **fields):
        reply = next(self.open(method, metadata, **fields))
        self.opened.pop()()
        return reply

    def watch(self, metadata=(), **fields):
        replies = self.open("Watch/Watch", metadata, create_request=fields)
        created = next(replies)
        assert created.created and not created.canceled, created
        return replies

    def close(self):
        while self.opened:
            self.opened.pop()()


class GRPC(Caller):
    def __init__(self, front):
        super().__init__(front)
        self.client = Client(front.endpoint, options=SMALL_WINDOW)

    def call(self, method, metadata=(), **fields):
        reply, = self.open(method, metadata, **fields)
        return reply

    def open(self, method, metadata=(), **fields):
        request, reply = types(method)
        stub = self.client.channel.unary_stream("/etcdserverpb." + method, request.SerializeToString, reply.FromString)
        call = stub(request(**fields), metadata=tuple(metadata), timeout=5 * PATIENCE)
        self.opened.append(call.cancel)
        try:
            self.headers = dict(call.initial_metadata() or ())
            yield from call
        except self.client.grpc.RpcError as error:
            raise Refused(error.code().value[0], error.details()) from None


class JSON(Caller):
    def open(self, method, metadata=(), **fields):
        request, reply = types(method)
        body = json_format.MessageToDict(request(**fields), preserving_proto_field_name=True)
        for found in self.values("/v3/" + PATHS[method], [("Grpc-Metadata-" + name, text) for name, text in metadata], body):
            error = found["error"] if isinstance(found.get("error"), dict) else found
            if "message" in error:
                raise Refused(error.get("code", error.get("grpc_code", 14)), error["message"])
            yield json_format.ParseDict(found.get("result", found), reply(), ignore_unknown_fields=True)

    def values(self, path, fields, body):
        connection = http.client.HTTPConnection("127.0.0.1", self.front.port, timeout=PATIENCE)
        self.opened.append(connection.close)
        connection.request("POST", path, json.dumps(body), dict(fields))
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 18)
        response = connection.getresponse()
        self.headers = {name.lower(): text for name, text in response.getheaders()}
        try:
            yield from map(json.loads, response)
        except (ConnectionError, http.client.HTTPException):
            pass
        raise Refused(14, "the connection was closed")


class WebSocket(JSON):
    def values(self, path, fields, body):
        connection = JSONSocket(self.front.port, path, fields)
        self.opened.append(connection.close)
        if connection.status != 101:
            raise Refused({403: 7}.get(connection.status, 14), "handshake")
        connection.send(body)
        try:
            while True:
                yield connection.receive()
        except (ConnectionError, ValueError):
            raise Refused(14, "the connection was closed") from None


class Front:
    """A proxy with one source of answers. `command` is "etcd" for `etcd proxy`, or "HTTP" or "gRPC" for one of Go's commands."""
    # The flags that select each source that a command has.
    SOURCES = {"etcd": {"plain": ["--threads=2"], "shared": ["--share"], "mirror": ["--mirror=all"], "leasing": ["--leasing-prefix=lz/"]},
               "HTTP": {"plain": []}, "gRPC": {"shared": [], "leasing": ["--experimental-leasing-prefix=lz/"]}}

    def __init__(self, members, command, source, flags=()):
        self.name, self.command, self.source = "%s proxy, %s" % (command, source), command, source
        self.access_log = scratch("access")
        flags, logging = [*self.SOURCES[command][source], *flags], "--access-log=" + self.access_log
        endpoints = [member.endpoint for member in members]
        if command == "gRPC":
            self.server = proxy(OURS, endpoints, *flags)
        elif command == "HTTP":
            self.server = Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer for member in members], [logging, *flags])
        else:
            port = free_port()
            self.server = FrontProcess([OURS, "proxy", "--listen-addr=127.0.0.1:%d" % port, "--data-dir", scratch("proxy"),
                                        "--endpoints", ",".join(endpoints), logging, *flags], port)
        self.port, self.endpoint = self.server.port, self.server.endpoint
        self.callers = [kind(self) for kind in (GRPC, JSON, WebSocket)]

    def get(self, target, method="GET", **fields):
        return ask(self.port, method, target, fields=[(name.replace("_", "-"), text) for name, text in fields.items()], timeout=2 * PATIENCE)

    def metric(self, name):
        return value(ask(self.port, "GET", "/metrics").body.decode(), name)

    def wait_ready(self):
        gauge = {"plain": 'etcd_proxy_endpoints{state="healthy"}', "shared": "etcd_grpc_proxy_member_connected", "mirror": "etcd_proxy_mirror_following",
                 "leasing": "etcd_grpc_proxy_leasing_session"}[self.source]
        assert until(lambda: self.metric(gauge), PATIENCE), self.name
        return self


def fronts(members, *flags, sources=tuple(Front.SOURCES["etcd"]), mirror_flags=(), commands=("etcd",)):
    """Each command with each of the sources that it has."""
    started = [Front(members, command, source, [*flags, *(mirror_flags if source == "mirror" else ())])
               for source in sources for command in commands if source in Front.SOURCES[command]]
    return [front.wait_ready() for front in started]


def callers(started):
    return [caller for front in started for caller in front.callers]
