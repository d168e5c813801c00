"""A client's connection to one endpoint. It hides TLS, tokens, namespaces and the protocol, and never retries a request."""
import contextlib
import http.client
import queue
import time

import grpc
from google.protobuf import json_format

from harness.history import PREFIX, Get, Owns, Pair, Put
from harness.processes import PASSWORD
from support.lib import Client, message
from support.locks import lock_method

JSON_PATHS = {"KV/Range": "range", "KV/Put": "put", "KV/DeleteRange": "deleterange", "KV/Txn": "txn"}
TXN_FIELDS = {"KV/Range": "request_range", "KV/Put": "request_put", "KV/DeleteRange": "request_delete_range"}


class Failed(Exception):
    """A request or a command failed, and may or may not have taken effect."""


def fetch(endpoint, path, body=None, headers=(), timeout=10):
    """The body of a successful HTTP response."""
    tls = endpoint.cluster.certificates
    try:
        connection = (http.client.HTTPSConnection("127.0.0.1", endpoint.port, timeout=timeout, context=tls.ssl_context(endpoint.client_name)) if tls
                      else http.client.HTTPConnection("127.0.0.1", endpoint.port, timeout=timeout))
        with contextlib.closing(connection):
            connection.request("POST" if body else "GET", path, body, dict(headers))
            response = connection.getresponse()
            text = response.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        raise Failed("%s%s: %r" % (endpoint, path, error)) from None
    if response.status != 200:
        raise Failed("%s%s: %d %s" % (endpoint, path, response.status, text[:300]))
    return text


class Connection:
    """After a failure, the next request may connect and authenticate again. Other threads may only call `interrupt`."""

    def __init__(self, endpoint, user="app", timeout=3):
        self.endpoint, self.user, self.timeout = endpoint, user, timeout
        self.namespace = PREFIX if endpoint.has_namespace else ""
        self.client, self.metadata, self.open_stream = None, [], None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.client:
            self.client.close()
        self.client, self.metadata = None, []

    def interrupt(self):
        if self.open_stream:
            self.open_stream.cancel()

    @contextlib.contextmanager
    def connected(self):
        cluster = self.endpoint.cluster
        try:
            if not self.client:
                credentials = cluster.certificates and cluster.certificates.grpc_credentials(self.endpoint.client_name)
                self.client = Client("127.0.0.1:%d" % self.endpoint.port, credentials, [("grpc.enable_http_proxy", 0)])
            if self.user and cluster.plan.users and not (self.metadata or self.endpoint.client_name):
                self.metadata = [("token", self.client.call("Auth/Authenticate", name=self.user, password=PASSWORD, timeout=self.timeout).token)]
            yield self.client
        except grpc.RpcError as error:
            # Handshakes after every timeout would keep an overloaded machine from recovering.
            if error.code().name not in ("DEADLINE_EXCEEDED", "PERMISSION_DENIED", "NOT_FOUND", "OUT_OF_RANGE"):
                self.close()
            raise Failed("%s: %s %s" % (self.endpoint, error.code().name, error.details())) from None

    def call(self, method, **fields):
        with self.connected() as client:
            return client.call(method, timeout=self.timeout, metadata=self.metadata, **fields)

    def call_json(self, method, **fields):
        with self.connected() as client:
            request, response = client.types(method)
        body = json_format.MessageToJson(request(**fields), preserving_proto_field_name=True)
        return json_format.Parse(self.fetch("/v3/kv/" + JSON_PATHS[method], body), response(), ignore_unknown_fields=True)

    def fetch(self, path, body=None):
        with self.connected():
            return fetch(self.endpoint, path, body, [("Authorization", token) for _, token in self.metadata], self.timeout)

    def call_lock(self, method, timeout=None, **fields):
        """Calls a method of the Lock or the Election service."""
        with self.connected() as client:
            return lock_method(client, method)(message(method + "Request")(**fields), timeout=timeout or self.timeout, metadata=self.metadata)

    @contextlib.contextmanager
    def stream(self, method, seconds):
        """Gives a function that sends a request with the given fields, and the responses."""
        requests, kind = queue.SimpleQueue(), message(method.split("/")[1] + "Request")
        with self.connected() as client:
            self.open_stream = client.stream(method, iter(requests.get, None), seconds, self.metadata)
            try:
                yield lambda **fields: requests.put(kind(**fields)), self.open_stream
            finally:
                requests.put(None)
                self.interrupt()

    def key(self, key):
        return key.removeprefix(self.namespace).encode()

    def range(self, selector):
        key = self.key(selector)
        if not key:
            return {"key": b"\0", "range_end": b"\0"}
        return {"key": key, "range_end": key[:-1] + b"0" if selector.endswith("/") else b""}

    def pair(self, kv):
        key, value = kv.key.decode("latin-1"), kv.value.decode("latin-1")
        return Pair(self.namespace + key, value, kv.mod_revision, kv.create_revision, kv.version, kv.lease)

    def perform(self, history, operation, as_json=False):
        """Sends an operation, and records it with its response."""
        call = self.call_json if as_json else self.call
        requests = [self.request(step, operation.is_serializable or self.endpoint.cluster.plan.mislabels_reads) for step in operation.steps]
        operation.endpoint, operation.has_old_header, operation.began = self.endpoint.name, self.endpoint.is_leasing, time.monotonic()
        history.operations.append(operation)
        try:
            if operation.condition or len(requests) > 1:
                response = call("KV/Txn", compare=self.compares(operation.condition), success=[{TXN_FIELDS[method]: fields} for method, fields in requests])
                operation.succeeded, parts = response.succeeded, [part.ListFields()[0][1] for part in response.responses]
            else:
                response = call(requests[0][0], **requests[0][1])
                parts = [response]
        except Failed as error:
            operation.error = str(error)
            raise
        operation.results = [list(map(self.pair, part.kvs)) if hasattr(part, "kvs") else getattr(part, "deleted", None) for part in parts]
        operation.ended, operation.revision = time.monotonic(), response.header.revision
        return operation

    def request(self, step, is_serializable):
        if isinstance(step, Get):
            return "KV/Range", dict(self.range(step.key), revision=step.revision, serializable=is_serializable)
        if isinstance(step, Put):
            return "KV/Put", dict(key=self.key(step.key), value=step.value.encode(), lease=step.lease)
        return "KV/DeleteRange", self.range(step.key)

    def compares(self, condition):
        if isinstance(condition, Owns):
            return [dict(key=self.key(condition.key), target="CREATE", result="GREATER", create_revision=0)]
        return [dict(key=self.key(condition.key), target="MOD", result="EQUAL", mod_revision=condition.mod_revision)] if condition else []
