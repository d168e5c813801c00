"""Whether one tenant can slow down another, and what many tenants cost.

usage: tenants.py [--rounds N] [--seconds S] [--round-trip MS] [sharing|fairness|scale ...]

Each part takes a few minutes. --round-trip delays the link to the member, and needs root. Needs h2load and a machine that does nothing else.
"""
import argparse
import collections
import os
import pathlib
import re
import resource
import statistics
import struct
import subprocess
import time

from support import slow_links
from support.lib import chosen, grpc_options, message, need, scratch, thread_times, until
from support.tenancy import Site, TenantProxy, tenant, tls_context, under
from support.wire import DATA, END_HEADERS, END_STREAM, GOAWAY, H2, HEADERS, RST_STREAM, WINDOW_UPDATE, call_head, frame, message_bytes

QUIET_PER_SECOND = 100
SMALL_BYTES, LARGE_BYTES = 256, 32 << 10
LIST_KEYS, LIST_VALUE_BYTES = 1000, 1000
FLOOD = ["-c", "4", "-m", "8"]
IDLE_TENANTS, WEIGHT = ["idle%d" % number for number in range(10)], 3
# The method, the size of a value, and the requests in progress on each of four connections: enough to saturate a distant member.
WORKLOADS = {"small puts": ("Put", SMALL_BYTES, 200), "large puts": ("Put", 8 << 10, 64), "lists": ("Range", 0, 8)}
TENANTS = 1000
CONNECTIONS_AT_ONCE, CALLS_AT_ONCE = 20, 5


class Load:
    """h2load with one request. It has no client certificates, so it sends a token."""

    def __init__(self, front, token, method, seconds, flags, **fields):
        self.log = pathlib.Path(scratch("h2load"))
        self.process = subprocess.Popen(
            ["h2load", "-D", "%dms" % (1000 * seconds), *flags, "--log-file", self.log, "-H", "token: " + token,
             *grpc_options(message(method + "Request")(**fields)), "http://%s/etcdserverpb.KV/%s" % (front.endpoint, method)],
            stdout=subprocess.PIPE, text=True)

    def finish(self):
        """The milliseconds of each request, and the bytes of all replies."""
        out = self.process.communicate(timeout=120)[0]
        assert self.process.returncode == 0 and " 0 failed" in out, out
        return [int(line.split()[2]) / 1000 for line in self.log.read_text().splitlines()], int(re.search(r"\((\d+)\) data", out)[1])


def puts_to(site, key):
    return sum(pair.version for pair in site.call("KV/Range", key=key, keys_only=True).kvs)


def quiet_round(site, front, prefix, seconds):
    """The latencies of gets and of puts. Many streams keep a slow reply from delaying the next request."""
    paced, token, before = ["-m", "100", "--rps", str(QUIET_PER_SECOND)], site.token("quiet"), puts_to(site, b"/quiet/put")
    loads = [Load(front, token, "Range", seconds, paced, key=prefix + b"get"),
             Load(front, token, "Put", seconds, paced, key=prefix + b"put", value=bytes(SMALL_BYTES))]
    (gets, received), (puts, _) = (load.finish() for load in loads)
    # h2load does not see gRPC errors.
    assert received > len(gets) * SMALL_BYTES and puts_to(site, b"/quiet/put") - before >= len(puts), "requests of the quiet tenant failed"
    return gets, puts


def fairness_round(site, front, has_tenants, seconds, samples):
    quiet, flood = (b"", "") if has_tenants else (b"/quiet/", "/flood/")
    # Pending writeback would slow down the quiet tenant while it is alone, and flatter the ratio.
    os.sync()
    alone = quiet_round(site, front, quiet, seconds)
    token, before = site.token("flood"), puts_to(site, b"/flood/put")
    lists = Load(front, token, "Range", seconds + 2, FLOOD, **under(flood + "list/"))
    writes = Load(front, token, "Put", seconds + 2, FLOOD, key=flood.encode() + b"put", value=bytes(LARGE_BYTES))
    samples["onset"] += sum(quiet_round(site, front, quiet, 1), [])
    flooded = quiet_round(site, front, quiet, seconds)
    writes.finish()
    samples["listed"].append(lists.finish()[1] / (seconds + 2))
    samples["written"].append((puts_to(site, b"/flood/put") - before) * LARGE_BYTES / (seconds + 2))
    for name, first, second in zip(("get", "put"), alone, flooded):
        samples[name, "alone"] += first
        samples[name, "flooded"] += second
    site.call("KV/Compact", revision=site.call("KV/Put", key=b"round").header.revision, physical=True)
    time.sleep(1)


