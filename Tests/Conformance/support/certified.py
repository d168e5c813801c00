"""Members, proxies and clients that authenticate by certificate."""
import asyncio
import contextlib
import functools
import http.client
import json
import pathlib
import re
import ssl
import threading

import grpc
from google.protobuf import json_format

from support import pki
from support.fronts import FrontProcess
from support.lib import OURCTL, OURS, ROOT, Client, free_port, message, run, scratch, until
from support.websockets import JSONSocket

AUTHORITY = pki.root()
CA = scratch("ca")
pathlib.Path(CA).write_bytes(AUTHORITY.pem)
# The common name of the proxies.
EDGE = "edge"
ENCODINGS = ("gRPC", "JSON", "WebSocket")


def read_methods():
    """The request type and the JSON path of every RPC, by its gRPC path."""
    found = {}
    for file in sorted(pathlib.Path(ROOT, "Sources/Common/Wire/Protos").rglob("*.proto")):
        text = file.read_text()
        for service, body in re.findall(r"^service (\w+) \{(.*?)^\}", text, re.S | re.M):
            package = re.search(r"^package (.*);", text, re.M)[1]
            for name, request, path in re.findall(r"rpc (\w+)\((?:stream )?(\w+)\)[^;]*;(?: *// post: ([\w/-]+))?", body):
                found[f"/{package}.{service}/{name}"] = (request, path)
    return found


METHODS = read_methods()


@functools.cache
def pair(name):
    """A file with a certificate of this common name and its key."""
    made, path = pki.make("/CN=" + name if name else "/O=nobody", AUTHORITY), scratch("pair")
    pathlib.Path(path).write_bytes(made.pem + made.key_pem())
    return path


@functools.cache
def context(name):
    tls = ssl.create_default_context(cafile=CA)
    tls.load_cert_chain(pair(name))
    return tls


def files(name, prefix="--"):
    return [f"{prefix}cert-file={pair(name)}", f"{prefix}key-file={pair(name)}", f"{prefix}trusted-ca-file={CA}"]


def shown(name):
    return [f"--cert={pair(name)}", f"--key={pair(name)}", f"--cacert={CA}"]


def start_members(*kinds):
    """A cluster with a member for each list of a program and its flags."""
    peers = [f"https://127.0.0.1:{free_port()}" for _ in kinds]
    cluster, members = ",".join(f"m{index}={peer}" for index, peer in enumerate(peers)), []
    for index, words in enumerate(kinds):
        port = free_port()
        members.append(FrontProcess([
            *words, f"--name=m{index}", f"--data-dir={scratch('data')}", f"--initial-cluster={cluster}", "--client-cert-auth", "--bcrypt-cost=4",
            "--election-timeout=4000", f"--listen-client-urls=https://127.0.0.1:{port}", f"--advertise-client-urls=https://127.0.0.1:{port}",
            f"--listen-peer-urls={peers[index]}", f"--initial-advertise-peer-urls={peers[index]}", *files(""), *files("", "--peer-")], port))
        members[-1].cluster = cluster
    return [ready(member) for member in members]


def ready(server):
    def serves():
        # A new channel, because gRPC waits long before it connects again.
        return User(server, "").verdict("KV/Range", key=b"a")[0] in (0, 3, 7)
    assert until(serves, 60), server.tail()
    return server


def http_proxy(members, *flags, name=EDGE):
    port = free_port()
    return FrontProcess([OURS, "--proxy=on", f"--data-dir={scratch('proxy')}", f"--listen-client-urls=https://127.0.0.1:{port}",
                         f"--initial-cluster={members[0].cluster}", *files(name), *files("", "--peer-"), *flags], port)


def etcd_proxy(members, *flags, name=EDGE):
    port = free_port()
    return FrontProcess([OURS, "proxy", f"--data-dir={scratch('proxy')}", f"--listen-addr=127.0.0.1:{port}", "--refresh-interval=0s",
                         "--endpoints=" + ",".join(member.endpoint for member in members), *files(""), *shown(name), *flags], port)


