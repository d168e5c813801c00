"""One trace spans the Swift client, a proxy and a member, in a real collector. `make client-build` builds the client.

usage: swift_traces.py
"""
import json
import os
import subprocess

import grpc

from support.callers import Front
from support.collectors import SERVICE, Collector, otlp
from support.lib import OURS, ROOT, Client, Score, Server, until
from support.readonly_fronts import enable_users


def export(printed, collector):
    """Stands in for the exporter of the application's tracer."""
    spans = [{"name": span["name"], "trace_id": bytes.fromhex(span["trace"]), "span_id": bytes.fromhex(span["id"]),
              "parent_span_id": bytes.fromhex(span["parent"]), "start_time_unix_nano": int(span["start"]), "end_time_unix_nano": int(span["end"]),
              "attributes": [{"key": name, "value": {"string_value": text}} for name, text in span.items()]} for span in printed]
    resource = {"attributes": [{"key": "service.name", "value": {"string_value": "client"}}]}
    request = otlp().ExportTraceServiceRequest(resource_spans=[{"resource": resource, "scope_spans": [{"spans": spans}]}])
    with grpc.insecure_channel(collector.address) as channel:
        channel.unary_unary("/%s/Export" % SERVICE)(request.SerializeToString(), timeout=30)


def one_trace(score):
    collector = Collector(is_real=True)
    member = Server(OURS, flags=[*collector.flags("member"), "--bcrypt-cost=4"])
    front = Front([member], "etcd", "shared", collector.flags("proxy")).wait_ready()
    enable_users(Client(member.endpoint))
    arguments = ["timeout", "120", os.path.join(ROOT, ".build-client/traced"), "http://" + front.endpoint, "secret", "private-value"]
    with subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as program:
        score.check("the session is renewed", until(lambda: member.metric("etcd_debugging_lease_renewed_total")))
        printed = [json.loads(line) for line in program.communicate()[0].splitlines()]
    score.equal("the program succeeds", program.returncode, 0)
    export(printed, collector)
    chain = until(lambda: [span for span in collector.spans if span.name == "application"])
    for name in ["etcdserverpb.KV/Put"] * 3 + ["put", "fsync"]:
        chain.append(collector.child(chain[-1], name))
    score.equal("one trace spans all three", [span.service for span in chain], ["client", "client", "proxy", "member", "member", "member"])
    score.equal("the library's span is a client span", chain[1].attributes["kind"], "client")
    authentication = collector.child(chain[1], "etcdserverpb.Auth/Authenticate")
    score.equal("authentication belongs to the call that needs it", collector.child(collector.child(authentication)).service, "member")
    calls = [(span["name"].split("/")[-1], "error.type" in span) for span in printed]
    score.equal("a failure is marked, and renewals and calls outside a trace have no span", calls,
                [("Authenticate", False), ("Put", False), ("Put", True), ("LeaseGrant", False), ("LeaseRevoke", False), ("application", False)])
    score.equal("no value and no password", collector.leaked("private-value", "secret"), [])


Score("swift_traces").run([one_trace])
