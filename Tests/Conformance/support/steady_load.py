"""Go and Python clients that read, write, watch and renew leases through one endpoint, and record whatever they notice."""
import pathlib
import queue
import re
import subprocess
import threading
import time

import grpc

from support.fronts import FrontProcess, ctl
from support.lib import GOCTL, Client, message, until
from support.proxies import ask

LEASE_SECONDS = 5
# Each of these keys is written once, so the keys at a member are also the list of all events.
WRITTEN = {"key": b"load/", "range_end": b"load0"}


class SteadyLoad:
    """`interruptions` lists the calls on established connections that ended with UNAVAILABLE, and `failures` every other error.
    `direct` is a client of a member."""

    def __init__(self, port, direct):
        self.port, self.endpoint, self.direct = port, "127.0.0.1:%d" % port, direct
        self.client = Client(self.endpoint)
        self.failures, self.interruptions, self.events, self.acknowledged = [], [], [], []
        self.longest_wait, self.next_revision = 0, 1
        self.stops_requests, self.stops_streams = threading.Event(), threading.Event()
        self.rounds = {}
        self.go_watch = self.start_etcdctl("watch", "--prefix", "load/", "--rev=1")
        self.leases = {name: direct.call("Lease/LeaseGrant", TTL=LEASE_SECONDS).ID for name in ("Go", "Python")}
        self.go_renewals = self.start_etcdctl("lease", "keep-alive", "%x" % self.leases["Go"])
        self.requesters = [self.repeat(work, pause, self.stops_requests)
                           for work, pause in ((self.new_connection, 0.03), (self.python_calls, 0.05), (self.go_calls, 0.7))]
        self.streams = [self.repeat(work, 0.05, self.stops_streams) for work in (self.python_watch, self.python_renewals)]

    def start_etcdctl(self, *arguments):
        return FrontProcess([GOCTL, "--endpoints", self.endpoint, "--dial-timeout=20s", *arguments], self.port, wait=False)

    def repeat(self, work, pause, stop):
        def loop():
            while not stop.wait(pause):
                try:
                    work()
                except (grpc.RpcError, OSError, AssertionError, ValueError, subprocess.TimeoutExpired) as error:
                    self.note(work, error)
                self.rounds[work] += 1
        self.rounds[work] = 0
        thread = threading.Thread(target=loop, daemon=True)
        thread.start()
        return thread

    def note(self, work, error):
        is_status = isinstance(error, grpc.RpcError)
        text = "%s %s: %r" % (time.strftime("%T"), work.__name__, (error.code().name, error.details()) if is_status else error)
        is_interruption = is_status and error.code() == grpc.StatusCode.UNAVAILABLE and "failed to connect" not in text
        (self.interruptions if is_interruption else self.failures).append(text)

    def new_connection(self):
        began = time.monotonic()
        reply = ask(self.port, "POST", "/v3/kv/range", b'{"key":"aw=="}')
        self.longest_wait = max(self.longest_wait, time.monotonic() - began)
        assert reply.status == 200, (reply.status, reply.body)

    def python_calls(self):
        key = b"load/python/%d" % self.rounds[self.python_calls]
        self.client.call("KV/Put", key=key)
        self.acknowledged.append(key)
        assert self.client.call("KV/Range", key=key).count == 1, "a read missed %r" % key

    def go_calls(self):
        key = "load/go/%d" % self.rounds[self.go_calls]
        code, out, err = ctl(self.endpoint, "put", key, "v")
        assert code == 0, err
        self.acknowledged.append(key.encode())
        code, out, err = ctl(self.endpoint, "get", key)
        assert out.split() == [key, "v"], (key, out, err)

    def python_watch(self):
        request = message("WatchRequest")(create_request=dict(WRITTEN, start_revision=self.next_revision))
        for reply in self.client.stream("Watch/Watch", iter([request])):
            assert not reply.canceled, str(reply)
            for event in reply.events:
                self.events.append(event.kv.key)
                self.next_revision = event.kv.mod_revision + 1

    def python_renewals(self):
        request, requests = message("LeaseKeepAliveRequest")(ID=self.leases["Python"]), queue.Queue()
        requests.put(request)
        try:
            for _ in self.client.stream("Lease/LeaseKeepAlive", iter(requests.get, None)):
                self.stops_streams.wait(1)
                requests.put(request)
        finally:
            requests.put(None)

    def go_events(self):
        return re.findall(rb"(?m)^(load/.*)\n", pathlib.Path(self.go_watch.log).read_bytes())

    def wait_for_traffic(self):
        """Waits until both watches have had an event, and requests have started and finished after this call."""
        goals = {work: self.rounds[work] + 2 for work in (self.new_connection, self.python_calls)}
        assert until(lambda: self.events and self.go_events() and all(self.rounds[work] >= goal for work, goal in goals.items())), self.failures[:5]

    def verify(self, score, name):
        """Stops the requests, and compares what the clients saw with the state of a member."""
        self.stops_requests.set()
        for thread in self.requesters:
            thread.join()
        revision = self.direct.call("KV/Put", key=b"load/last").header.revision
        stored = self.direct.call("KV/Range", revision=revision, sort_target="MOD", sort_order="ASCEND", **WRITTEN).kvs
        keys = [pair.key for pair in stored]
        score.equal(name + ": no write is lost", set(self.acknowledged) - set(keys), set())
        score.equal(name + ": no write is applied twice", [pair.key for pair in stored if pair.version > 1], [])
        for client, events in (("Go", self.go_events), ("Python", lambda: self.events)):
            until(lambda events=events: b"load/last" in events())
            score.check("%s: %s gets each event once, in order" % (name, client), events() == keys,
                        "%d of %d; missing: %s" % (len(events()), len(keys), sorted(set(keys) - set(events()))[:5]))
            lease = self.direct.call("Lease/LeaseTimeToLive", ID=self.leases[client])
            score.equal("%s: the lease of %s has not expired" % (name, client), lease.grantedTTL, LEASE_SECONDS)
        score.check(name + ": no connection is refused, and no request fails", not self.failures, "%d: %s" % (len(self.failures), self.failures[:5]))

    def close(self):
        self.stops_requests.set()
        self.stops_streams.set()
        self.client.close()
        self.go_watch.kill()
        self.go_renewals.kill()
        for thread in self.requesters + self.streams:
            thread.join()