def deploy(options, *tenants, listing):
    """A member, and a proxy with and without tenants. The tenants in `listing` get keys to list."""
    site = Site(*tenants, has_users=True, flags=["--quota-backend-bytes", str(8 << 30)],
                link=slow_links.SlowLink(options.round_trip / 2000) if options.round_trip else None)
    for name in listing:
        for first in range(0, LIST_KEYS, 100):
            site.call("KV/Txn", success=[{"request_put": {"key": b"/%s/list/%04d" % (name.encode(), n), "value": bytes(LIST_VALUE_BYTES)}}
                                         for n in range(first, first + 100)])
    fronts = {has_tenants: TenantProxy(site, has_tls=False, has_tenants=has_tenants) for has_tenants in (True, False)}
    fronts[True].wait_ready()
    return site, fronts


def throughputs(site, front, names, workload, seconds, *, neighbors=(), prefix=""):
    """The successful requests per second of each of these tenants, while they all run the workload."""
    method, size, streams = WORKLOADS[workload]
    fields = {"key": prefix.encode() + b"put", "value": bytes(size)} if method == "Put" else under(prefix + "list/")
    keys, tokens = [b"/%s/put" % name.encode() for name in names], [site.token(name) for name in names]
    site.call("KV/Compact", revision=site.call("KV/Put", key=b"round").header.revision, physical=True)
    os.sync()
    assert prefix or until(lambda: front.metric("etcd_proxy_tenant_budget_bytes") == 64 << 20, 30), "the budget does not recover"
    before = [puts_to(site, key) for key in keys]
    idle = [Load(front, site.token(name), "Range", seconds, ["--rps", "1"], key=b"health") for name in neighbors]
    loads = [Load(front, token, method, seconds, ["-c", "4", "-m", str(streams)], **fields) for token in tokens]
    received = [load.finish()[1] for load in loads + idle]
    return [(puts_to(site, key) - earlier if method == "Put" else count / (LIST_KEYS * LIST_VALUE_BYTES)) / seconds
            for key, earlier, count in zip(keys, before, received)]


def sharing(options):
    """Whether busy tenants get the whole cluster, and divide it by their weights."""
    site, fronts = deploy(options, tenant("light"), tenant("heavy", weight=WEIGHT), *map(tenant, IDLE_TENANTS), listing=["light", "heavy"])
    for workload in WORKLOADS:
        rounds = [[*throughputs(site, fronts[False], ["light"], workload, options.seconds, prefix="/light/"),
                   *throughputs(site, fronts[True], ["light"], workload, options.seconds),
                   *throughputs(site, fronts[True], ["light"], workload, options.seconds, neighbors=IDLE_TENANTS),
                   *throughputs(site, fronts[True], ["light", "heavy"], workload, options.seconds)] for _ in range(options.rounds)]
        plain, alone, beside, light, heavy = map(statistics.mean, zip(*rounds))
        print("%s: %.0f a second without tenants, %.0f alone; %.0f%% beside idle tenants and %.0f%% for two busy ones (goal: 80%%), "
              "divided %.2f to 1 (goal: %d)" % (workload, plain, alone, 100 * beside / alone, 100 * (light + heavy) / alone, heavy / light, WEIGHT),
              flush=True)
    for process in (*fronts.values(), site):
        process.kill()


def fairness(options):
    """The flooding tenant has no limit on its rate, so only fair sharing protects the quiet one."""
    site, fronts = deploy(options, tenant("quiet", max_bytes="1GiB"), tenant("flood", max_bytes="1GiB"), listing=["flood"])
    site.call("KV/Put", key=b"/quiet/get", value=bytes(SMALL_BYTES))
    samples = {has_tenants: collections.defaultdict(list) for has_tenants in fronts}
    for _ in range(options.rounds):
        for has_tenants, front in fronts.items():
            fairness_round(site, front, has_tenants, options.seconds, samples[has_tenants])
    assert fronts[True].metric('etcd_proxy_tenant_rejected_total{tenant="quiet",reason="overload"}') == 0
    for has_tenants, found in samples.items():
        print("%s: the flood lists %.0f MB/s and writes %.1f MB/s" % (
            "with tenants (goal: 3 times)" if has_tenants else "without tenants", *(statistics.mean(found[name]) / 1e6 for name in ("listed", "written"))))
        print("  slowest quiet request in the first second: %.0f ms. After that:" % max(found["onset"]))
        for name in ("get", "put"):
            alone, flooded = (statistics.quantiles(found[name, phase], n=100, method="inclusive") for phase in ("alone", "flooded"))
            print("  quiet %s: p50 %.2f ms alone, %.2f ms in the flood; p99 %.2f ms and %.2f ms: %.1f times"
                  % (name, alone[49], flooded[49], alone[98], flooded[98], flooded[98] / alone[98]), flush=True)
    for process in (*fronts.values(), site):
        process.kill()