def presenting(name, server):
    """The URL of a TLS relay that presents a certificate in the browser's place, and changes no byte."""
    async def copy(reader, writer):
        with contextlib.suppress(OSError), contextlib.closing(writer):
            while data := await reader.read(65536):
                writer.write(data)

    async def relay(reader, writer):
        source, target = await asyncio.open_connection("127.0.0.1", server.port, ssl=upstream)
        await asyncio.gather(copy(reader, target), copy(source, writer))

    tls, port, loop = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), free_port(), asyncio.new_event_loop()
    tls.load_cert_chain(pair(""))
    # A browser negotiates HTTP/2, without which a member ignores the console's certificate. The cached context is for HTTP/1.1.
    upstream = context.__wrapped__(name)
    for side in (tls, upstream):
        side.set_alpn_protocols(["h2"])
    loop.run_until_complete(asyncio.start_server(relay, "127.0.0.1", port, ssl=tls))
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return f"https://127.0.0.1:{port}"


class User(Client):
    """A client of one server, with a certificate of this common name."""

    def __init__(self, server, name):
        both = pathlib.Path(pair(name)).read_bytes()
        super().__init__(server.endpoint, grpc.ssl_channel_credentials(AUTHORITY.pem, both, both))
        self.server, self.name = server, name
        self.http = http.client.HTTPSConnection("127.0.0.1", server.port, timeout=40, context=context(name))

    def ctl(self, *words):
        return run([OURCTL, f"--endpoints=https://{self.server.endpoint}", *shown(self.name), *words])

    def send(self, method, path, body=None, headers=()):
        """The response, of which only the head has been read."""
        self.http.request(method, path, body, dict(headers))
        return self.http.getresponse()

    def page(self, path, method="GET", body=None, headers=()):
        with contextlib.closing(self.http), self.send(method, path, body, headers) as reply:
            return reply.status, reply.read().decode()

    def verdict(self, method, encoding="gRPC", headers=(), **fields):
        """The code and text of the call's error, or (0, "") after a first reply. A refused watch has code 0 and its reason."""
        method = method if method in METHODS else "/etcdserverpb." + method
        kind, path = METHODS[method]
        request = message(kind)(**fields)
        if encoding == "gRPC":
            return self.grpc_verdict(method, request, headers)
        body = json_format.MessageToDict(request, preserving_proto_field_name=True)
        if encoding == "JSON":
            with self.send("POST", path, json.dumps(body), headers) as reply:
                is_stream = method.endswith(("/Watch", "/Observe", "/Snapshot", "/LeaseKeepAlive"))
                line = (reply.readline() if is_stream else reply.read()).decode()
            if is_stream:
                self.http.close()
            found = json.loads(line) if line.startswith("{") else {"message": line}
        else:
            with contextlib.closing(JSONSocket(self.server.port, path, headers, tls=context(self.name))) as socket:
                if socket.status != 101:
                    return socket.status, "handshake"
                socket.send(body)
                found = socket.receive()
        error = found["error"] if isinstance(found.get("error"), dict) else found
        if "message" in error:
            return error.get("code", error.get("grpc_code", 2)), error["message"]
        return 0, found.get("result", {}).get("cancel_reason", "")

    def grpc_verdict(self, method, request, headers):
        call = self.channel.unary_stream(method)(request.SerializeToString(), metadata=tuple(headers), timeout=40)
        try:
            first = next(call, b"")
        except grpc.RpcError as error:
            return error.code().value[0], error.details()
        call.cancel()
        return 0, message("WatchResponse").FromString(first).cancel_reason if method.endswith(".Watch/Watch") else ""

    def watch(self, key):
        replies = self.stream("Watch/Watch", iter([message("WatchRequest")(create_request={"key": key})]), timeout=90)
        created = next(replies)
        assert created.created and not created.canceled, created
        return replies
