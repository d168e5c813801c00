"""Clients in each encoding that present a certificate from `etcdctl cert`."""
import contextlib
import http.client
import os
import ssl
from types import SimpleNamespace

from support import tenancy
from support.callers import PATIENCE
from support.secured import grpc_client
from support.websockets import JSONSocket


def files(certs: str, *flags: str) -> list[str]:
    """Each flag with the path of the CA, the certificate and the key, in this order."""
    return [word for flag, name in zip(flags, ("ca.crt", "tls.crt", "tls.key")) for word in (flag, os.path.join(certs, name))]


def front_of(name: str, server, traits: str = "") -> SimpleNamespace:
    """A member or a proxy, as the callers need it."""
    return SimpleNamespace(name=name, endpoint=server.endpoint, port=int(server.endpoint.split(":")[1]), traits=traits.split())


class GRPC(tenancy.GRPC):
    """`certs` is the directory with the three files. An `anonymous` client uses only its CA."""

    def __init__(self, front, certs: str, anonymous: bool = False) -> None:
        tenancy.TenantCaller.__init__(self, front)
        self.client = grpc_client(front.endpoint, certs, anonymous)


class JSON(tenancy.JSON):
    def __init__(self, front, certs: str, anonymous: bool = False) -> None:
        super().__init__(front)
        self.context = ssl.create_default_context(cafile=os.path.join(certs, "ca.crt"))
        if not anonymous:
            self.context.load_cert_chain(os.path.join(certs, "tls.crt"), os.path.join(certs, "tls.key"))

    def connect(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection("127.0.0.1", self.front.port, timeout=PATIENCE, context=self.context)


class WebSocket(JSON):
    def values(self, path, body):
        connection = JSONSocket(self.front.port, path, tls=self.context)
        self.opened.append(connection.close)
        assert connection.status == 101, connection.status
        connection.send(body)
        with contextlib.suppress(ConnectionError, ValueError):
            yield from iter(connection.receive, None)


ENCODINGS = (GRPC, JSON, WebSocket)
