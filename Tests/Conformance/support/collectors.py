"""Receives OpenTelemetry spans on loopback, directly or through a real collector. OpenTelemetry's own message classes decode them."""
import concurrent.futures
import functools
import importlib
import os
import sys
import threading

import grpc

from support import originals
from support.fronts import FrontProcess
from support.lib import free_port, need, scratch, until

SERVICE = "opentelemetry.proto.collector.trace.v1.TraceService"
# Later releases of the message classes need a newer protobuf than Debian 12 has.
PACKAGES = ["rotel==0.0.1a15", "opentelemetry-proto==1.27.0"]


@functools.cache
def installed():
    try:
        return originals.from_pypi("rotel", PACKAGES)
    except originals.Missing as missing:
        return need("", "rotel (%s)" % missing)


@functools.cache
def otlp():
    sys.path.append(installed())
    return importlib.import_module("opentelemetry.proto.collector.trace.v1.trace_service_pb2")


def attributes(owner):
    return {pair.key: getattr(pair.value, pair.value.WhichOneof("value")) for pair in owner.attributes}


class Context:
    """The trace context of a caller."""

    def __init__(self, flags="01"):
        self.trace, self.id = os.urandom(16), os.urandom(8)
        self.metadata = [("traceparent", "00-%s-%s-%s" % (self.trace.hex(), self.id.hex(), flags))]


class Span:
    def __init__(self, raw, resource, scope):
        self.raw, self.resource, self.scope = raw, resource, scope
        self.name, self.trace, self.id, self.parent = raw.name, raw.trace_id, raw.span_id, raw.parent_span_id
        self.start, self.end = raw.start_time_unix_nano, raw.end_time_unix_nano
        self.service, self.attributes = resource["service.name"], attributes(raw)

    def __repr__(self):
        return "%s %s %d..%d %s" % (self.service, self.name, self.start, self.end, self.attributes)


class Collector:
    """Answers while `answers` is set: with the status `error`, or else with `rejected` spans. `is_real` puts rotel in front of it."""

    def __init__(self, is_real=False, is_running=True):
        self.port, self.requests, self.spans = free_port(), [], []
        self.address, self.socket = "127.0.0.1:%d" % self.port, "unix:" + scratch("socket")
        self.answers, self.error, self.rejected = threading.Event(), None, 0
        self.answers.set()
        otlp()
        if is_running:
            self.start()
        if is_real:
            port = free_port()
            self.address = FrontProcess([os.path.join(installed(), "rotel/rotel-agent"), "start", "--otlp-grpc-endpoint=127.0.0.1:%d" % port,
                                         "--otlp-http-endpoint=127.0.0.1:%d" % free_port(), "--otlp-exporter-endpoint=http://" + self.address],
                                        port, env={}).endpoint

    def start(self):
        handler = grpc.method_handlers_generic_handler(SERVICE, {"Export": grpc.unary_unary_rpc_method_handler(self.export)})
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(8), [handler])
        self.server.add_insecure_port("127.0.0.1:%d" % self.port)
        self.server.add_insecure_port(self.socket)
        self.server.start()

    def export(self, request, context):
        if not self.answers.wait(30) or self.error:
            context.abort(self.error or grpc.StatusCode.UNAVAILABLE, "refused by the test")
        self.requests.append(request)
        for group in otlp().ExportTraceServiceRequest.FromString(request).resource_spans:
            resource = attributes(group.resource)
            self.spans.extend([Span(raw, resource, scoped.scope.name) for scoped in group.scope_spans for raw in scoped.spans])
        return otlp().ExportTraceServiceResponse(partial_success={"rejected_spans": self.rejected}).SerializeToString()

    def flags(self, service):
        return ["--enable-distributed-tracing", "--distributed-tracing-address=" + self.address, "--distributed-tracing-service-name=" + service]

    def child(self, parent, name=None):
        """Waits for a span directly below a `Span` or a `Context`."""
        found = until(lambda: [span for span in self.spans if (span.trace, span.parent) == (parent.trace, parent.id) and name in (None, span.name)])
        assert found, "no span %s below %s in %s" % (name, parent, [span for span in self.spans if span.trace == parent.trace])
        return found[0]

    def leaked(self, *secrets):
        return [secret for secret in secrets if any(secret.encode() in request for request in self.requests)]
