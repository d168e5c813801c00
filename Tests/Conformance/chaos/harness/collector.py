"""An OpenTelemetry collector that is sometimes dead or unresponsive."""
import concurrent.futures
import socket

import grpc

from harness.processes import PASSWORD
from support.lib import free_port


class Collector:
    STATES = ("up", "up", "dead", "unresponsive")

    def __init__(self, violations):
        self.port, self.violations = free_port(), violations
        self.state, self.close = "dead", lambda: None
        self.become("up")

    @property
    def flags(self):
        return ["--enable-distributed-tracing", "--distributed-tracing-address", "127.0.0.1:%d" % self.port, "--distributed-tracing-sampling-rate", "300000"]

    def become(self, state):
        if state == self.state:
            return
        self.close()
        self.state, self.close, self.has_spans = state, lambda: None, False
        if state == "unresponsive":
            self.close = socket.create_server(("127.0.0.1", self.port), reuse_port=True).close
        elif state == "up":
            methods = {"Export": grpc.unary_unary_rpc_method_handler(self.export)}
            server = grpc.server(concurrent.futures.ThreadPoolExecutor(1),
                                 [grpc.method_handlers_generic_handler("opentelemetry.proto.collector.trace.v1.TraceService", methods)])
            server.add_insecure_port("127.0.0.1:%d" % self.port)
            server.start()
            self.close = lambda: server.stop(None).wait()

    def export(self, request, _):
        self.has_spans = True
        # Every value that the clients write begins with "value-".
        self.violations += [("tracing", "a span contains %r" % text) for text in ("value-", PASSWORD) if text.encode() in request]
        return b""