class Connection(H2):
    """Sends prepared calls with one user's certificate, and only counts the replies."""

    def __init__(self, front, user):
        super().__init__(front.port, timeout=60, tls=tls_context(user, "h2"))
        self.send(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30)))
        self.calls = {method: (call_head("KV/" + method), message_bytes(message(method + "Request")(key=user.encode(), **fields)))
                      for method, fields in (("Range", {}), ("Put", {"value": bytes(SMALL_BYTES)}))}

    def send_calls(self, method):
        head, body = self.calls[method]
        streams = [self.take_stream() for _ in range(CALLS_AT_ONCE)]
        self.send(b"".join(frame(HEADERS, END_HEADERS, stream, head) + frame(DATA, END_STREAM, stream, body) for stream in streams))

    def await_replies(self):
        answered, ended = set(), 0
        while ended < CALLS_AT_ONCE:
            kind, flags, stream, payload = self.read()
            assert kind not in (GOAWAY, RST_STREAM), payload
            if kind == DATA:
                answered.add(stream)
            elif kind == HEADERS and flags & END_STREAM:
                assert stream in answered, "a call failed: %r" % payload
                ended += 1


class Deployment:
    """A member and a proxy with one connection, certificate user and key for each of `users`, however these are divided into tenants."""

    def __init__(self, users, tenants):
        self.site = Site(*tenants, has_users=True, has_passwords=False)
        self.front = self.site.proxy("forward-identity")
        self.connections = [Connection(self.front, user) for user in users]
        self.sweep("Put")
        assert all(each["requests"] for each in self.front.report()["tenants"]), "a tenant is not active"

    def sweep(self, method):
        for first in range(0, len(self.connections), CONNECTIONS_AT_ONCE):
            group = self.connections[first:first + CONNECTIONS_AT_ONCE]
            for connection in group:
                connection.send_calls(method)
            for connection in group:
                connection.await_replies()
        return len(self.connections) * CALLS_AT_ONCE

    def cpu(self):
        return [sum(seconds for _, seconds in thread_times(server.process.pid)) for server in (self.front, self.site.members[0])]

    def measure(self, method, seconds):
        """The proxy's and the member's CPU microseconds per request, and the requests per second."""
        before, began, count = self.cpu(), time.monotonic(), 0
        while time.monotonic() < began + seconds:
            count += self.sweep(method)
        return [*((end - start) * 1e6 / count for start, end in zip(before, self.cpu())), count / (time.monotonic() - began)]


def scale(options):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    users, limits = ["t%04d" % number for number in range(TENANTS)], {"max_bytes": "10GiB", "max_keys": 10_000_000}
    deployments = [Deployment(users, tenants) for tenants in ([tenant(users[0], users=users, **limits)], [tenant(u, **limits) for u in users])]
    for method in ("Range", "Put"):
        rounds = [[each.measure(method, options.seconds / 2) for each in deployments] for _ in range(2 * options.rounds)]
        one, many = ([statistics.median(column) for column in zip(*rows)] for rows in zip(*rounds))
        print("%s: %.0f requests a second with one tenant, %.0f with %d" % (method, one[2], many[2], TENANTS))
        for name, first, second in zip(("proxy", "member"), one, many):
            print("  CPU per request in the %s: %.1f us and %.1f us: %.2f times (goal: 1.1)" % (name, first, second, second / first), flush=True)
    for each in deployments:
        each.front.kill()
        each.site.kill()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=5, help="of each measurement in a round")
    parser.add_argument("--round-trip", type=float, default=0, help="milliseconds between the proxy and the member")
    parser.add_argument("parts", nargs="*")
    options, parts = parser.parse_args(), {"sharing": sharing, "fairness": fairness, "scale": scale}
    need("/usr/bin/h2load", "h2load of nghttp2-client")
    if options.round_trip:
        slow_links.enter()
    for name in chosen(parts, options.parts):
        parts[name](options)


if __name__ == "__main__":
    main()
